package io.backstay.transfer;

import io.backstay.seam.BufferPool;
import io.backstay.seam.FrozenDisk.Changes;
import io.backstay.wire.Message;
import java.io.IOException;
import java.util.concurrent.atomic.AtomicLong;

/** Supplies only the ranges of a volume that may differ from a given point (rule V3). */
public final class ChangedSource implements RangeSource {
  /** Maximum number of unchanged bytes that one message covers; a multiple of the range length. */
  private static final long KEPT_BYTES_MAX = 1 << 30;

  private final RangeSource all;
  private final Changes changes;
  private final AtomicLong bytesRead = new AtomicLong();

  public ChangedSource(RangeSource all, Changes changes) {
    this.all = all;
    this.changes = changes;
  }

  @Override
  public long sizeBytes() {
    return all.sizeBytes();
  }

  @Override
  public long nextChange(long offset) {
    long changed = Math.min(changes.next(offset), offset + KEPT_BYTES_MAX);
    return changed >= all.sizeBytes()
        ? all.sizeBytes()
        : Math.max(offset, changed - changed % Message.ImageChunk.RANGE_BYTES);
  }

  @Override
  public long nextData(long offset) throws IOException {
    return all.nextData(offset);
  }

  @Override
  public Range read(long offset, BufferPool.Lease lease) throws IOException {
    Range range = all.read(offset, lease);
    bytesRead.addAndGet(range.lengthBytes());
    return range;
  }

  public long bytesRead() {
    return bytesRead.get();
  }
}
