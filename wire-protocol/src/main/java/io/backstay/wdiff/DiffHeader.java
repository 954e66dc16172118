package io.backstay.wdiff;

import io.backstay.wlog.BufferFields;
import io.backstay.wlog.SessionUuid;
import io.backstay.wlog.WalbChecksum;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Objects;

/**
 * The first 32 bytes of a wdiff.
 *
 * <pre>
 *  off  size  field
 *    0     4  checksum of the 32 bytes, salt 0
 *    4     2  version, 2
 *    6     1  format: 0 sorted, 1 indexed
 *    7     9  reserved, 0
 *   16    16  uuid of the log session that the diff came from; all zero after a merge by walb's tool
 * </pre>
 *
 * <p>After the header, a sorted wdiff contains packs ({@link DiffPack}), and an indexed wdiff
 * contains payloads and an index ({@link IndexFooter}, {@link IndexRecord}).
 */
public record DiffHeader(Format format, SessionUuid uuid) {
  public static final int SIZE_BYTES = 32;
  private static final int VERSION = 2;

  /** The layout of the data after the header. The ordinal is the number stored in the file. */
  public enum Format {
    /** Packs of records, sorted by address. This format is used for transfers and in archives. */
    SORTED,
    /** Payloads in any order, followed by an index. Walb's proxies store this format. */
    INDEXED
  }

  public DiffHeader {
    Objects.requireNonNull(format, "format");
    Objects.requireNonNull(uuid, "uuid");
  }

  /** Writes 32 bytes at the buffer's position and advances it. */
  public void write(ByteBuffer into) {
    ByteBuffer out = BufferFields.nextSlice(into, SIZE_BYTES);
    BufferFields.zero(out, 0, SIZE_BYTES);
    out.putShort(4, (short) VERSION).put(6, (byte) format.ordinal());
    uuid.write(out, 16);
    out.putInt(0, WalbChecksum.of(out, 0, SIZE_BYTES, 0));
  }

  /**
   * Reads 32 bytes without advancing the buffer's position.
   *
   * @throws MalformedDiffException if a check fails; the message says which one
   */
  public static DiffHeader read(ByteBuffer from) throws MalformedDiffException {
    ByteBuffer in = from.slice().order(ByteOrder.LITTLE_ENDIAN);
    if (in.remaining() < SIZE_BYTES)
      throw new MalformedDiffException(
          "not a wdiff: the header needs %d bytes, found %d".formatted(SIZE_BYTES, in.remaining()));
    int version = in.getShort(4) & 0xffff;
    int format = in.get(6) & 0xff;
    int left = WalbChecksum.of(in, 0, SIZE_BYTES, 0);
    if (left != 0)
      throw new MalformedDiffException(
          "not a wdiff: checksum %08x, but the first %d bytes have checksum %08x"
              .formatted(in.getInt(0), SIZE_BYTES, in.getInt(0) + left));
    if (version != VERSION || format >= Format.values().length)
      throw new MalformedDiffException(
          "unknown wdiff format: version %d, format %d; expected version 2, format 0 or 1"
              .formatted(version, format));
    return new DiffHeader(Format.values()[format], SessionUuid.read(in, 16));
  }
}
