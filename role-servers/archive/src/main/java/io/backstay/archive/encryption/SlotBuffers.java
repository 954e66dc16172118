package io.backstay.archive.encryption;

import static io.backstay.archive.encryption.PageCipher.SLOT_BYTES;

import io.backstay.platform.BlockDevice;
import io.backstay.platform.BufferPool;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Deque;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.concurrent.Semaphore;

/**
 * A bounded pool of direct memory for reading and writing slots, which are not aligned for direct
 * IO. Unlike a {@link BufferPool}, it ignores interrupts, as every device must.
 */
final class SlotBuffers {
  /** The most pages in one request: 1 MiB at any offset. */
  static final int PAGES_MAX = 257;

  private static final int BUFFERS_MAX = 8;
  private static final int BLOCK_BYTES = BufferPool.ALIGNMENT_BYTES;

  private final Semaphore free = new Semaphore(BUFFERS_MAX, true);
  private final Deque<ByteBuffer> idle = new ConcurrentLinkedDeque<>();

  /** Must not use the pool again. */
  interface Action {
    void accept(ByteBuffer bytes) throws IOException;
  }

  /** Passes the bytes of a range to the consumer. */
  void read(BlockDevice device, long from, long to, Action consumer) throws IOException {
    long start = from & -device.alignmentBytes();
    withBuffer(buffer -> {
      device.read(start, buffer.slice(0, (int) (alignedEnd(device, to) - start)));
      consumer.accept(buffer.slice((int) (from - start), (int) (to - from)));
    });
  }

  /**
   * Writes the range that the producer fills. The rest of its first and last block is rewritten
   * with the same bytes, which a torn write cannot change.
   */
  void write(BlockDevice device, long from, long to, Action producer) throws IOException {
    long start = from & -device.alignmentBytes();
    long lastBlock = to & -device.alignmentBytes();
    long end = alignedEnd(device, to);
    withBuffer(buffer -> {
      if (start < from)
        device.read(start, buffer.slice(0, (int) (alignedEnd(device, from) - start)));
      if (to < end)
        device.read(lastBlock, buffer.slice((int) (lastBlock - start), (int) (end - lastBlock)));
      producer.accept(buffer.slice((int) (from - start), (int) (to - from)));
      device.write(start, buffer.slice(0, (int) (end - start)));
    });
  }

  void zero(BlockDevice device, long from, long to) throws IOException {
    long wholeFrom = Math.min(to, alignedEnd(device, from));
    long wholeTo = Math.max(wholeFrom, to & -device.alignmentBytes());
    if (from < wholeFrom) write(device, from, wholeFrom, SlotBuffers::fillWithZeroes);
    if (wholeFrom < wholeTo) device.zero(wholeFrom, wholeTo - wholeFrom);
    if (wholeTo < to) write(device, wholeTo, to, SlotBuffers::fillWithZeroes);
  }

  private static void fillWithZeroes(ByteBuffer bytes) {
    bytes.put(new byte[bytes.remaining()]);
  }

  private static long alignedEnd(BlockDevice device, long position) {
    return Math.min(
        device.sizeBytes(), (position + device.alignmentBytes() - 1) & -device.alignmentBytes());
  }

  private void withBuffer(Action action) throws IOException {
    free.acquireUninterruptibly();
    ByteBuffer buffer = idle.poll();
    try {
      if (buffer == null)
        buffer = BufferPool.allocateAligned(PAGES_MAX * SLOT_BYTES + 2 * BLOCK_BYTES);
      action.accept(buffer);
    } finally {
      if (buffer != null) idle.push(buffer);
      free.release();
    }
  }
}
