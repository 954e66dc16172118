package io.backstay.archive.diffs;

import io.backstay.platform.CloseableLock;
import io.backstay.wire.Payload;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;

/**
 * A pool of off-heap 64 KiB buffers, which the garbage collector does not move. Memory is allocated
 * on first use. If all buffers are in use, the caller gets a heap buffer.
 */
final class BlockBufferPool {
  private static final int SLAB_BLOCKS = 32;

  private final int blocksMax;
  private final CloseableLock lock = new CloseableLock();
  private final ArrayDeque<ByteBuffer> idle = new ArrayDeque<>();
  private int allocated;

  BlockBufferPool(int blocksMax) {
    this.blocksMax = blocksMax;
  }

  ByteBuffer acquire() {
    try (var _ = lock.acquire()) {
      if (idle.isEmpty()) allocateSlab();
      ByteBuffer known = idle.poll();
      return known == null ? ByteBuffer.allocate(Payload.CHECKSUM_BLOCK) : known.clear();
    }
  }

  private void allocateSlab() {
    int more = Math.min(SLAB_BLOCKS, blocksMax - allocated);
    if (more == 0) return;
    ByteBuffer slab = ByteBuffer.allocateDirect(more * Payload.CHECKSUM_BLOCK);
    for (int i = 0; i < more; i++)
      idle.add(slab.slice(i * Payload.CHECKSUM_BLOCK, Payload.CHECKSUM_BLOCK));
    allocated += more;
  }

  /** Returns a buffer to the pool after its last read. */
  void release(ByteBuffer block) {
    if (!block.isDirect()) return;
    try (var _ = lock.acquire()) {
      idle.push(block);
    }
  }

  int inUseCount() {
    try (var _ = lock.acquire()) {
      return allocated - idle.size();
    }
  }
}
