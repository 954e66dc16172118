package io.backstay.wire;

import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.zip.CRC32C;

/**
 * Bulk data of a frame with one CRC32C per {@link #CHECKSUM_BLOCK}. The checksums are computed
 * once, when the data is read from the volume. They travel with the data, are verified before the
 * receiver uses it, and are stored with the archive's image. The same checksum therefore protects
 * the data from the source's memory to the archive's disk.
 *
 * <p>A payload must be closed exactly once, by its last user.
 */
public final class Payload implements AutoCloseable {
  /** Size of the blocks for checksums and for the detection of zeroes. */
  public static final int CHECKSUM_BLOCK = 64 * 1024;

  /** The maximum number of bytes in one frame. */
  public static final int BYTES_MAX = 4 * 1024 * 1024;

  private static final Payload NONE = new Payload(ByteBuffer.allocate(0), new int[0], () -> {});

  private final ByteBuffer bytes;
  private final int[] checksums;
  private final Runnable release;
  private boolean closed;

  private Payload(ByteBuffer bytes, int[] checksums, Runnable release) {
    this.bytes = bytes;
    this.checksums = checksums;
    this.release = release;
  }

  public static Payload none() {
    return NONE;
  }

  /** Creates a payload from the buffer's remaining bytes, and computes the checksums. */
  public static Payload of(ByteBuffer bytes, Runnable release) {
    return new Payload(bytes.slice(), checksumsOf(bytes), release);
  }

  /** Wraps received data and the sender's checksums. Does not verify the checksums. */
  public static Payload wrap(ByteBuffer bytes, int[] checksums, Runnable release) {
    if (checksums.length != blockCount(bytes.remaining())) {
      throw new IllegalArgumentException(
          "%d checksums do not match a payload of %d bytes"
              .formatted(checksums.length, bytes.remaining()));
    }
    return new Payload(bytes.slice(), checksums.clone(), release);
  }

  /** Number of checksums for this number of bytes. */
  public static int blockCount(int bytes) {
    return (bytes + CHECKSUM_BLOCK - 1) / CHECKSUM_BLOCK;
  }

  /** One CRC32C per block of the buffer's remaining bytes; the last block may be short. */
  public static int[] checksumsOf(ByteBuffer bytes) {
    int[] checksums = new int[blockCount(bytes.remaining())];
    CRC32C crc = new CRC32C();
    for (int i = 0; i < checksums.length; i++) {
      int from = i * CHECKSUM_BLOCK;
      crc.reset();
      crc.update(
          bytes.slice(bytes.position() + from, Math.min(CHECKSUM_BLOCK, bytes.remaining() - from)));
      checksums[i] = (int) crc.getValue();
    }
    return checksums;
  }

  /** A view of all the bytes, with an independent position. */
  public ByteBuffer bytes() {
    return bytes.duplicate();
  }

  public int sizeBytes() {
    return bytes.remaining();
  }

  public int[] checksums() {
    return checksums.clone();
  }

  /** Index of the first block that does not match its checksum, or -1. */
  public int firstDamagedBlock() {
    return Arrays.mismatch(checksums, checksumsOf(bytes));
  }

  @Override
  public void close() {
    if (this == NONE) return;
    if (closed) throw new IllegalStateException("a payload was closed twice");
    closed = true;
    release.run();
  }
}
