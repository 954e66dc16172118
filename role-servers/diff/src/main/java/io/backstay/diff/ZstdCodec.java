package io.backstay.diff;

import com.github.luben.zstd.ZstdCompressCtx;
import com.github.luben.zstd.ZstdDecompressCtx;
import com.github.luben.zstd.ZstdException;
import java.nio.ByteBuffer;

/** One zstd frame that includes its length but no checksum. */
final class ZstdCodec implements Codec {
  /** The zstd level that corresponds to walb's level 0. */
  private static final int LEVEL_DEFAULT = 1;

  private final ZstdCompressCtx compressor = new ZstdCompressCtx();
  private final ZstdDecompressCtx decompressor = new ZstdDecompressCtx();

  ZstdCodec(int level) {
    compressor.setLevel(level == 0 ? LEVEL_DEFAULT : level).setContentSize(true).setChecksum(false);
  }

  @Override
  public int compress(ByteBuffer raw, ByteBuffer into) {
    return compressor.compressDirectByteBuffer(
        into, into.position(), into.remaining(), raw, raw.position(), raw.remaining());
  }

  @Override
  public int decompress(ByteBuffer stored, ByteBuffer into) throws UnreadableException {
    try {
      return decompressor.decompressDirectByteBuffer(
          into, into.position(), into.remaining(), stored, stored.position(), stored.remaining());
    } catch (ZstdException e) {
      throw new UnreadableException(e.getMessage());
    }
  }

  @Override
  public void close() {
    compressor.close();
    decompressor.close();
  }
}
