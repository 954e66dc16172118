package io.backstay.archive.diffs;

import io.backstay.platform.BlockDevice;
import io.backstay.platform.BufferPool;
import io.backstay.wire.Payload;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.ByteBuffer;
import java.util.List;

/**
 * Reads into memory that is unsuitable for direct IO, by copying through a small pool of suitable
 * buffers. The pool is private, so a caller that already holds another buffer cannot cause a
 * deadlock.
 */
final class BounceBufferReader {
  private static final int CONCURRENCY = 16;

  private final BufferPool pool;

  interface BufferConsumer {
    void accept(ByteBuffer bytes);
  }

  BounceBufferReader() {
    this(CONCURRENCY, Payload.CHECKSUM_BLOCK);
  }

  /**
   * @param bytesMax maximum size of one read
   */
  BounceBufferReader(int concurrency, int bytesMax) {
    this.pool = new BufferPool(concurrency, bytesMax);
  }

  int bytesMax() {
    return pool.bufferBytes();
  }

  /**
   * @param position must be a multiple of 4096. So must {@code bytes}, unless the read extends to
   *     the end of the device
   */
  byte[] read(BlockDevice device, long position, int bytes) throws IOException {
    byte[] into = new byte[bytes];
    read(device, position, bytes, from -> from.get(into));
    return into;
  }

  /**
   * Like the method above, but reads into several 64 KiB buffers. The last may be partly filled.
   *
   * @param into cleared buffers; ready for reading afterwards
   */
  void read(BlockDevice device, long position, int bytes, List<ByteBuffer> into)
      throws IOException {
    read(
        device,
        position,
        bytes,
        from -> {
          for (ByteBuffer block : into) {
            int now = Math.min(block.remaining(), from.remaining());
            block.put(from.slice(from.position(), now)).flip();
            from.position(from.position() + now);
          }
        });
  }

  /** Like the methods above, for a consumer that copies what it needs. */
  void read(BlockDevice device, long position, int bytes, BufferConsumer consumer)
      throws IOException {
    try (BufferPool.Lease lease = pool.acquire()) {
      ByteBuffer buffer = lease.buffer().limit(bytes);
      device.read(position, buffer);
      consumer.accept(buffer.flip());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new InterruptedIOException("interrupted before %s was read".formatted(device));
    }
  }
}
