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
 * The database as it was after one entry of the log. The file without an extension contains the
 * data, usually as an LZ4 frame. The {@code .meta} file lists the members:
 *
 * <pre>
 * u64 1, the format | u64 CRC of all that follows
 * u64 index of the entry with the members | u64 length | {@link ClusterConfiguration}
 * </pre>
 *
 * @param file the data file
 * @param term term of the snapshot's last entry
 * @param index index of that entry
 * @param timestamp time since the host booted, so it can only be compared within one boot
 * @param configurationIndex index of the entry that set the members
 * @param unchecked our own checksum of the pages that the file's checksums do not cover; empty for
 *     a compressed file, whose checksum covers everything
 */
record RaftSnapshot(
    Path file,
    long term,
    long index,
    long timestamp,
    long configurationIndex,
    ClusterConfiguration configuration,
    OptionalLong unchecked) {
  static final String META = ".meta";
  private static final long FORMAT = 1;
  private static final int CHECKED_FROM = 16;

  /** Reads both files of a snapshot in full. The numeric arguments come from the file names. */
  static RaftSnapshot read(Path file, long term, long index, long timestamp) throws IOException {
    if (!Files.exists(file)) throw new DamagedFileException("its data file is missing");
    if (!Files.exists(metaFile(file)))
      throw new DamagedFileException("its member list file is missing");
    ByteBuffer in =
        ByteBuffer.wrap(Files.readAllBytes(metaFile(file))).order(ByteOrder.LITTLE_ENDIAN);
    try {
      if (in.getLong() != FORMAT) throw new DamagedFileException("its member list is unreadable");
      int crc = (int) in.getLong();
      long configurationIndex = in.getLong();
      long length = in.getLong();
      if (length < 1 || length > in.remaining())
        throw new DamagedFileException("its member list is incomplete");
      in.limit(in.position() + (int) length);
      byte[] configuration = new byte[(int) length];
      in.get(configuration).position(CHECKED_FROM);
      if (DqliteCrc.of(in) != crc)
        throw new DamagedFileException("the checksum of its member list is wrong");
      return new RaftSnapshot(
          file,
          term,
          index,
          timestamp,
          configurationIndex,
          ClusterConfiguration.read(configuration),
          checkData(file));
    } catch (BufferUnderflowException e) {
      throw new DamagedFileException("its member list is incomplete");
    }
  }

  static Path metaFile(Path file) {
    return file.resolveSibling(file.getFileName() + META);
  }

  private static OptionalLong checkData(Path file) throws IOException {
    if (Files.size(file) < Integer.BYTES) throw new DamagedFileException("it is empty");
    try (DataInputStream in = open(file)) {
      in.mark(Integer.BYTES);
      boolean isCompressed = Integer.reverseBytes(in.readInt()) == Lz4FrameVerifier.MAGIC;
      in.reset();
      if (!isCompressed) return OptionalLong.of(RaftSnapshotVerifier.verify(in));
      Lz4FrameVerifier.verify(in);
      return OptionalLong.empty();
    }
  }

  private static DataInputStream open(Path file) throws IOException {
    return new DataInputStream(new BufferedInputStream(Files.newInputStream(file), 1 << 16));
  }
}
