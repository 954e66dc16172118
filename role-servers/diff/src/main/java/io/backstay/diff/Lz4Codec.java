package io.backstay.diff;

import java.nio.ByteBuffer;
import net.jpountz.lz4.LZ4Compressor;
import net.jpountz.lz4.LZ4Exception;
import net.jpountz.lz4.LZ4Factory;
import net.jpountz.lz4.LZ4SafeDecompressor;

/** Raw lz4 blocks, without a frame or a length prefix. */
final class Lz4Codec implements Codec {
  private final LZ4Compressor compressor;
  private final LZ4SafeDecompressor decompressor;

  Lz4Codec(int level) {
    LZ4Factory factory = LZ4Factory.fastestInstance();
    compressor = level == 0 ? factory.fastCompressor() : factory.highCompressor(level);
    decompressor = factory.safeDecompressor();
  }

  @Override
  public int compress(ByteBuffer raw, ByteBuffer into) {
    return compressor.compress(
        raw, raw.position(), raw.remaining(), into, into.position(), into.remaining());
  }

  @Override
  public int decompress(ByteBuffer stored, ByteBuffer into) throws UnreadableException {
    try {
      return decompressor.decompress(
          stored, stored.position(), stored.remaining(), into, into.position(), into.remaining());
    } catch (LZ4Exception e) {
      throw new UnreadableException(e.getMessage());
    }
  }

  @Override
  public void close() {}
}
