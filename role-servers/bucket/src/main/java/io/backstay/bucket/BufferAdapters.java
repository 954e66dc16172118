package io.backstay.bucket;

import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.channels.ReadableByteChannel;
import java.nio.channels.WritableByteChannel;

/** Presents a buffer as the stream or channel that a library expects. */
final class BufferAdapters {
  private BufferAdapters() {}

  /** Reads the remaining bytes, without changing the buffer's position. */
  static InputStream inputStream(ByteBuffer content) {
    ByteBuffer rest = content.duplicate();
    return new InputStream() {
      @Override
      public int read() {
        return rest.hasRemaining() ? Byte.toUnsignedInt(rest.get()) : -1;
      }

      @Override
      public int read(byte[] into, int offset, int length) {
        if (!rest.hasRemaining()) return length == 0 ? 0 : -1;
        int count = Math.min(length, rest.remaining());
        rest.get(into, offset, count);
        return count;
      }
    };
  }

  /** Reads the remaining bytes, without changing the buffer's position. */
  static ReadableByteChannel readableChannel(ByteBuffer content) {
    ByteBuffer rest = content.duplicate();
    return new ReadableByteChannel() {
      @Override
      public int read(ByteBuffer into) {
        if (!rest.hasRemaining()) return -1;
        int count = Math.min(into.remaining(), rest.remaining());
        into.put(rest.slice(rest.position(), count));
        rest.position(rest.position() + count);
        return count;
      }

      @Override
      public boolean isOpen() {
        return true;
      }

      @Override
      public void close() {}
    };
  }

  /** Appends to the buffer, which must have enough room. */
  static WritableByteChannel writableChannel(ByteBuffer into) {
    return new WritableByteChannel() {
      @Override
      public int write(ByteBuffer from) {
        int count = from.remaining();
        into.put(from);
        return count;
      }

      @Override
      public boolean isOpen() {
        return true;
      }

      @Override
      public void close() {}
    };
  }
}
