package io.backstay.wdiff;

import io.backstay.wlog.BufferFields;
import io.backstay.wlog.WalbChecksum;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.List;

/**
 * A part of a sorted wdiff: a header of 4096 bytes with up to 127 records, then the payloads of
 * these records, without gaps and in the same order.
 *
 * <pre>
 *  off    size  field
 *    0       4  checksum of the 4096 bytes, salt 0
 *    4       2  number of records, 0 .. 127
 *    6       1  flags: 1 ends the wdiff, else 0
 *    7       1  reserved, 0
 *    8       4  bytes of the body
 *   12       4  reserved, 0
 *   16+32i  32  record i, see {@link DiffRecord}
 *    .       .  zero
 * </pre>
 *
 * <p>In a complete wdiff, every record begins at or after the end of the previous one. The last
 * pack has no records, and its flags are 1.
 *
 * <p>The constructor checks that the records are in order and do not overlap, and that their
 * payloads fill the body.
 */
public record DiffPack(List<DiffRecord> records, int bodyBytes) {
  public static final int HEADER_BYTES = 4096;
  public static final int RECORDS_MAX = 127;
  public static final int BODY_BYTES_MAX = 32 << 20;
  private static final int RECORDS_AT = 16;
  private static final int END = 1;

  public DiffPack {
    records = List.copyOf(records);
    if (records.size() > RECORDS_MAX)
      throw new IllegalArgumentException(
          "a pack has %d records, but the limit is %d".formatted(records.size(), RECORDS_MAX));
    requireWhole(records, bodyBytes);
  }

  private static void requireWhole(List<DiffRecord> records, int bodyBytes) {
    long end = 0;
    long bytes = 0;
    for (int i = 0; i < records.size(); i++) {
      DiffRecord record = records.get(i);
      if (record.offsetSectors() < end)
        throw new IllegalArgumentException(
            "record %d is for sector %d, but the previous one extends to %d"
                .formatted(i, record.offsetSectors(), end));
      if (record.dataOffset() != bytes)
        throw new IllegalArgumentException(
            "record %d has its payload at byte %d of the body, but the previous payloads end at %d"
                .formatted(i, record.dataOffset(), bytes));
      end = record.endSectors();
      bytes += record.dataBytes();
    }
    if (bytes != bodyBytes || bytes > BODY_BYTES_MAX)
      throw new IllegalArgumentException(
          "the body has %s bytes and its records add up to %d; the two must be equal and at most %d"
              .formatted(Integer.toUnsignedString(bodyBytes), bytes, BODY_BYTES_MAX));
  }

  /** The result of reading a pack's header. */
  public sealed interface ReadResult {
    /** A valid header. The body was not checked. */
    record Pack(DiffPack pack) implements ReadResult {}

    /** The end of the wdiff. */
    record End() implements ReadResult {}

    /**
     * An invalid header.
     *
     * @param reason the check that failed
     */
    record Invalid(String reason) implements ReadResult {}
  }

  /** Writes the header's 4096 bytes at the buffer's position and advances it. */
  public void writeHeader(ByteBuffer into) {
    ByteBuffer out = BufferFields.nextSlice(into, HEADER_BYTES);
    out.putInt(0, 0).putShort(4, (short) records.size()).putShort(6, (short) 0);
    out.putInt(8, bodyBytes).putInt(12, 0);
    for (int i = 0; i < records.size(); i++) records.get(i).write(out, recordOffset(i));
    BufferFields.zero(out, recordOffset(records.size()), HEADER_BYTES);
    out.putInt(0, WalbChecksum.of(out, 0, HEADER_BYTES, 0));
  }

  /** Writes the last pack, which marks the end of a wdiff. */
  public static void writeEndMarker(ByteBuffer into) {
    ByteBuffer out = BufferFields.nextSlice(into, HEADER_BYTES);
    BufferFields.zero(out, 0, HEADER_BYTES);
    out.put(6, (byte) END);
    out.putInt(0, WalbChecksum.of(out, 0, HEADER_BYTES, 0));
  }

  /** Reads 4096 bytes without advancing the buffer's position. */
  public static ReadResult read(ByteBuffer from) {
    try {
      return readStrictly(from.slice(from.position(), HEADER_BYTES).order(ByteOrder.LITTLE_ENDIAN));
    } catch (MalformedDiffException e) {
      return new ReadResult.Invalid(e.getMessage());
    }
  }

  private static ReadResult readStrictly(ByteBuffer in) throws MalformedDiffException {
    int left = WalbChecksum.of(in, 0, HEADER_BYTES, 0);
    if (left != 0)
      throw new MalformedDiffException(
          "pack header checksum mismatch: stored %08x, computed %08x"
              .formatted(in.getInt(0), in.getInt(0) + left));
    int count = in.getShort(4) & 0xffff;
    int flags = in.get(6) & 0xff;
    int bodyBytes = in.getInt(8);
    if (flags > END)
      throw new MalformedDiffException("a pack has flags %02x, expected 0 or 1".formatted(flags));
    if (flags == END && (count != 0 || bodyBytes != 0))
      throw new MalformedDiffException(
          "the last pack has %d records and a body of %s bytes, expected none"
              .formatted(count, Integer.toUnsignedString(bodyBytes)));
    if (flags == END) return new ReadResult.End();
    if (count > RECORDS_MAX)
      throw new MalformedDiffException(
          "a pack has %d records, but the limit is %d".formatted(count, RECORDS_MAX));
    return new ReadResult.Pack(read(in, count, bodyBytes));
  }

  private static DiffPack read(ByteBuffer in, int count, int bodyBytes)
      throws MalformedDiffException {
    List<DiffRecord> records = new ArrayList<>(count);
    int dataOffset = 0;
    for (int i = 0; i < count; i++) {
      try {
        DiffRecord record = DiffRecord.read(in, recordOffset(i), dataOffset);
        records.add(record);
        dataOffset = Math.addExact(dataOffset, record.dataBytes());
      } catch (MalformedDiffException e) {
        throw new MalformedDiffException("record %d: %s".formatted(i, e.getMessage()));
      } catch (ArithmeticException e) {
        throw new MalformedDiffException("the payloads exceed 2 GiB at record " + i);
      }
    }
    try {
      return new DiffPack(records, bodyBytes);
    } catch (IllegalArgumentException e) {
      throw new MalformedDiffException(e.getMessage());
    }
  }

  private static int recordOffset(int index) {
    return RECORDS_AT + index * DiffRecord.SIZE_BYTES;
  }
}
