package io.backstay.bucket;

import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;

/**
 * The data of one upload: either all data of a point, or what differs from an earlier point. It is
 * read in spans, by several threads at once.
 */
public interface ChangeSource extends Closeable {
  /**
   * A part of the volume: one range of 1 MiB, or several that have all become zeroes.
   *
   * @param from a multiple of 1 MiB
   * @param isSkipped whether the span is known to contain nothing, so that it need not be read
   */
  record Span(long from, long to, boolean isSkipped) {}

  /** The span that starts at this offset, which is a multiple of 1 MiB and within the volume. */
  Span spanAt(long offset) throws IOException;

  /**
   * Passes the extents of a span to the receiver.
   *
   * @param scratch an aligned buffer of 1 MiB for this method's own use
   */
  void read(Span span, ByteBuffer scratch, ExtentSink receiver)
      throws IOException, InterruptedException;
}
