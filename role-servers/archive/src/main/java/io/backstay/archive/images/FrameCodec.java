package io.backstay.archive.images;

import com.github.luben.zstd.ZstdCompressCtx;
import com.github.luben.zstd.ZstdDecompressCtx;
import com.github.luben.zstd.ZstdException;
import java.nio.ByteBuffer;
import java.util.BitSet;
import java.util.stream.IntStream;

/** Compresses and decompresses the frames of a range. All buffers must be direct. */
final class FrameCodec {
  private static final int ZSTD_LEVEL = 1;
  private static final int SAMPLE_BYTES = 64;

  /** For random bytes, the statistic is 255 with a standard deviation of 23. */
  private static final int CHI_SQUARE_RANDOM_MAX = 400;

  private FrameCodec() {}

  /** The length of each frame without compression. */
  static int[] rawLengths(BitSet pages) {
    return IntStream.range(0, Pages.FRAMES)
        .map(frame -> Pages.bytesInFrame(pages, frame))
        .toArray();
  }

  /**
   * Whether a sample from each page deviates from random bytes, by Pearson's chi-square test. This
   * costs under 1% of compressing the data.
   */
  static boolean looksCompressible(ByteBuffer packed) {
    int pages = packed.limit() / Pages.BYTES;
    int[] counts = new int[256];
    byte[] sample = new byte[SAMPLE_BYTES];
    for (int page = 0; page < pages; page++) {
      packed.get(page * Pages.BYTES + page * 27 * SAMPLE_BYTES % Pages.BYTES, sample);
      for (byte value : sample) counts[value & 0xff]++;
    }
    double expected = (double) pages * SAMPLE_BYTES / counts.length;
    double squares = 0;
    for (int count : counts) squares += (count - expected) * (count - expected);
    return squares > CHI_SQUARE_RANDOM_MAX * expected;
  }

  /**
   * Writes the frames to the start of {@code into}, padded with zeroes to a whole page, and returns
   * their lengths. A frame that shrinks by less than 3% stays raw, which is faster to read.
   *
   * @param packed the listed pages without gaps
   */
  static int[] compress(ByteBuffer packed, BitSet pages, ByteBuffer into) {
    int[] lengths = rawLengths(pages);
    int to = 0;
    try (ZstdCompressCtx zstd = new ZstdCompressCtx().setLevel(ZSTD_LEVEL)) {
      for (int frame = 0, from = 0; frame < Pages.FRAMES; frame++) {
        int raw = lengths[frame];
        if (raw == 0) continue;
        int compressed =
            zstd.compressDirectByteBuffer(into, to, into.limit() - to, packed, from, raw);
        if (compressed < raw - raw / 32) lengths[frame] = compressed;
        else into.put(to, packed, from, raw);
        from += raw;
        to += lengths[frame];
      }
    }
    Pages.zero(into, to, (int) Pages.roundUp(to));
    return lengths;
  }

  /** Returns false if the frame is damaged, or does not fill {@code into} exactly. */
  static boolean decompress(ByteBuffer frame, ByteBuffer into) {
    try (ZstdDecompressCtx zstd = new ZstdDecompressCtx()) {
      return zstd.decompressDirectByteBuffer(into, 0, into.limit(), frame, 0, frame.limit())
          == into.limit();
    } catch (ZstdException e) {
      return false;
    }
  }
}
