package io.backstay.archive.images;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Optional;
import java.util.zip.CRC32C;

/** The envelope of tables and maps: a magic number, little-endian fields, and a CRC32C. */
final class ChecksummedBytes {
  static final int OVERHEAD_BYTES = Long.BYTES + Integer.BYTES;

  private ChecksummedBytes() {}

  /** Returns a buffer that is positioned at the first field. */
  static ByteBuffer allocate(long magic, int sizeBytes) {
    return ByteBuffer.allocate(sizeBytes).order(ByteOrder.LITTLE_ENDIAN).putLong(magic);
  }

  static byte[] seal(ByteBuffer bytes) {
    byte[] sealed = new byte[bytes.limit()];
    bytes.putInt(bytes.limit() - Integer.BYTES, checksum(bytes)).get(0, sealed);
    return sealed;
  }

  /** Returns the fields, or empty if the magic number or the checksum is wrong. */
  static Optional<ByteBuffer> verify(long magic, ByteBuffer stored) {
    ByteBuffer bytes = stored.slice().order(ByteOrder.LITTLE_ENDIAN);
    int end = bytes.limit() - Integer.BYTES;
    boolean isIntact =
        end >= Long.BYTES && bytes.getLong() == magic && bytes.getInt(end) == checksum(bytes);
    return isIntact ? Optional.of(bytes.limit(end)) : Optional.empty();
  }

  private static int checksum(ByteBuffer bytes) {
    CRC32C crc = new CRC32C();
    crc.update(bytes.slice(0, bytes.limit() - Integer.BYTES));
    return (int) crc.getValue();
  }
}
