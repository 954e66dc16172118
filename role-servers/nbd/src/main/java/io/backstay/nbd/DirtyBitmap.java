package io.backstay.nbd;

import io.backstay.nbd.NbdClient.Extent;
import io.backstay.platform.FrozenDisk;
import java.io.IOException;
import java.util.BitSet;

/** The 1 MiB ranges that a QEMU dirty bitmap marks as changed, read over NBD. */
public final class DirtyBitmap implements FrozenDisk.ChangedExtents {
  private static final int RANGE_BYTES = 1 << 20;
  private static final int DIRTY = 1;

  private final long sizeBytes;
  private final BitSet changed = new BitSet();
  private boolean endsWithChange;

  private DirtyBitmap(long sizeBytes) {
    this.sizeBytes = sizeBytes;
  }

  /**
   * @param export the export that offers the bitmap
   * @param granularityBytes that of the bitmap, at most 64 KiB
   */
  public static DirtyBitmap read(
      NbdConnector server, String export, String bitmap, int granularityBytes) throws IOException {
    try (NbdClient reader = NbdClient.connect(server, export, "qemu:dirty-bitmap:" + bitmap)) {
      if (!reader.supportsMetaContext())
        throw new IOException("%s has no %s".formatted(export, bitmap));
      DirtyBitmap ranges = new DirtyBitmap(reader.sizeBytes());
      for (long at = 0; at < ranges.sizeBytes; ) {
        for (Extent extent : reader.extents(at, granularityBytes)) {
          ranges.add(extent);
          at = extent.end();
        }
      }
      return ranges;
    }
  }

  private void add(Extent extent) {
    endsWithChange = (extent.flags() & DIRTY) != 0;
    if (endsWithChange)
      changed.set(
          (int) (extent.offset() / RANGE_BYTES), (int) ((extent.end() - 1) / RANGE_BYTES) + 1);
  }

  /** Whether the last block is marked as changed. It always is, unless the disk was resized. */
  public boolean isLastBlockDirty() {
    return endsWithChange;
  }

  @Override
  public long nextChangedOffset(long offset) {
    int range = changed.nextSetBit((int) (offset / RANGE_BYTES));
    return range < 0 ? sizeBytes : Math.max(offset, (long) range * RANGE_BYTES);
  }
}
