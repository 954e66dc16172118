package io.backstay.dqlite;

import java.io.DataInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.zip.CRC32C;

/**
 * Checks an uncompressed snapshot, the only kind that cowsql writes. The file has no checksum of
 * its own, but it records the lengths of its parts, and SQLite's write-ahead log has checksums
 * (https://sqlite.org/fileformat.html). The pages of the database file itself have none.
 *
 * <pre>
 * u64 1, the format | u64 number of databases
 *     for each one: name, ends with a zero, padded to 8 bytes
 *     u64 length of the database file | u64 length of its write-ahead log | both files
 * </pre>
 */
final class RaftSnapshotVerifier {
  private static final long FORMAT = 1;
  private static final byte[] SQLITE = "SQLite format 3\0".getBytes(StandardCharsets.US_ASCII);
  private static final int PAGE_BYTES_MIN = 512;
  private static final int PAGE_BYTES_MAX = 65_536;

  /** The lowest bit is set if the checksums read the data as big-endian words. */
  private static final int WAL_MAGIC = 0x377f0682;

  private static final int WAL_HEAD_BYTES = 32;
  private static final int FRAME_HEAD_BYTES = 24;

  private final DataInputStream in;
  private final CRC32C pages = new CRC32C();

  private RaftSnapshotVerifier(DataInputStream in) {
    this.in = in;
  }

  /**
   * @return a checksum of the database files, for comparing the snapshots of several nodes
   * @throws DamagedFileException if the content is not that of a snapshot
   */
  static long verify(DataInputStream in) throws IOException {
    try {
      return new RaftSnapshotVerifier(in).run();
    } catch (EOFException e) {
      throw new DamagedFileException("it is truncated");
    }
  }

  private long run() throws IOException {
    if (readLong() != FORMAT) throw new DamagedFileException("it is not a database snapshot");
    for (long left = readLong(); left != 0; left--) {
      while (readLong() >>> 56
          != 0) {} // The name ends with the first 8-byte word whose last byte is zero.
      long fileBytes = readLong();
      long walBytes = readLong();
      if (fileBytes < 0 || walBytes < 0) throw new DamagedFileException("a length is negative");
      if (fileBytes > 0) verifyDatabase(fileBytes);
      if (walBytes > 0) verifyWal(walBytes);
    }
    if (in.read() >= 0) throw new DamagedFileException("it has trailing data");
    return pages.getValue();
  }

  private long readLong() throws IOException {
    return Long.reverseBytes(in.readLong());
  }

  private ByteBuffer readBytes(long count) throws IOException {
    byte[] bytes = new byte[(int) count];
    in.readFully(bytes);
    return ByteBuffer.wrap(bytes);
  }

  private void verifyDatabase(long sizeBytes) throws IOException {
    for (long done = 0; done < sizeBytes; done += PAGE_BYTES_MAX) {
      byte[] part = readBytes(Math.min(PAGE_BYTES_MAX, sizeBytes - done)).array();
      if (done == 0 && !Arrays.equals(Arrays.copyOf(part, SQLITE.length), SQLITE))
        throw new DamagedFileException("it contains a database without an SQLite header");
      pages.update(part);
    }
  }

  private void verifyWal(long sizeBytes) throws IOException {
    ByteBuffer head = readBytes(WAL_HEAD_BYTES);
    int pageBytes = head.getInt(8);
    if ((head.getInt(0) & ~1) != WAL_MAGIC
        || pageBytes < PAGE_BYTES_MIN
        || pageBytes > PAGE_BYTES_MAX
        || (sizeBytes - WAL_HEAD_BYTES) % (FRAME_HEAD_BYTES + pageBytes) != 0)
      throw new DamagedFileException("it contains a write-ahead log with a damaged header");
    ByteOrder order = (head.getInt(0) & 1) == 0 ? ByteOrder.LITTLE_ENDIAN : ByteOrder.BIG_ENDIAN;
    long sum = sum(0, head.slice(0, 24).order(order));
    boolean isRight = sum == head.getLong(24);
    for (long done = WAL_HEAD_BYTES;
        isRight && done < sizeBytes;
        done += FRAME_HEAD_BYTES + pageBytes) {
      ByteBuffer frame = readBytes(FRAME_HEAD_BYTES);
      sum = sum(sum(sum, frame.slice(0, 8).order(order)), readBytes(pageBytes).order(order));
      isRight = sum == frame.getLong(16);
    }
    if (!isRight)
      throw new DamagedFileException("it contains a write-ahead log with a bad checksum");
  }

  /** Continues SQLite's pair of running checksums, packed into the two halves of a long. */
  private static long sum(long earlier, ByteBuffer words) {
    int first = (int) (earlier >>> 32);
    int second = (int) earlier;
    while (words.remaining() >= Long.BYTES) {
      first += words.getInt() + second;
      second += words.getInt() + first;
    }
    return (long) first << 32 | Integer.toUnsignedLong(second);
  }
}
