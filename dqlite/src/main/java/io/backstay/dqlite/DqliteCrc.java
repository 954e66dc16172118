package io.backstay.dqlite;

import java.nio.ByteBuffer;

/**
 * The CRC-32 of dqlite's files: polynomial 0x04C11DB7, not reflected, starts at 0, not inverted. It
 * therefore differs from {@link java.util.zip.CRC32}.
 */
final class DqliteCrc {
  private static final int POLYNOMIAL = 0x04C11DB7;
  private static final int[] TABLE = table();

  private DqliteCrc() {}

  /** The checksum of the bytes from the buffer's position to its limit. The buffer is unchanged. */
  static int of(ByteBuffer bytes) {
    return of(bytes, 0);
  }

  static int of(ByteBuffer bytes, int earlier) {
    int crc = earlier;
    for (int at = bytes.position(); at < bytes.limit(); at++) {
      crc = (crc << 8) ^ TABLE[((crc >>> 24) ^ bytes.get(at)) & 0xFF];
    }
    return crc;
  }

  private static int[] table() {
    int[] table = new int[256];
    for (int i = 0; i < table.length; i++) {
      int crc = i << 24;
      for (int bit = 0; bit < 8; bit++) crc = crc < 0 ? (crc << 1) ^ POLYNOMIAL : crc << 1;
      table[i] = crc;
    }
    return table;
  }
}
