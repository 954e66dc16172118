package io.backstay.dqlite;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;

/**
 * One entry of a log. Its data stay in the file.
 *
 * @param index position in the log, from 1
 * @param term in which a leader made it
 * @param type as stored: 1 a command, 2 a barrier, 3 the members of the cluster
 * @param crc of the data
 * @param offsetBytes where in the file the data begin
 */
record RaftEntry(
    long index, long term, int type, int crc, Path file, long offsetBytes, int lengthBytes) {
  static final int COMMAND = 1;
  static final int BARRIER = 2;
  static final int MEMBERS = 3;

  /** Of all entries of this index, a term has only one. */
  boolean isSameAs(RaftEntry other) {
    return term == other.term && type == other.type && crc == other.crc;
  }

  RaftEntry movedTo(long otherIndex) {
    return new RaftEntry(otherIndex, term, type, crc, file, offsetBytes, lengthBytes);
  }

  byte[] data() throws IOException {
    try (FileChannel in = FileChannel.open(file, StandardOpenOption.READ)) {
      return data(in);
    }
  }

  /**
   * Reads from its file.
   *
   * @throws DamagedFileException if it has changed since
   */
  byte[] data(FileChannel in) throws IOException {
    byte[] bytes = new byte[lengthBytes];
    ByteBuffer data = ByteBuffer.wrap(bytes);
    long at = offsetBytes;
    while (data.hasRemaining()) {
      int read = in.read(data, at);
      if (read < 0) break;
      at += read;
    }
    if (data.hasRemaining() || Crc.of(data.flip()) != crc)
      throw new DamagedFileException(file + " changed while it was read");
    return bytes;
  }
}
