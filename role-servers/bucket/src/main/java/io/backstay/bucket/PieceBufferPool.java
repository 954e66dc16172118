package io.backstay.bucket;

import io.backstay.platform.BufferPool;
import io.backstay.wire.Message;
import java.nio.ByteBuffer;
import java.util.concurrent.Semaphore;
import java.util.function.IntFunction;

/**
 * The memory for the pieces that one process is uploading or downloading: four at a time, outside
 * the heap, however many transfers are running. A transfer gives its memory back after each piece
 * and queues again, so a full image that takes a day does not hold up the hourly diffs.
 */
public final class PieceBufferPool {
  public static final int CONCURRENCY = 4;
  public static final int PIECE_BYTES = 16 << 20;

  private static final int RANGE_BYTES = Message.ImageChunk.RANGE_BYTES;

  private final BufferPool pool;
  private final Semaphore permits = new Semaphore(CONCURRENCY, true);

  /**
   * @param memory allocates aligned memory, when it is first needed
   */
  public PieceBufferPool(IntFunction<ByteBuffer> memory) {
    this.pool =
        new BufferPool(
            CONCURRENCY, PIECE_BYTES + 2 * PieceFormat.BUFFER_BYTES + RANGE_BYTES, memory);
  }

  Slot acquire() throws InterruptedException {
    permits.acquire();
    try {
      return new Slot(pool.acquire());
    } catch (InterruptedException | RuntimeException | Error e) {
      permits.release();
      throw e;
    }
  }

  /** The buffers for one piece, all aligned for direct IO. */
  final class Slot implements AutoCloseable {
    /** One frame before compression. */
    final ByteBuffer raw;

    /** One frame after compression. */
    final ByteBuffer packed;

    /** One range of the volume. */
    final ByteBuffer range;

    /** The encrypted piece. */
    final ByteBuffer piece;

    private final BufferPool.Lease lease;

    private Slot(BufferPool.Lease lease) {
      this.lease = lease;
      ByteBuffer all = lease.buffer();
      this.raw = all.slice(0, PieceFormat.BUFFER_BYTES);
      this.packed = all.slice(PieceFormat.BUFFER_BYTES, PieceFormat.BUFFER_BYTES);
      this.range = all.slice(2 * PieceFormat.BUFFER_BYTES, RANGE_BYTES);
      this.piece = all.slice(2 * PieceFormat.BUFFER_BYTES + RANGE_BYTES, PIECE_BYTES);
    }

    @Override
    public void close() {
      lease.close();
      permits.release();
    }
  }
}
