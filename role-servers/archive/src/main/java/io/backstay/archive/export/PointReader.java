package io.backstay.archive.export;

import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;

/** Reads the data of a point, which never changes. Any thread may read at any time. */
public interface PointReader extends Closeable {
  /** Reads must have this size and alignment. Only the last page may be shorter. */
  int PAGE_BYTES = 64 << 10;

  long sizeBytes();

  /**
   * Fills the buffer from its position to its limit.
   *
   * @param offset a multiple of {@link #PAGE_BYTES}
   * @param into a direct buffer, aligned for direct IO, with exactly one page remaining
   * @throws IOException on an IO error or a checksum mismatch
   */
  void read(long offset, ByteBuffer into) throws IOException;

  /**
   * The first position in {@code [offset, end)} that may contain data; {@code end} if the whole
   * range is zero. The cost does not depend on what lies beyond the returned position.
   */
  long nextDataOffset(long offset, long end) throws IOException;

  /** Size and alignment of the extents that are reported as data. */
  int extentGranularityBytes();
}
