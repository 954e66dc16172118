package io.backstay.dqlite;

import java.io.BufferedInputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.OptionalLong;

/**
 * The database as it was after one entry of the log. The file without an ending has the data, in
 * most clusters as an LZ4 frame. The one with the ending {@code .meta} has the members:
 *
 * <pre>
 * u64 1, the format | u64 CRC of all that follows
 * u64 index of the entry with the members | u64 length | {@link Configuration}
 * </pre>
 *
 * @param file with the data
 * @param term of the last entry that it contains
 * @param index of that entry
 * @param timestamp time since the start of the machine, so it can only be compared within one boot
 * @param configurationIndex of the entry that set the members
 * @param unchecked a checksum of the pages that no checksum in the file covers; empty if the file
 *     is compressed, which covers everything
 */
record RaftSnapshot(
    Path file,
    long term,
    long index,
    long timestamp,
    long configurationIndex,
    Configuration configuration,
    OptionalLong unchecked) {
  static final String META = ".meta";
  private static final long FORMAT = 1;
  private static final int CHECKED_FROM = 16;

  /** Reads both files of a snapshot completely. The numbers are in their names. */
  static RaftSnapshot read(Path file, long term, long index, long timestamp) throws IOException {
    if (!Files.exists(file)) throw new DamagedFileException("the file with its data is missing");
    if (!Files.exists(meta(file)))
      throw new DamagedFileException("the file with its members is missing");
    ByteBuffer in = ByteBuffer.wrap(Files.readAllBytes(meta(file))).order(ByteOrder.LITTLE_ENDIAN);
    try {
      if (in.getLong() != FORMAT) throw new DamagedFileException("its members are unreadable");
      int crc = (int) in.getLong();
      long configurationIndex = in.getLong();
      long length = in.getLong();
      if (length < 1 || length > in.remaining())
        throw new DamagedFileException("its members are incomplete");
      in.limit(in.position() + (int) length);
      byte[] configuration = new byte[(int) length];
      in.get(configuration).position(CHECKED_FROM);
      if (Crc.of(in) != crc) throw new DamagedFileException("the checksum of its members is wrong");
      return new RaftSnapshot(
          file,
          term,
          index,
          timestamp,
          configurationIndex,
          Configuration.read(configuration),
          checkData(file));
    } catch (BufferUnderflowException e) {
      throw new DamagedFileException("its members are incomplete");
    }
  }

  static Path meta(Path file) {
    return file.resolveSibling(file.getFileName() + META);
  }

  private static OptionalLong checkData(Path file) throws IOException {
    if (Files.size(file) < Integer.BYTES) throw new DamagedFileException("it is empty");
    try (DataInputStream in = open(file)) {
      in.mark(Integer.BYTES);
      boolean isCompressed = Integer.reverseBytes(in.readInt()) == Lz4Frame.MAGIC;
      in.reset();
      if (!isCompressed) return OptionalLong.of(SnapshotContent.check(in));
      Lz4Frame.check(in);
      return OptionalLong.empty();
    }
  }

  private static DataInputStream open(Path file) throws IOException {
    return new DataInputStream(new BufferedInputStream(Files.newInputStream(file), 1 << 16));
  }
}
