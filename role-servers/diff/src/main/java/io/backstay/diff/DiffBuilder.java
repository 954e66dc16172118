package io.backstay.diff;

import io.backstay.wdiff.DiffRecord.Kind;
import io.backstay.wlog.LogLayout;
import io.backstay.wlog.LogRecord;
import io.backstay.wlog.PackHeader;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Map;
import java.util.TreeMap;

/**
 * Builds a wdiff from part of the log, with the newest data of each sector. A write of zeroes needs
 * no payload, and a discarded range reads as zeroes.
 *
 * <p>The builder references the packs' data without copying it, so it needs as much memory as the
 * log: at most 32 MiB plus one pack between two cuts. For longer logs, make several wdiffs and
 * merge them. Not thread-safe.
 */
public final class DiffBuilder {
  private static final ByteBuffer NO_DATA = ByteBuffer.allocateDirect(0);

  /** Non-overlapping extents, keyed by first sector. */
  private final TreeMap<Long, Extent> extents = new TreeMap<>();

  /** An extent of sectors. Its data starts at byte {@code dataOffset} of the pack's data. */
  private record Extent(long from, long end, Kind kind, ByteBuffer pack, int dataOffset) {
    Extent upTo(long sector) {
      return new Extent(from, sector, kind, pack, dataOffset);
    }

    Extent startingAt(long sector) {
      int skipped = kind == Kind.NORMAL ? (int) (sector - from) * LogLayout.SECTOR_BYTES : 0;
      return new Extent(sector, end, kind, pack, dataOffset + skipped);
    }

    ByteBuffer data() {
      return kind == Kind.NORMAL
          ? pack.slice(dataOffset, (int) (end - from) * LogLayout.SECTOR_BYTES)
          : NO_DATA;
    }
  }

  /**
   * Adds the next pack of the log. The caller has verified its checksums.
   *
   * @param data the pack's blocks of data, from position to limit; must not change until this
   *     builder is cleared
   */
  public void add(PackHeader pack, ByteBuffer data) {
    if (data.remaining() != (long) pack.dataBlockCount() * pack.blockBytes())
      throw new IllegalArgumentException(
          "%d bytes of data do not match a pack of %d blocks"
              .formatted(data.remaining(), pack.dataBlockCount()));
    ByteBuffer blocks = data.slice();
    for (LogRecord record : pack.records())
      add(record, blocks, (record.lsidLocal() - 1) * pack.blockBytes());
  }

  /**
   * Adds the next record of the log. The caller has verified its checksum.
   *
   * @param data the data of a write, from position to limit, as in {@link
   *     #add(PackHeader,ByteBuffer)}; ignored for other records
   */
  public void add(LogRecord record, ByteBuffer data) {
    ByteBuffer bytes = data.slice();
    if (record.kind() == LogRecord.Kind.NORMAL && bytes.remaining() != record.dataBytes())
      throw new IllegalArgumentException(
          "%d bytes of data do not match %s".formatted(bytes.remaining(), record));
    add(record, bytes, 0);
  }

  private void add(LogRecord record, ByteBuffer bytes, int at) {
    long from = record.offsetSectors();
    long end = from + record.sizeSectors();
    switch (record.kind()) {
      case NORMAL -> {
        boolean zero = isZero(bytes, at, record.dataBytes());
        put(new Extent(from, end, zero ? Kind.ALLZERO : Kind.NORMAL, bytes, at));
      }
      case DISCARD -> put(new Extent(from, end, Kind.DISCARD, NO_DATA, 0));
      case PADDING -> {}
    }
  }

  /** Number of extents, before long ones are split into records. */
  public int extentCount() {
    return extents.size();
  }

  /** Writes all extents. The caller must keep the data until it has finished the writer. */
  public void writeTo(DiffWriter out) throws IOException {
    for (Extent extent : extents.values())
      out.addNoCopy(extent.from, extent.end - extent.from, extent.kind, extent.data());
  }

  /** Removes all extents and all references to data. */
  public void clear() {
    extents.clear();
  }

  /** Adds the newest extent, trimming any older extents that it overlaps. */
  private void put(Extent newest) {
    Map.Entry<Long, Extent> before = extents.lowerEntry(newest.from);
    if (before != null && before.getValue().end > newest.from) {
      Extent old = before.getValue();
      extents.put(old.from, old.upTo(newest.from));
      if (old.end > newest.end) extents.put(newest.end, old.startingAt(newest.end));
    }
    for (Map.Entry<Long, Extent> next = extents.ceilingEntry(newest.from);
        next != null && next.getKey() < newest.end;
        next = extents.ceilingEntry(newest.from)) {
      Extent old = next.getValue();
      extents.remove(old.from);
      if (old.end > newest.end) extents.put(newest.end, old.startingAt(newest.end));
    }
    extents.put(newest.from, newest);
  }

  private static boolean isZero(ByteBuffer bytes, int from, int length) {
    for (int at = from, end = from + length; at < end; at += Long.BYTES)
      if (bytes.getLong(at) != 0) return false;
    return true;
  }
}
