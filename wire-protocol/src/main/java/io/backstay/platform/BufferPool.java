package io.backstay.platform;

import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.concurrent.Semaphore;
import java.util.function.IntFunction;

/**
 * A bounded pool of direct buffers, aligned for direct IO. The pool limits the memory of a
 * transfer: if all buffers are in use, a thread waits until one is returned.
 */
public final class BufferPool {
  /** Alignment of every buffer's address, enough for direct IO on any block device. */
  public static final int ALIGNMENT_BYTES = 4096;

  /** Size of each allocation, which is never freed. Large enough for 2 MiB huge pages. */
  private static final int SLAB_BYTES = 8 << 20;

  private final int buffers;
  private final int bufferBytes;
  private final IntFunction<ByteBuffer> memory;
  private final Semaphore free;
  private final ArrayDeque<ByteBuffer> idle = new ArrayDeque<>();
  private int allocated;

  /**
   * @param bufferBytes capacity of each buffer, a multiple of 4096
   */
  public BufferPool(int buffers, int bufferBytes) {
    this(buffers, bufferBytes, BufferPool::allocateAligned);
  }

  /**
   * @param memory allocates memory that is aligned for direct IO and never freed
   */
  public BufferPool(int buffers, int bufferBytes, IntFunction<ByteBuffer> memory) {
    if (buffers < 1 || bufferBytes < ALIGNMENT_BYTES || bufferBytes % ALIGNMENT_BYTES != 0) {
      throw new IllegalArgumentException(
          "invalid pool of %d buffers of %d bytes: both numbers must be positive, and the size must be a multiple of %d"
              .formatted(buffers, bufferBytes, ALIGNMENT_BYTES));
    }
    this.buffers = buffers;
    this.bufferBytes = bufferBytes;
    this.memory = memory;
    this.free = new Semaphore(buffers);
  }

  public int bufferBytes() {
    return bufferBytes;
  }

  /** Returns a cleared buffer; waits while all are in use. */
  public Lease acquire() throws InterruptedException {
    free.acquire();
    boolean taken = false;
    try {
      synchronized (idle) {
        if (idle.isEmpty()) allocate();
        taken = true;
        return new Lease(idle.pop().clear());
      }
    } finally {
      // Allocation failed, perhaps temporarily. Release the permit so that other threads can
      // proceed.
      if (!taken) free.release();
    }
  }

  private void allocate() {
    int more = Math.clamp(SLAB_BYTES / bufferBytes, 1, buffers - allocated);
    ByteBuffer slab = memory.apply(Math.multiplyExact(more, bufferBytes));
    for (int i = 0; i < more; i++) idle.push(slab.slice(i * bufferBytes, bufferBytes));
    allocated += more;
  }

  /** Allocates a buffer outside of any pool, aligned for direct IO. */
  public static ByteBuffer allocateAligned(int bytes) {
    ByteBuffer raw = ByteBuffer.allocateDirect(bytes + ALIGNMENT_BYTES);
    int over = raw.alignmentOffset(0, ALIGNMENT_BYTES);
    return raw.slice(over == 0 ? 0 : ALIGNMENT_BYTES - over, bytes);
  }

  /** Whether the buffer's current position is suitably aligned for direct IO. */
  public static boolean isAligned(ByteBuffer buffer) {
    return buffer.isDirect() && buffer.alignmentOffset(buffer.position(), ALIGNMENT_BYTES) == 0;
  }

  /** A buffer borrowed from the pool until closed. Closing twice is a bug and throws. */
  public final class Lease implements AutoCloseable {
    private ByteBuffer buffer;

    private Lease(ByteBuffer buffer) {
      this.buffer = buffer;
    }

    public ByteBuffer buffer() {
      if (buffer == null) throw new IllegalStateException("the buffer was already released");
      return buffer;
    }

    @Override
    public void close() {
      ByteBuffer returned = buffer();
      buffer = null;
      synchronized (idle) {
        idle.push(returned);
      }
      free.release();
    }
  }
}
