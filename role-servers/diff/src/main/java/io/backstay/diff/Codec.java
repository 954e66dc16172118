package io.backstay.diff;

import java.nio.ByteBuffer;

/** A payload compression method. Not thread-safe. Uses direct buffers, from position to limit. */
interface Codec extends AutoCloseable {
  /**
   * @param into must have space for {@link CodecSet#maxCompressedBytes} bytes
   * @return size of the result, which may be larger than the input
   */
  int compress(ByteBuffer raw, ByteBuffer into);

  /**
   * @return size of the result, at most the remaining size of {@code into}
   * @throws UnreadableException if the data is not in this format, or if the result does not fit
   */
  int decompress(ByteBuffer stored, ByteBuffer into) throws UnreadableException;

  @Override
  void close();

  final class UnreadableException extends Exception {
    private static final long serialVersionUID = 1L;

    UnreadableException(String found) {
      super(found, null, false, false);
    }
  }
}
