package io.backstay.diff;

import io.backstay.wdiff.DiffRecord;
import io.backstay.wdiff.DiffRecord.Kind;

/**
 * An extent of the volume in a wdiff.
 *
 * @param fromSector where the extent starts in the record's decompressed payload
 * @param record the record that holds the extent's data; it has no payload if the extent reads as
 *     zeroes
 */
public record DiffExtent(long offsetSectors, int sectors, int fromSector, DiffRecord record) {

  static DiffExtent of(DiffRecord record) {
    return new DiffExtent(record.offsetSectors(), record.sectors(), 0, record);
  }

  public Kind kind() {
    return record.kind();
  }

  /** The first sector after the extent. */
  public long endSectors() {
    return offsetSectors + sectors;
  }

  boolean isWhole() {
    return kind() == Kind.NORMAL && fromSector == 0 && sectors == record.sectors();
  }

  DiffExtent slice(long from, long end) {
    int skipped = (int) (from - offsetSectors);
    int shown = kind() == Kind.NORMAL ? fromSector + skipped : 0;
    return new DiffExtent(from, (int) (end - from), shown, record);
  }
}
