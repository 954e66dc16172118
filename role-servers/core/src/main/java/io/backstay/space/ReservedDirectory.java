package io.backstay.space;

import io.backstay.seam.AppendFile;
import io.backstay.seam.BlockDevice;
import io.backstay.seam.Directory;
import io.backstay.seam.Inodes;
import io.backstay.seam.NoSpaceException;
import io.backstay.wire.DiskFacts;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Optional;
import java.util.function.BooleanSupplier;

/**
 * A server's directory, with a {@link SpaceReserve} and an {@link InodeReserve} for all files below
 * it (rule X11).
 *
 * <p>Metadata (names and small files) may use the whole reserve. Half of the reserve is available
 * to readers' indexes and to work that ultimately frees space (apply, merge, deleting a point): see
 * {@link #relief}. All other writes of images and diffs must stay out of the reserve; their writers
 * call {@link #requireRoom} first and stop before they reach the reserve.
 */
public final class ReservedDirectory implements Directory {
  /** Append-only files up to this size count as metadata, larger ones as indexes. */
  private static final long SMALL_FILE_BYTES_MAX = 4L << 20;

  private final Directory directory;
  private final SpaceReserve reserve;
  private final InodeReserve inodeReserve;
  private final Purpose purpose;

  enum Purpose {
    BULK,
    RELIEF
  }

  private ReservedDirectory(
      Directory directory, SpaceReserve reserve, InodeReserve inodeReserve, Purpose purpose) {
    this.directory = directory;
    this.reserve = reserve;
    this.inodeReserve = inodeReserve;
    this.purpose = purpose;
  }

  /** Wraps the directory and gives it its own reserve. */
  public static ReservedDirectory over(Directory directory, long bytesMax) throws IOException {
    return new ReservedDirectory(
        directory,
        SpaceReserve.open(directory, bytesMax),
        InodeReserve.open(directory),
        Purpose.BULK);
  }

  @Override
  public Directory relief() {
    return new ReservedDirectory(directory, reserve, inodeReserve, Purpose.RELIEF);
  }

  @Override
  public String description() {
    return directory.description();
  }

  @Override
  public Directory child(String name) throws IOException {
    return new ReservedDirectory(
        create(() -> directory.child(name)), reserve, inodeReserve, purpose);
  }

  private <T> T create(SpaceReserve.Write<T> creation) throws IOException {
    return reserve.write(() -> inodeReserve.create(creation));
  }

  private void takeBack() {
    reserve.takeBack();
    inodeReserve.takeBack();
  }

  @Override
  public List<String> list() throws IOException {
    return directory.list();
  }

  @Override
  public void scan(Visitor visitor) throws IOException {
    directory.scan(visitor);
  }

  @Override
  public boolean has(String name) throws IOException {
    return directory.has(name);
  }

  @Override
  public long sizeBytes(String name) throws IOException {
    return directory.sizeBytes(name);
  }

  @Override
  public byte[] read(String name) throws IOException {
    return directory.read(name);
  }

  @Override
  public AppendFile append(String name) throws IOException {
    return new Appended(create(() -> directory.append(name)));
  }

  @Override
  public BlockDevice createDevice(String name, long sizeBytes) throws IOException {
    return new ReservedDevice(
        create(() -> directory.createDevice(name, sizeBytes)), reserve, purpose);
  }

  @Override
  public BlockDevice openDevice(String name) throws IOException {
    return new ReservedDevice(directory.openDevice(name), reserve, purpose);
  }

  @Override
  public void rename(String from, String to) throws IOException {
    reserve.write(() -> {
      directory.rename(from, to);
      return directory;
    });
    takeBack();
  }

  @Override
  public void delete(String name) throws IOException {
    reserve.write(() -> {
      directory.delete(name);
      return directory;
    });
    takeBack();
  }

  @Override
  public void sync() throws IOException {
    directory.sync();
  }

  @Override
  public long usableBytes() throws IOException {
    return directory.usableBytes();
  }

  @Override
  public long metadataBytes() throws IOException {
    long usable = directory.usableBytes();
    return usable + Math.min(reserve.heldBytes(), Long.MAX_VALUE - usable);
  }

  @Override
  public long totalBytes() throws IOException {
    return directory.totalBytes();
  }

  @Override
  public Optional<Inodes> inodes() throws IOException {
    return directory.inodes();
  }

  @Override
  public void requireRoom(long bytes) throws IOException {
    takeBack();
    for (Optional<String> shortage; (shortage = shortage(bytes)).isPresent(); )
      if (!reserve.deleteUnneeded()) throw new NoSpaceException(shortage.get());
  }

  private Optional<String> shortage(long bytes) throws IOException {
    long kept = DiskFacts.freeBytesMin(directory.totalBytes());
    long free = directory.usableBytes();
    if (free - bytes < kept)
      return Optional.of(
          "the disk that holds %s has %d MiB free, but %d MiB is reserved for metadata, deletions and restores"
              .formatted(description(), free >> 20, kept >> 20));
    return inodes()
        .filter(inodes -> inodes.usable() == 0)
        .map(inodes ->
            "the disk that holds %s has only %d free inodes, which are reserved for metadata, deletions and restores"
                .formatted(description(), inodes.free()));
  }

  @Override
  public void whenFull(BooleanSupplier delete) {
    reserve.whenFull(delete);
  }

  @Override
  public String toString() {
    return directory.toString();
  }

  /** A file that grows. If a write does not fit, the partially written data is removed. */
  private final class Appended implements AppendFile {
    private final AppendFile file;

    Appended(AppendFile file) {
      this.file = file;
    }

    @Override
    public long sizeBytes() throws IOException {
      return file.sizeBytes();
    }

    @Override
    public void append(ByteBuffer content) throws IOException {
      long before = file.sizeBytes();
      int position = content.position();
      SpaceReserve.Write<AppendFile> write =
          () -> {
            try {
              file.append(content);
              return file;
            } catch (NoSpaceException e) {
              file.truncate(before);
              content.position(position);
              throw e;
            }
          };
      if (before + content.remaining() <= SMALL_FILE_BYTES_MAX) reserve.write(write);
      else reserve.writeLarge(write);
    }

    @Override
    public void allocate(long bytes) throws IOException {
      file.allocate(bytes);
    }

    @Override
    public void sync() throws IOException {
      file.sync();
    }

    @Override
    public void truncate(long sizeBytes) throws IOException {
      file.truncate(sizeBytes);
    }

    @Override
    public void close() throws IOException {
      file.close();
    }

    @Override
    public String toString() {
      return file.toString();
    }
  }
}
