package io.backstay.dqlite;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalLong;

/**
 * A part of the log.
 *
 * <pre>
 * u64 1, the format
 *     for each batch:
 * u32 CRC of the next field and the heads of all entries | u32 CRC of all data
 * u64 number of entries
 *     for each entry: u64 term | u8 type | 3 unused bytes | u32 length of its data
 *     the data of all entries
 * </pre>
 *
 * A closed segment ends after its last batch. An open one is preallocated to its full size, and the
 * unused part is zero.
 *
 * @param entries the entries before the first unreadable batch
 */
record RaftSegment(Path file, List<DqliteLogEntry> entries, EndReason end) {
  static final long FORMAT = 1;
  static final int FORMAT_BYTES = 8;
  static final int BATCH_HEAD_BYTES = 16;
  static final int ENTRY_HEAD_BYTES = 16;

  /** Maximum number of entries in a batch: their headers must fit into a normal-sized segment. */
  static final int BATCH_ENTRIES_MAX = (8 << 20) / ENTRY_HEAD_BYTES;

  /**
   * When searching past damage, only batches with at most this many entries are considered. Larger
   * batches are too rare to justify the search time.
   */
  private static final int SOUGHT_ENTRIES_MAX = 1000;

  /** Segments are 8 MiB, unless they hold a very large entry. */
  private static final long SIZE_BYTES_MAX = 1 << 30;

  /** Where the readable entries end. */
  enum EndReason {
    /** At the end of the file. */
    END_OF_FILE,
    /** At a part that was never written. */
    UNUSED,
    /** At unreadable data with no entries after it: the last write was interrupted. */
    INTERRUPTED,
    /** At unreadable data that is followed by more entries. */
    DAMAGED,
    /** In the middle of a batch: the end of the file is missing. */
    TRUNCATED
  }

  /**
   * @param first index of the first entry, which an open segment does not record
   */
  static RaftSegment read(Path file, long first) throws IOException {
    ByteBuffer in = content(file);
    List<DqliteLogEntry> entries = new ArrayList<>();
    if (isZero(in)) return new RaftSegment(file, entries, EndReason.UNUSED);
    if (in.remaining() < FORMAT_BYTES) return new RaftSegment(file, entries, EndReason.TRUNCATED);
    if (in.getLong() != FORMAT) return new RaftSegment(file, entries, unreadable(in));
    EndReason end = null;
    while (end == null) end = readBatch(file, in, first, entries);
    return new RaftSegment(file, List.copyOf(entries), end);
  }

  /**
   * From a damaged segment, returns every intact entry whose index is certain, including those
   * after the damage. An intact batch header says how many entries to skip. After a damaged header,
   * indexes can only be counted back from the end of a closed segment.
   *
   * @param last index of the last entry; empty for an open segment
   */
  static List<DqliteLogEntry> salvage(Path file, long first, OptionalLong last) throws IOException {
    ByteBuffer in = content(file);
    List<DqliteLogEntry> certain = new ArrayList<>();
    List<DqliteLogEntry> afterGap = new ArrayList<>();
    boolean hasGap = false;
    long next = first;
    int at = FORMAT_BYTES;
    while (at < in.limit()) {
      if (!hasValidHeader(in, at)) {
        hasGap = true;
        afterGap.clear();
        at += Long.BYTES;
        continue;
      }
      int count = (int) in.getLong(at + 8);
      List<DqliteLogEntry> sound = new ArrayList<>();
      if (readBatch(file, in.position(at), next, sound) == EndReason.TRUNCATED) return certain;
      (hasGap ? afterGap : certain).addAll(sound);
      next += count;
      int heads = at + BATCH_HEAD_BYTES;
      at = heads + count * ENTRY_HEAD_BYTES;
      for (int i = 0; i < count; i++) at += in.getInt(heads + i * ENTRY_HEAD_BYTES + 12);
    }
    if (last.isPresent())
      for (DqliteLogEntry entry : afterGap)
        certain.add(entry.withIndex(entry.index() + last.getAsLong() + 1 - next));
    return certain;
  }

  private static ByteBuffer content(Path file) throws IOException {
    long size = Files.size(file);
    if (size > SIZE_BYTES_MAX)
      throw new DamagedFileException("%s has %d bytes, too many".formatted(file, size));
    return ByteBuffer.wrap(Files.readAllBytes(file)).order(ByteOrder.LITTLE_ENDIAN);
  }

  /** Adds the entries of the next batch. Returns null if another batch may follow. */
  private static EndReason readBatch(
      Path file, ByteBuffer in, long first, List<DqliteLogEntry> entries) {
    if (!in.hasRemaining()) return EndReason.END_OF_FILE;
    if (in.remaining() < BATCH_HEAD_BYTES)
      return isZero(in) ? EndReason.UNUSED : EndReason.TRUNCATED;
    int begin = in.position();
    int headCrc = in.getInt(begin);
    int dataCrc = in.getInt(begin + 4);
    long count = in.getLong(begin + 8);
    if (count < 1 || count > BATCH_ENTRIES_MAX)
      return isZero(in) ? EndReason.UNUSED : unreadable(in);
    int heads = begin + BATCH_HEAD_BYTES;
    long data = heads + count * ENTRY_HEAD_BYTES;
    if (data > in.limit()) return EndReason.TRUNCATED;
    if (DqliteCrc.of(in.slice(begin + 8, (int) data - begin - 8)) != headCrc) return unreadable(in);

    List<DqliteLogEntry> batch = new ArrayList<>();
    long at = data;
    for (int head = heads; head < data; head += ENTRY_HEAD_BYTES) {
      long length = Integer.toUnsignedLong(in.getInt(head + 12));
      if (at + length > in.limit()) return EndReason.TRUNCATED;
      int crc = DqliteCrc.of(in.slice((int) at, (int) length));
      long index = first + entries.size() + batch.size();
      batch.add(
          new DqliteLogEntry(
              index, in.getLong(head), in.get(head + 8), crc, file, at, (int) length));
      at += length;
    }
    if (DqliteCrc.of(in.slice((int) data, (int) (at - data))) != dataCrc) return unreadable(in);
    entries.addAll(batch);
    in.position((int) at);
    return null;
  }

  private static EndReason unreadable(ByteBuffer in) {
    for (int at = in.position() + 8; at < in.limit(); at += 8)
      if (hasValidHeader(in, at)) return EndReason.DAMAGED;
    return EndReason.INTERRUPTED;
  }

  private static boolean hasValidHeader(ByteBuffer in, int at) {
    int space = (in.limit() - at - BATCH_HEAD_BYTES) / ENTRY_HEAD_BYTES;
    if (space < 1) return false;
    long count = in.getLong(at + 8);
    if (count < 1 || count > Math.min(space, SOUGHT_ENTRIES_MAX)) return false;
    return DqliteCrc.of(in.slice(at + 8, 8 + (int) count * ENTRY_HEAD_BYTES)) == in.getInt(at);
  }

  private static boolean isZero(ByteBuffer in) {
    for (int at = in.position(); at < in.limit(); at++) if (in.get(at) != 0) return false;
    return true;
  }
}
