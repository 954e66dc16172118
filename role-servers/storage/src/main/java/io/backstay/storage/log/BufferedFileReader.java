package io.backstay.storage.log;

import io.backstay.platform.BlockDevice;
import io.backstay.platform.BufferPool;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/** Reads arbitrary ranges of a file through a single buffer. Optimised for sequential reads. */
final class BufferedFileReader implements Closeable {
  private static final int ALIGNMENT = BufferPool.ALIGNMENT_BYTES;

  private final BlockDevice file;
  private final ByteBuffer buffer;
  private long offset;

  /** Takes ownership of the file. */
  BufferedFileReader(BlockDevice file, int pieceBytesMax) {
    this.file = file;
    long bytes = Math.min(file.sizeBytes(), pieceBytesMax + ALIGNMENT);
    this.buffer =
        BufferPool.allocateAligned((int) Math.ceilDiv(bytes, ALIGNMENT) * ALIGNMENT).limit(0);
  }

  long sizeBytes() {
    return file.sizeBytes();
  }

  /** A little-endian view of a range, which must lie within the file. Valid until the next call. */
  ByteBuffer slice(long from, int bytes) throws IOException {
    if (from < offset || from + bytes > offset + buffer.limit()) {
      offset = from / ALIGNMENT * ALIGNMENT;
      file.read(
          offset, buffer.clear().limit((int) Math.min(buffer.capacity(), sizeBytes() - offset)));
    }
    return buffer.slice((int) (from - offset), bytes).order(ByteOrder.LITTLE_ENDIAN);
  }

  @Override
  public void close() throws IOException {
    file.close();
  }
}
