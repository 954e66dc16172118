package io.backstay.space;

import io.backstay.platform.AppendFile;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.Directory;
import io.backstay.platform.InodeCounts;
import io.backstay.platform.NoSpaceException;
import io.backstay.wire.DiskSpaceInfo;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Optional;
import java.util.function.BooleanSupplier;

/**
 * A server's directory, with a {@link SpaceReserve} and an {@link InodeReserve} for all files below
 * it.
 *
 * <p>Metadata (names and small files) may use the whole reserve. Half of the reserve is available
 * to readers' indexes and to work that ultimately frees space (apply, merge, deleting a point): see
 * {@link #withReserveAccess}. All other writes of images and diffs must stay out of the reserve;
 * their writers call {@link #requireSpace} first and stop before they reach the reserve.
 */
public final class ReserveBackedDirectory implements Directory {
  /** Append-only files up to this size count as metadata, larger ones as indexes. */
  private static final long SMALL_FILE_BYTES_MAX = 4L << 20;

  private final Directory directory;
  private final SpaceReserve reserve;
  private final InodeReserve inodeReserve;
  private final WritePurpose purpose;

  enum WritePurpose {
    BULK,
    RECLAIM
  }

  private ReserveBackedDirectory(
      Directory directory, SpaceReserve reserve, InodeReserve inodeReserve, WritePurpose purpose) {
    this.directory = directory;
    this.reserve = reserve;
    this.inodeReserve = inodeReserve;
    this.purpose = purpose;
  }

  /** Wraps the directory and gives it its own reserve. */
  public static ReserveBackedDirectory wrap(Directory directory, long bytesMax) throws IOException {
    return new ReserveBackedDirectory(
        directory,
        SpaceReserve.open(directory, bytesMax),
        InodeReserve.open(directory),
        WritePurpose.BULK);
  }

  @Override
  public Directory withReserveAccess() {
    return new ReserveBackedDirectory(directory, reserve, inodeReserve, WritePurpose.RECLAIM);
  }

  @Override
  public String description() {
    return directory.description();
  }

  @Override
  public Directory child(String name) throws IOException {
    return new ReserveBackedDirectory(
        create(() -> directory.child(name)), reserve, inodeReserve, purpose);
  }

  private <T> T create(SpaceReserve.RetryableWrite<T> creation) throws IOException {
    return reserve.write(() -> inodeReserve.createWithReserve(creation));
  }

  private void refill() {
    reserve.refill();
    inodeReserve.refill();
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
  public boolean exists(String name) throws IOException {
    return directory.exists(name);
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
  public AppendFile openForAppend(String name) throws IOException {
    return new ReserveBackedFile(create(() -> directory.openForAppend(name)));
  }

  @Override
  public BlockDevice createDevice(String name, long sizeBytes) throws IOException {
    return new ReserveBackedDevice(
        create(() -> directory.createDevice(name, sizeBytes)), reserve, purpose);
  }

  @Override
  public BlockDevice openDevice(String name) throws IOException {
    return new ReserveBackedDevice(directory.openDevice(name), reserve, purpose);
  }

  @Override
  public void rename(String from, String to) throws IOException {
    reserve.write(() -> {
      directory.rename(from, to);
      return directory;
    });
    refill();
  }

  @Override
  public void link(String name, Directory source, String sourceName) throws IOException {
    reserve.write(() -> {
      directory.link(name, source, sourceName);
      return directory;
    });
  }

  @Override
  public int linkCount(String name) throws IOException {
    return directory.linkCount(name);
  }

  @Override
  public Directory unwrap() throws IOException {
    return directory.unwrap();
  }

  @Override
  public void delete(String name) throws IOException {
    reserve.write(() -> {
      directory.delete(name);
      return directory;
    });
    refill();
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
  public long usableMetadataBytes() throws IOException {
    long usable = directory.usableBytes();
    return usable + Math.min(reserve.reservedBytes(), Long.MAX_VALUE - usable);
  }

  @Override
  public long totalBytes() throws IOException {
    return directory.totalBytes();
  }

  @Override
  public Optional<InodeCounts> inodes() throws IOException {
    return directory.inodes();
  }

  @Override
  public void requireSpace(long bytes) throws IOException {
    refill();
    for (Optional<String> shortage; (shortage = shortage(bytes)).isPresent(); )
      if (!reserve.deleteUnneeded()) throw new NoSpaceException(shortage.get());
  }

  private Optional<String> shortage(long bytes) throws IOException {
    long kept = DiskSpaceInfo.headroomBytes(directory.totalBytes());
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
  public void onDiskFull(BooleanSupplier delete) {
    reserve.setReclaimer(delete);
  }

  @Override
  public String toString() {
    return directory.toString();
  }

  /** A file that grows. If a write does not fit, the partially written data is removed. */
  private final class ReserveBackedFile implements AppendFile {
    private final AppendFile file;

    ReserveBackedFile(AppendFile file) {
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
      SpaceReserve.RetryableWrite<AppendFile> write =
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
      else reserve.writeUsingHalfReserve(write);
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
