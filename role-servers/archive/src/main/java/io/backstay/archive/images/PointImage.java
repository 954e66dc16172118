package io.backstay.archive.images;

import io.backstay.transfer.RangeSource;
import io.backstay.wire.Payload;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Optional;

/** The image of a point, open for reading. */
public interface PointImage extends RangeSource, Closeable {
  /** Default search distance: 1,024 sections. */
  long SCAN_BYTES = 64L << 30;

  /**
   * Searches only a limited distance, so that the caller can report progress and be stopped. The
   * returned position may therefore contain no data.
   */
  @Override
  default long nextDataOffset(long offset) throws IOException {
    return nextDataOffset(offset, Math.min(sizeBytes(), offset + SCAN_BYTES));
  }

  /**
   * The start of the first 1 MiB range in {@code [offset, end)} that may contain data; {@code end}
   * if there is none. Ranges with damaged checksums are assumed to contain data.
   *
   * @param offset a multiple of 1 MiB
   */
  long nextDataOffset(long offset, long end) throws IOException;

  /**
   * Reads consecutive blocks of 64 KiB within one range, for random access.
   *
   * @param offset a multiple of {@link Payload#CHECKSUM_BLOCK}
   * @param into a direct, aligned buffer with whole blocks remaining; the image's last block may be
   *     shorter
   */
  void readBlocks(long offset, ByteBuffer into) throws IOException;

  /**
   * The stored hash and checksums of the range at this offset, if they exist and match this point.
   * This does not read the data.
   *
   * @param offset a multiple of 1 MiB
   */
  default Optional<RangeChecksums> storedChecksums(long offset) throws IOException {
    return Optional.empty();
  }
}
