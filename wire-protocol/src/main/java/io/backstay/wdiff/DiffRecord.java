package io.backstay.wdiff;

import io.backstay.model.Compression;
import io.backstay.wlog.LogLayout;
import io.backstay.wlog.WalbChecksum;
import java.nio.ByteBuffer;

/**
 * One change in a sorted wdiff: its address, its length, and the position of its data. A record
 * takes 32 bytes in the header of its pack.
 *
 * <pre>
 *  off  size  field             normal                      all zero, discard
 *    0     8  address           sectors                     sectors
 *    8     4  length            1 .. 65536 sectors          1 .. 2^31-1 sectors
 *   12     1  flags             0                           2, 4
 *   13     1  compression type  0 .. 5                      0
 *   14     2  reserved          0
 *   16     4  data offset       of its payload in the body  where the next payload begins
 *   20     4  data size         stored bytes                0
 *   24     4  checksum          of the stored bytes, salt 0 0
 *   28     4  reserved          0
 * </pre>
 *
 * <p>A payload contains all data of one record, compressed separately. If compression does not
 * help, the payload is stored uncompressed. All-zero and discard records read as zeroes.
 *
 * @param offsetSectors position on the volume
 * @param dataOffset position of the payload in the pack's body; for a record without payload, the
 *     position of the next payload
 * @param dataBytes stored size of the payload
 * @param checksum {@link WalbChecksum} of the stored payload
 */
public record DiffRecord(
    long offsetSectors,
    int sectors,
    Kind kind,
    Compression.Type compression,
    int dataOffset,
    int dataBytes,
    int checksum) {
  private static final Compression.Type[] COMPRESSIONS = Compression.Type.values();

  public static final int SIZE_BYTES = 32;

  /** Backstay splits writes longer than this (1 MiB), as walb does. */
  public static final int WRITTEN_SECTORS_MAX = 2048;

  /** The longest readable payload: 32 MiB of data, the same as the longest write in a log. */
  public static final int PAYLOAD_SECTORS_MAX = 65536;

  private static final long VOLUME_SECTORS_MAX = Long.MAX_VALUE / LogLayout.SECTOR_BYTES;

  public enum Kind {
    NORMAL(0),
    /** Zeroes were written. */
    ALLZERO(2),
    /** The range was discarded and now reads as zeroes. */
    DISCARD(4);

    private final int flags;

    Kind(int flags) {
      this.flags = flags;
    }

    public int flags() {
      return flags;
    }

    static Kind ofFlags(int flags) throws MalformedDiffException {
      for (Kind kind : values()) if (kind.flags == flags) return kind;
      throw new MalformedDiffException("flags %02x, expected 0, 2 or 4".formatted(flags));
    }
  }

  public DiffRecord {
    String fault = validationError(offsetSectors, sectors, kind, compression, dataBytes, checksum);
    if (fault != null) throw new IllegalArgumentException(fault);
    if (dataOffset < 0) throw new IllegalArgumentException("a payload at " + dataOffset);
  }

  /** Creates a record without payload. */
  public static DiffRecord createWithoutPayload(
      long offsetSectors, int sectors, Kind kind, int dataOffset) {
    return new DiffRecord(offsetSectors, sectors, kind, Compression.Type.NONE, dataOffset, 0, 0);
  }

  private static String validationError(
      long offsetSectors,
      int sectors,
      Kind kind,
      Compression.Type compression,
      int dataBytes,
      int checksum) {
    if (sectors < 1 || (kind == Kind.NORMAL && sectors > PAYLOAD_SECTORS_MAX))
      return "a %s record of %s sectors, expected 1 to %d"
          .formatted(
              kind,
              Integer.toUnsignedString(sectors),
              kind == Kind.NORMAL ? PAYLOAD_SECTORS_MAX : Integer.MAX_VALUE);
    if (offsetSectors < 0 || offsetSectors > VOLUME_SECTORS_MAX - sectors)
      return "a record of %d sectors at sector %s: no volume is that large"
          .formatted(sectors, Long.toUnsignedString(offsetSectors));
    if (kind != Kind.NORMAL)
      return compression == Compression.Type.NONE && dataBytes == 0 && checksum == 0
          ? null
          : "a %s record with a payload: compression %s, %s bytes, checksum %08x"
              .formatted(kind, compression, Integer.toUnsignedString(dataBytes), checksum);
    int raw = sectors * LogLayout.SECTOR_BYTES;
    boolean fits =
        compression == Compression.Type.NONE ? dataBytes == raw : dataBytes >= 1 && dataBytes < raw;
    return fits
        ? null
        : "a payload of %s bytes with compression %s is not valid for %d sectors"
            .formatted(Integer.toUnsignedString(dataBytes), compression, sectors);
  }

  /** The first sector after this record. */
  public long endSectors() {
    return offsetSectors + sectors;
  }

  /** Size of the uncompressed payload; 0 unless this is a normal record. */
  public int uncompressedBytes() {
    return kind == Kind.NORMAL ? sectors * LogLayout.SECTOR_BYTES : 0;
  }

  /** Whether the buffer's remaining bytes match this record's stored payload. */
  public boolean matchesPayload(ByteBuffer stored) {
    return stored.remaining() == dataBytes && WalbChecksum.of(stored, 0) == checksum;
  }

  /** A copy of this record with a different payload position. */
  public DiffRecord withDataOffset(int newDataOffset) {
    return new DiffRecord(
        offsetSectors, sectors, kind, compression, newDataOffset, dataBytes, checksum);
  }

  void write(ByteBuffer out, int at) {
    out.putLong(at, offsetSectors).putInt(at + 8, sectors);
    out.put(at + 12, (byte) kind.flags).put(at + 13, (byte) compression.ordinal());
    out.putShort(at + 14, (short) 0).putInt(at + 16, dataOffset).putInt(at + 20, dataBytes);
    out.putInt(at + 24, checksum).putInt(at + 28, 0);
  }

  /**
   * Reads 32 bytes at an absolute index of a little-endian buffer.
   *
   * @param dataOffset the expected payload position; required even if the record has no payload
   */
  static DiffRecord read(ByteBuffer in, int at, int dataOffset) throws MalformedDiffException {
    long offsetSectors = in.getLong(at);
    int sectors = in.getInt(at + 8);
    Kind kind = Kind.ofFlags(in.get(at + 12) & 0xff);
    Compression.Type compression = compression(in.get(at + 13));
    int dataBytes = in.getInt(at + 20);
    int checksum = in.getInt(at + 24);
    String fault = validationError(offsetSectors, sectors, kind, compression, dataBytes, checksum);
    if (fault != null) throw new MalformedDiffException(fault);
    // For a record without payload, walb stores an arbitrary value here.
    if (kind == Kind.NORMAL && in.getInt(at + 16) != dataOffset)
      throw new MalformedDiffException(
          "a payload at byte %s of the body, but the previous payloads end at %d"
              .formatted(Integer.toUnsignedString(in.getInt(at + 16)), dataOffset));
    return new DiffRecord(
        offsetSectors, sectors, kind, compression, dataOffset, dataBytes, checksum);
  }

  static Compression.Type compression(byte number) throws MalformedDiffException {
    int index = number & 0xff;
    if (index < COMPRESSIONS.length) return COMPRESSIONS[index];
    throw new MalformedDiffException(
        "compression %d, expected 0 to %d".formatted(index, COMPRESSIONS.length - 1));
  }

  @Override
  public String toString() {
    return "the record of %d sectors at sector %d".formatted(sectors, offsetSectors);
  }
}
