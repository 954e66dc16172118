package io.backstay.diff;

import java.nio.ByteBuffer;
import java.util.zip.DataFormatException;
import java.util.zip.Deflater;
import java.util.zip.Inflater;

/** The format that walb calls gzip: a zlib stream (RFC 1950). */
final class ZlibCodec implements Codec {
  private final Deflater compressor;
  private final Inflater decompressor = new Inflater();

  ZlibCodec(int level) {
    compressor = new Deflater(level == 0 ? Deflater.DEFAULT_COMPRESSION : level);
  }

  @Override
  public int compress(ByteBuffer raw, ByteBuffer into) {
    compressor.reset();
    compressor.setInput(raw);
    compressor.finish();
    int bytes = compressor.deflate(into);
    if (!compressor.finished())
      throw new IllegalStateException("zlib needs more than %d bytes".formatted(bytes));
    return bytes;
  }

  @Override
  public int decompress(ByteBuffer stored, ByteBuffer into) throws UnreadableException {
    decompressor.reset();
    decompressor.setInput(stored);
    try {
      int bytes = decompressor.inflate(into);
      // The stream trailer, including the checksum, may still follow the last data byte.
      if (!decompressor.finished()) decompressor.inflate(ByteBuffer.allocate(1));
      if (!decompressor.finished() || stored.hasRemaining())
        throw new UnreadableException(
            "the stream does not end after %d bytes of data".formatted(bytes));
      return bytes;
    } catch (DataFormatException e) {
      throw new UnreadableException(String.valueOf(e.getMessage()));
    }
  }

  @Override
  public void close() {
    compressor.end();
    decompressor.end();
  }
}
