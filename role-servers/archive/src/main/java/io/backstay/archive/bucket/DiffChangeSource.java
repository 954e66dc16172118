package io.backstay.archive.bucket;

import io.backstay.archive.diffs.DiffLayer;
import io.backstay.bucket.ChangeSource;
import io.backstay.bucket.ExtentSink;
import io.backstay.wire.Message;
import java.io.IOException;
import java.nio.ByteBuffer;

/** The merged content of a chain of diffs. The volume's image is not read. */
final class DiffChangeSource implements ChangeSource {
  private static final int RANGE_BYTES = Message.ImageChunk.RANGE_BYTES;

  private final DiffLayer layer;
  private final long sizeBytes;

  DiffChangeSource(DiffLayer layer, long sizeBytes) {
    this.layer = layer;
    this.sizeBytes = sizeBytes;
  }

  @Override
  public Span spanAt(long offset) throws IOException {
    long next = layer.nextCoveredOffset(offset).map(DiffChangeSource::floor).orElse(sizeBytes);
    if (next > offset) return new Span(offset, Math.min(next, sizeBytes), true);
    // A diff may discard a whole file system in one extent.
    long end = Math.max(offset + RANGE_BYTES, floor(layer.endOfZeroes(offset)));
    return new Span(offset, Math.min(end, sizeBytes), false);
  }

  private static long floor(long offset) {
    return offset - offset % RANGE_BYTES;
  }

  @Override
  public void read(Span span, ByteBuffer scratch, ExtentSink receiver) throws IOException {
    long length = span.to() - span.from();
    if (length > RANGE_BYTES) {
      receiver.writeZeroes(span.from(), length);
      return;
    }
    DiffLayer.Overlay overlay = layer.overlayForRange(span.from(), (int) length);
    overlay.copyInto(scratch);
    for (DiffLayer.CoveredRange coveredRange : overlay.ranges()) {
      if (coveredRange.isZeroes())
        receiver.writeZeroes(span.from() + coveredRange.offset(), coveredRange.bytes());
      else
        receiver.writeData(
            span.from() + coveredRange.offset(),
            scratch.slice(coveredRange.offset(), coveredRange.bytes()));
    }
  }

  @Override
  public void close() throws IOException {
    layer.close();
  }
}
