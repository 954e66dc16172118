package io.backstay.archive.bucket;

import io.backstay.archive.diffs.DiffLayer;
import io.backstay.bucket.Changes;
import io.backstay.bucket.Extents;
import io.backstay.wire.Message;
import java.io.IOException;
import java.nio.ByteBuffer;

/** The merged content of a chain of diffs. The volume's image is not read. */
record DiffChanges(DiffLayer layer, long sizeBytes) implements Changes {
  private static final int RANGE_BYTES = Message.ImageChunk.RANGE_BYTES;

  @Override
  public Span at(long offset) throws IOException {
    long next = layer.nextHeld(offset).map(DiffChanges::floor).orElse(sizeBytes);
    if (next > offset) return new Span(offset, Math.min(next, sizeBytes), true);
    // A diff may discard a whole file system in one extent (rule G8).
    long end = Math.max(offset + RANGE_BYTES, floor(layer.endOfZeroes(offset)));
    return new Span(offset, Math.min(end, sizeBytes), false);
  }

  private static long floor(long offset) {
    return offset - offset % RANGE_BYTES;
  }

  @Override
  public void read(Span span, ByteBuffer scratch, Extents receiver) throws IOException {
    long length = span.to() - span.from();
    if (length > RANGE_BYTES) {
      receiver.zeroes(span.from(), length);
      return;
    }
    DiffLayer.Overlay overlay = layer.over(span.from(), (int) length);
    overlay.putInto(scratch);
    for (DiffLayer.Part part : overlay.parts()) {
      if (part.isZeroes()) receiver.zeroes(span.from() + part.at(), part.bytes());
      else receiver.data(span.from() + part.at(), scratch.slice(part.at(), part.bytes()));
    }
  }

  @Override
  public void close() throws IOException {
    layer.close();
  }
}
