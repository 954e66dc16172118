package io.backstay.wlog;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * Reads and checks the headers of packs: type, checksum with the log's salt, expected lsid, counts,
 * and record positions, which must match the lengths of the preceding records. Immutable.
 *
 * @param blockBytes physical block size, 512 or 4096
 * @param salt salt of the log
 * @param paddingMode whether zero-length paddings are accepted
 */
public record PackHeaderReader(int blockBytes, int salt, EmptyPaddingPolicy paddingMode) {
  /** How zero-length paddings are handled. */
  public enum EmptyPaddingPolicy {
    /** Reject zero-length paddings. Backstay and the walb driver never write them. */
    FILLED,
    /** Accept zero-length paddings. Walb's test generators write them. */
    MAY_BE_EMPTY
  }

  public PackHeaderReader {
    LogLayout.requireValidBlockSize(blockBytes);
  }

  /** Reads the block at the buffer's position without advancing it. */
  public PackReadResult read(ByteBuffer from, long expectedLsid) {
    ByteBuffer in = from.slice(from.position(), blockBytes).order(ByteOrder.LITTLE_ENDIAN);
    int type = in.getShort(4) & 0xffff;
    if (type != PackHeader.TYPE) {
      return invalid("sector type %d, but a pack's header has type %d", type, PackHeader.TYPE);
    }
    int total = in.getShort(6) & 0xffff;
    int count = in.getShort(16) & 0xffff;
    int padded = in.getShort(18) & 0xffff;
    if (count == 0) {
      // Like walb, skip the checksum of an end block.
      if (total == 0 && padded == 0) return new PackReadResult.End();
      return invalid("no records, but %d blocks of data and %d paddings", total, padded);
    }
    int left = WalbChecksum.of(in, 0, blockBytes, salt);
    if (left != 0) {
      return invalid(
          "stored checksum %08x, but the checksum computed with salt %08x is %08x",
          in.getInt(0), salt, in.getInt(0) + left);
    }
    long lsid = in.getLong(8);
    if (lsid != expectedLsid) {
      return invalid(
          "a valid header with lsid %s, expected %d", Long.toUnsignedString(lsid), expectedLsid);
    }
    return readRecords(in, lsid, total, count, padded);
  }

  private PackReadResult readRecords(ByteBuffer in, long lsid, int total, int count, int padded) {
    if (count > PackHeader.recordsMax(blockBytes)) {
      return invalid("%d records, at most %d fit", count, PackHeader.recordsMax(blockBytes));
    }
    List<LogRecord> records = new ArrayList<>(count);
    for (int i = 0; i < count; i++) {
      int at = PackHeader.recordOffset(0, i);
      int flags = in.getInt(at + 4);
      Optional<LogRecord.Kind> kind = LogRecord.Kind.ofFlags(flags);
      if (kind.isEmpty()) {
        return invalid("record %d has flags %08x, expected 1, 3 or 5", i, flags);
      }
      Optional<String> fault = recordError(in, at, kind.get(), lsid);
      if (fault.isPresent()) return invalid("record %d: %s", i, fault.get());
      records.add(
          new LogRecord(
              kind.get(), in.getInt(at), in.getLong(at + 8), size(in, at), lsidLocal(in, at)));
    }
    Optional<String> fault = PackHeader.validationError(blockBytes, lsid, records);
    if (fault.isPresent()) return new PackReadResult.Invalid(fault.get());
    PackHeader header = new PackHeader(blockBytes, lsid, records);
    if (header.dataBlockCount() != total || header.paddingCount() != padded) {
      return invalid(
          "the header declares %d blocks and %d paddings, but its records add up to %d and %d",
          total, padded, header.dataBlockCount(), header.paddingCount());
    }
    return new PackReadResult.Pack(header);
  }

  private Optional<String> recordError(ByteBuffer in, int at, LogRecord.Kind kind, long packLsid) {
    long lsid = in.getLong(at + 24);
    if (lsid - lsidLocal(in, at) != packLsid) {
      return Optional.of(
          "lsid %s does not match block %d of the pack at lsid %s"
              .formatted(
                  Long.toUnsignedString(lsid), lsidLocal(in, at), Long.toUnsignedString(packLsid)));
    }
    if (kind == LogRecord.Kind.PADDING
        && size(in, at) == 0
        && paddingMode == EmptyPaddingPolicy.FILLED) {
      return Optional.of("a padding of length 0");
    }
    return LogRecord.validationError(kind, in.getLong(at + 8), size(in, at), lsidLocal(in, at));
  }

  private static long size(ByteBuffer in, int recordAt) {
    return in.getInt(recordAt + 16) & 0xffffffffL;
  }

  private static int lsidLocal(ByteBuffer in, int recordAt) {
    return in.getShort(recordAt + 20) & 0xffff;
  }

  private static PackReadResult invalid(String found, Object... values) {
    return new PackReadResult.Invalid(found.formatted(values));
  }
}
