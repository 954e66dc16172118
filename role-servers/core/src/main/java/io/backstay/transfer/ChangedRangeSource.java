package io.backstay.transfer;

import io.backstay.platform.BufferPool;
import io.backstay.platform.FrozenDisk.ChangedExtents;
import io.backstay.wire.Message;
import java.io.IOException;
import java.util.concurrent.atomic.AtomicLong;

/** Supplies only the ranges of a volume that may differ from a given point. */
public final class ChangedRangeSource implements RangeSource {
  /** Maximum number of unchanged bytes that one message covers; a multiple of the range length. */
  private static final long UNCHANGED_BYTES_MAX = 1 << 30;

  private final RangeSource delegate;
  private final ChangedExtents changes;
  private final AtomicLong bytesRead = new AtomicLong();

  public ChangedRangeSource(RangeSource delegate, ChangedExtents changes) {
    this.delegate = delegate;
    this.changes = changes;
  }

  @Override
  public long sizeBytes() {
    return delegate.sizeBytes();
  }

  @Override
  public long nextChangedOffset(long offset) {
    long changed = Math.min(changes.nextChangedOffset(offset), offset + UNCHANGED_BYTES_MAX);
    return changed >= delegate.sizeBytes()
        ? delegate.sizeBytes()
        : Math.max(offset, changed - changed % Message.ImageChunk.RANGE_BYTES);
  }

  @Override
  public long nextDataOffset(long offset) throws IOException {
    return delegate.nextDataOffset(offset);
  }

  @Override
  public ImageRange read(long offset, BufferPool.Lease lease) throws IOException {
    ImageRange range = delegate.read(offset, lease);
    bytesRead.addAndGet(range.lengthBytes());
    return range;
  }

  public long bytesRead() {
    return bytesRead.get();
  }
}
