package io.backstay.wdiff;

import io.backstay.wlog.BufferFields;
import io.backstay.wlog.WalbChecksum;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/**
 * The last 24 bytes of an indexed wdiff. They locate the index.
 *
 * <pre>
 *   file header, 32 bytes ({@link DiffHeader})
 *   payloads, in arrival order; some may no longer be referenced by any record
 *   0 .. 7 zero bytes, so that the index begins at a multiple of 8
 *   index: records of 48 bytes in order of their addresses ({@link IndexRecord})
 *   this:
 *
 *  off  size  field
 *    0     8  offset of the index in the file, a multiple of 8
 *    8     4  number of records in the index
 *   12     4  number of writes, zeroes and discards that the index was built from
 *   16     4  reserved, 0
 *   20     4  checksum of these 24 bytes, salt 0
 * </pre>
 *
 * @param ios number of writes, zeroes and discards that the writer received; not the number of
 *     payloads
 */
public record IndexFooter(long indexOffset, int records, int ios) {
  public static final int SIZE_BYTES = 24;

  public IndexFooter {
    if (indexOffset < DiffHeader.SIZE_BYTES || indexOffset % 8 != 0 || records < 0)
      throw new IllegalArgumentException(
          "invalid index of %s records at byte %s"
              .formatted(Integer.toUnsignedString(records), Long.toUnsignedString(indexOffset)));
  }

  /** Writes 24 bytes at the buffer's position and advances it. */
  public void write(ByteBuffer into) {
    ByteBuffer out = BufferFields.nextSlice(into, SIZE_BYTES);
    out.putLong(0, indexOffset).putInt(8, records).putInt(12, ios).putLong(16, 0);
    out.putInt(20, WalbChecksum.of(out, 0, SIZE_BYTES, 0));
  }

  /**
   * Reads 24 bytes without advancing the buffer's position.
   *
   * @param fileBytes size of the file
   * @throws MalformedDiffException if a check fails; the message says which one
   */
  public static IndexFooter read(ByteBuffer from, long fileBytes) throws MalformedDiffException {
    ByteBuffer in = from.slice(from.position(), SIZE_BYTES).order(ByteOrder.LITTLE_ENDIAN);
    int left = WalbChecksum.of(in, 0, SIZE_BYTES, 0);
    if (left != 0)
      throw new MalformedDiffException(
          "checksum mismatch in the last %d bytes (stored %08x, computed %08x): the file is truncated or is not an indexed wdiff"
              .formatted(SIZE_BYTES, in.getInt(20), in.getInt(20) + left));
    IndexFooter found;
    try {
      found = new IndexFooter(in.getLong(0), in.getInt(8), in.getInt(12));
    } catch (IllegalArgumentException e) {
      throw new MalformedDiffException(e.getMessage());
    }
    long indexBytes = (long) IndexRecord.SIZE_BYTES * found.records;
    if (found.indexOffset != fileBytes - SIZE_BYTES - indexBytes)
      throw new MalformedDiffException(
          "%d records at byte %d do not fit a file of %d bytes"
              .formatted(found.records, found.indexOffset, fileBytes));
    return found;
  }
}
