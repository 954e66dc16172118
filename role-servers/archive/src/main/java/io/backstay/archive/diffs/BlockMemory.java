package io.backstay.archive.diffs;

import io.backstay.seam.Guard;
import io.backstay.wire.Payload;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;

/**
 * A pool of off-heap 64 KiB buffers, which the garbage collector does not move. Memory is allocated
 * on first use. If all buffers are in use, the caller gets a heap buffer.
 */
final class BlockMemory {
  private static final int SLAB_BLOCKS = 32;

  private final int blocksMax;
  private final Guard lock = new Guard();
  private final ArrayDeque<ByteBuffer> idle = new ArrayDeque<>();
  private int made;

  BlockMemory(int blocksMax) {
    this.blocksMax = blocksMax;
  }

  ByteBuffer take() {
    try (var _ = lock.hold()) {
      if (idle.isEmpty()) makeMore();
      ByteBuffer known = idle.poll();
      return known == null ? ByteBuffer.allocate(Payload.CHECKSUM_BLOCK) : known.clear();
    }
  }

  private void makeMore() {
    int more = Math.min(SLAB_BLOCKS, blocksMax - made);
    if (more == 0) return;
    ByteBuffer slab = ByteBuffer.allocateDirect(more * Payload.CHECKSUM_BLOCK);
    for (int i = 0; i < more; i++)
      idle.add(slab.slice(i * Payload.CHECKSUM_BLOCK, Payload.CHECKSUM_BLOCK));
    made += more;
  }

  /** Returns a buffer to the pool after its last read. */
  void giveBack(ByteBuffer block) {
    if (!block.isDirect()) return;
    try (var _ = lock.hold()) {
      idle.push(block);
    }
  }

  int out() {
    try (var _ = lock.hold()) {
      return made - idle.size();
    }
  }
}
