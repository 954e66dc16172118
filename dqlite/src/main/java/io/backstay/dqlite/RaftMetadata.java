package io.backstay.dqlite;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/**
 * The term and the vote of a node. {@code metadata1} has the odd versions, {@code metadata2} the
 * even ones; the higher version wins.
 *
 * <pre>
 * u64 1, the format | u64 version | u64 term | u64 id of the node that got the vote, 0 for none
 * </pre>
 */
record RaftMetadata(long version, long term, long vote) {
  static final int SIZE_BYTES = 32;
  private static final long FORMAT = 1;
  private static final long NO_VOTE = 0;

  static RaftMetadata atTerm(long term) {
    return new RaftMetadata(1, term, NO_VOTE);
  }

  static RaftMetadata read(byte[] file) throws DamagedFileException {
    if (file.length != SIZE_BYTES)
      throw new DamagedFileException(
          "it has %d bytes instead of %d".formatted(file.length, SIZE_BYTES));
    ByteBuffer in = ByteBuffer.wrap(file).order(ByteOrder.LITTLE_ENDIAN);
    long format = in.getLong();
    RaftMetadata read = new RaftMetadata(in.getLong(), in.getLong(), in.getLong());
    if (format != FORMAT || read.version < 1 || read.term < 0)
      throw new DamagedFileException("it is not a valid metadata file");
    return read;
  }

  byte[] encode() {
    return ByteBuffer.allocate(SIZE_BYTES)
        .order(ByteOrder.LITTLE_ENDIAN)
        .putLong(FORMAT)
        .putLong(version)
        .putLong(term)
        .putLong(vote)
        .array();
  }
}
