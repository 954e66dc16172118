package io.backstay.diff;

import java.io.IOException;
import java.nio.ByteBuffer;
import org.xerial.snappy.Snappy;

/** Raw snappy blocks, without stream framing. Snappy has no compression levels. */
final class SnappyCodec implements Codec {
  @Override
  public int compress(ByteBuffer raw, ByteBuffer into) {
    try {
      return Snappy.compress(raw, into);
    } catch (IOException e) {
      throw new IllegalStateException("snappy, %d bytes".formatted(raw.remaining()), e);
    }
  }

  @Override
  public int decompress(ByteBuffer stored, ByteBuffer into) throws UnreadableException {
    try {
      // The block begins with its length, and the library does not check whether the output buffer
      // is large enough.
      int bytes = Snappy.uncompressedLength(stored);
      if (bytes != into.remaining())
        throw new UnreadableException("it declares an unpacked size of %d bytes".formatted(bytes));
      return Snappy.uncompress(stored, into);
    } catch (IOException e) {
      throw new UnreadableException(String.valueOf(e.getMessage()));
    }
  }

  @Override
  public void close() {}
}
