package io.backstay.dqlite;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;

/**
 * One entry of a log. Its data is not loaded into memory.
 *
 * @param index position in the log, from 1
 * @param term the term in which a leader created the entry
 * @param type as stored: 1 for a command, 2 for a barrier, 3 for the cluster membership
 * @param crc checksum of the data
 * @param offsetBytes offset of the data in the file
 */
record DqliteLogEntry(
    long index, long term, int type, int crc, Path file, long offsetBytes, int lengthBytes) {
  static final int COMMAND = 1;
  static final int BARRIER = 2;
  static final int MEMBERS = 3;

  /** A term has only one entry at each index. */
  boolean isSameAs(DqliteLogEntry other) {
    return term == other.term && type == other.type && crc == other.crc;
  }

  DqliteLogEntry withIndex(long otherIndex) {
    return new DqliteLogEntry(otherIndex, term, type, crc, file, offsetBytes, lengthBytes);
  }

  byte[] readData() throws IOException {
    try (FileChannel in = FileChannel.open(file, StandardOpenOption.READ)) {
      return readData(in);
    }
  }

  /**
   * Reads the entry's data from its file.
   *
   * @throws DamagedFileException if the data has changed since it was first read
   */
  byte[] readData(FileChannel in) throws IOException {
    byte[] bytes = new byte[lengthBytes];
    ByteBuffer data = ByteBuffer.wrap(bytes);
    long at = offsetBytes;
    while (data.hasRemaining()) {
      int read = in.read(data, at);
      if (read < 0) break;
      at += read;
    }
    if (data.hasRemaining() || DqliteCrc.of(data.flip()) != crc)
      throw new DamagedFileException(file + " changed while it was being read");
    return bytes;
  }
}
