package io.backstay.wlog;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.List;
import java.util.Optional;

/**
 * The header of a pack: one block with a list of writes and discards, in order. The data follows;
 * each record's data starts at a new block.
 *
 * <pre>
 *  off    size  field
 *    0       4  checksum of the whole block, with the log's salt
 *    4       2  sector type, 3
 *    6       2  total io size, blocks of data after this block
 *    8       8  lsid of this block
 *   16       2  number of records: up to 15 in a block of 512 bytes, 127 in one of 4096
 *   18       2  number of padding records, 0 or 1
 *   20       4  reserved, 0
 *   24+32i  32  record i, see {@link LogRecord}
 *    .       .  zero
 * </pre>
 *
 * <p>A record's data never wraps around the end of the ring: if the next write would cross the end,
 * a padding record fills the rest of the lap ({@link LogLayout#paddingBlocks}). A pack as a whole
 * may wrap. The next pack's header is at {@link #nextPackLsid()}.
 *
 * <p>The constructor checks that the position of each record follows from the lengths of the
 * earlier ones. {@link PackBuilder} creates headers, {@link PackHeaderReader} reads them.
 */
public record PackHeader(int blockBytes, long lsid, List<LogRecord> records) {
  /** Number of bytes before the first record. */
  public static final int SIZE_BYTES = 24;

  public static final int DATA_BLOCKS_MAX = 65535;
  static final int TYPE = 3;

  /** The lsid in the block that ends a wlog stream. */
  static final long END_LSID = -1;

  public PackHeader {
    LogLayout.requireValidBlockSize(blockBytes);
    records = List.copyOf(records);
    Optional<String> fault = validationError(blockBytes, lsid, records);
    if (fault.isPresent()) throw new IllegalArgumentException(fault.get());
  }

  /** The maximum number of records in a header: 15 or 127. */
  public static int recordsMax(int blockBytes) {
    return (blockBytes - SIZE_BYTES) / LogRecord.SIZE_BYTES;
  }

  static Optional<String> validationError(int blockBytes, long lsid, List<LogRecord> records) {
    if (records.isEmpty() || records.size() > recordsMax(blockBytes)) {
      return Optional.of(
          "%d records in a block of %d bytes, expected 1 to %d"
              .formatted(records.size(), blockBytes, recordsMax(blockBytes)));
    }
    int blocks = 0;
    int paddings = 0;
    for (int i = 0; i < records.size(); i++) {
      LogRecord record = records.get(i);
      if (record.lsidLocal() != blocks + 1) {
        return Optional.of(
            "record %d is at block %d of its pack, but the preceding records imply block %d"
                .formatted(i, record.lsidLocal(), blocks + 1));
      }
      if (record.kind() == LogRecord.Kind.PADDING) {
        paddings++;
        if (record.sizeSectors() % (blockBytes / LogLayout.SECTOR_BYTES) != 0) {
          return Optional.of(
              "record %d is a padding of %d sectors, which is not a whole number of blocks"
                  .formatted(i, record.sizeSectors()));
        }
      }
      blocks += record.dataBlockCount(blockBytes);
      if (blocks > DATA_BLOCKS_MAX) {
        return Optional.of(
            "more than %d blocks of data in one pack, starting at record %d"
                .formatted(DATA_BLOCKS_MAX, i));
      }
    }
    if (paddings > 1) {
      return Optional.of("%d padding records, but a pack can have at most 1".formatted(paddings));
    }
    if (lsid < 0 || lsid > Long.MAX_VALUE - 1 - blocks) {
      return Optional.of(
          "a pack at lsid %s with %d blocks: its end is not a valid lsid"
              .formatted(Long.toUnsignedString(lsid), blocks));
    }
    return Optional.empty();
  }

  /** Number of data blocks after the header. */
  public int dataBlockCount() {
    LogRecord last = records.getLast();
    return last.lsidLocal() - 1 + last.dataBlockCount(blockBytes);
  }

  /** Number of bytes of header and data. */
  public long sizeBytes() {
    return (1L + dataBlockCount()) * blockBytes;
  }

  /** The lsid of the next pack's header. */
  public long nextPackLsid() {
    return lsid + 1 + dataBlockCount();
  }

  /** The lsid of a record's data. */
  public long lsidOf(LogRecord record) {
    return lsid + record.lsidLocal();
  }

  /** Number of padding records: 0 or 1. */
  public int paddingCount() {
    int count = 0;
    for (LogRecord record : records) if (record.kind() == LogRecord.Kind.PADDING) count++;
    return count;
  }

  /** This pack truncated to its first {@code count} records, to recover a torn pack. */
  public PackHeader truncatedTo(int count) {
    return new PackHeader(blockBytes, lsid, records.subList(0, count));
  }

  /** Writes one block at the buffer's position and advances the position. Allocates no objects. */
  public void write(ByteBuffer into, int salt) {
    int at = into.position();
    if (into.remaining() < blockBytes) {
      throw new IllegalArgumentException(
          "only %d bytes are left for a header of %d bytes"
              .formatted(into.remaining(), blockBytes));
    }
    ByteOrder order = into.order();
    into.order(ByteOrder.LITTLE_ENDIAN);
    into.putInt(at, 0).putShort(at + 4, (short) TYPE).putShort(at + 6, (short) dataBlockCount());
    into.putLong(at + 8, lsid).putShort(at + 16, (short) records.size());
    into.putShort(at + 18, (short) paddingCount()).putInt(at + 20, 0);
    for (int i = 0; i < records.size(); i++) records.get(i).write(into, recordOffset(at, i), lsid);
    BufferFields.zero(into, recordOffset(at, records.size()), at + blockBytes);
    into.putInt(at, WalbChecksum.of(into, at, blockBytes, salt));
    into.order(order).position(at + blockBytes);
  }

  static void writeEnd(ByteBuffer into, int blockBytes, int salt) {
    ByteBuffer out = BufferFields.nextSlice(into, blockBytes);
    BufferFields.zero(out, 0, blockBytes);
    out.putShort(4, (short) TYPE).putLong(8, END_LSID);
    out.putInt(0, WalbChecksum.of(out, 0, blockBytes, salt));
  }

  static int recordOffset(int headerAt, int index) {
    return headerAt + SIZE_BYTES + index * LogRecord.SIZE_BYTES;
  }
}
