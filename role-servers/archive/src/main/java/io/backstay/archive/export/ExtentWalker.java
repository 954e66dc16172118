package io.backstay.archive.export;

import io.backstay.nbd.Export.ExtentConsumer;
import java.io.IOException;

/** Finds data and holes by repeatedly seeking to the next data extent. */
final class ExtentWalker {
  /** Holes smaller than this within written data are reported as data. */
  private static final int WRITTEN_BYTES = 64 << 10;

  /** Maximum range examined for one request. The client requests the rest separately. */
  static final long RANGE_BYTES_MAX = 1L << 30;

  private ExtentWalker() {}

  private interface DataSeeker {
    long nextDataOffset(long from, long to) throws IOException;
  }

  static void reportExtents(PointReader point, long from, long to, ExtentConsumer into)
      throws IOException {
    reportExtents(point::nextDataOffset, point.extentGranularityBytes(), from, to, into);
  }

  static void reportExtents(CopyOnWriteLayer layer, long from, long to, ExtentConsumer into)
      throws IOException {
    reportExtents((at, _) -> layer.nextData(at), WRITTEN_BYTES, from, to, into);
  }

  private static void reportExtents(
      DataSeeker dataSeeker, int stepBytes, long from, long to, ExtentConsumer into)
      throws IOException {
    long at = from;
    while (at < to) {
      long data = Math.clamp(dataSeeker.nextDataOffset(at, to), at, to);
      if (data > at) into.add(data - at, true, true);
      long end = Math.min(to, (data / stepBytes + 1) * stepBytes);
      if (end > data) into.add(end - data, false, false);
      at = end;
    }
  }
}
