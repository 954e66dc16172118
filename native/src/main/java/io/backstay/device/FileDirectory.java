package io.backstay.device;

import io.backstay.device.DirectIoDevice.OpenMode;
import io.backstay.platform.AppendFile;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.Directory;
import io.backstay.platform.InodeCounts;
import io.backstay.platform.NoSpaceException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.NotDirectoryException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.BasicFileAttributes;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * A file system directory. New files and directories are owner-only (modes 0600 and 0700), because
 * images are as confidential as their volumes.
 */
public final class FileDirectory implements Directory {
  private final Path path;
  private final RootIdentity root;
  private final boolean isShared;

  private FileDirectory(Path path, RootIdentity root) {
    this(path, root, false);
  }

  private FileDirectory(Path path, RootIdentity root, boolean isShared) {
    this.path = path;
    this.root = root;
    this.isShared = isShared;
  }

  /**
   * The top-level directory. If it is replaced, for example by an older copy, all writes must stop;
   * otherwise old and new files would be mixed.
   *
   * @param key device and inode
   */
  private record RootIdentity(Path path, Object key) {
    static RootIdentity of(Path path) throws IOException {
      return new RootIdentity(path, key(path));
    }

    private static Object key(Path path) throws IOException {
      return Files.readAttributes(path, BasicFileAttributes.class).fileKey();
    }

    void requireNotReplaced() throws IOException {
      if (!key(path).equals(key))
        throw new IOException(path + " was replaced by another directory while it was in use");
    }
  }

  /** Opens a directory, durably creating it and its parents if they are missing. */
  public static FileDirectory openOrCreate(Path path) throws IOException {
    Path absolute = path.toAbsolutePath();
    if (!Files.isDirectory(absolute)) {
      Path parent = absolute.getParent();
      if (parent == null) throw new NotDirectoryException(absolute.toString());
      openOrCreate(parent);
      make(absolute);
      LinuxFile.syncDirectory(parent.toString());
    }
    return new FileDirectory(absolute, RootIdentity.of(absolute));
  }

  /**
   * Like {@link #openOrCreate}, for a directory in which several processes may replace the same
   * file at once. In {@link #writeAtomically}, the last writer wins.
   */
  public static FileDirectory openShared(Path path) throws IOException {
    FileDirectory directory = openOrCreate(path);
    return new FileDirectory(directory.path, directory.root, true);
  }

  /** Opens a directory without creating anything. Empty if it is missing, or is a link. */
  static Optional<Directory> openIfExists(Path path) throws IOException {
    try {
      BasicFileAttributes found =
          Files.readAttributes(path, BasicFileAttributes.class, LinkOption.NOFOLLOW_LINKS);
      if (!found.isDirectory()) return Optional.empty();
      return Optional.of(new FileDirectory(path, new RootIdentity(path, found.fileKey())));
    } catch (NoSuchFileException e) {
      return Optional.empty();
    }
  }

  /**
   * Checks that the path still leads to the same directory.
   *
   * @throws IOException if it was replaced, moved or deleted
   */
  public void requireNotReplaced() throws IOException {
    root.requireNotReplaced();
  }

  @Override
  public String description() {
    return path.toString();
  }

  @Override
  public Directory child(String name) throws IOException {
    root.requireNotReplaced();
    Path child = pathOf(name);
    make(child);
    return new FileDirectory(child, root, isShared);
  }

  @Override
  public List<String> list() throws IOException {
    List<String> names = new ArrayList<>();
    scan(names::add);
    names.sort(null);
    return List.copyOf(names);
  }

  @Override
  public void scan(Visitor visitor) throws IOException {
    scanAll(
        path,
        name -> {
          if (!name.startsWith(".")) visitor.visit(name);
        });
  }

  @Override
  public boolean exists(String name) {
    return Files.exists(pathOf(name), LinkOption.NOFOLLOW_LINKS);
  }

  @Override
  public long sizeBytes(String name) throws IOException {
    return Files.size(pathOf(name));
  }

  @Override
  public byte[] read(String name) throws IOException {
    try (LinuxFile file = openFile(name, Syscalls.O_RDONLY)) {
      long sizeBytes = file.sizeBytes();
      if (sizeBytes > READ_BYTES_MAX) {
        throw new IOException(
            "cannot read %s into memory: its size is %d bytes and the limit is %d"
                .formatted(file.path(), sizeBytes, READ_BYTES_MAX));
      }
      ByteBuffer content = ByteBuffer.allocate((int) sizeBytes);
      while (content.hasRemaining()) {
        if (file.read(content.position(), content) == 0)
          throw new IOException(file.path() + " was truncated while it was being read");
      }
      return content.array();
    }
  }

  @Override
  public void writeAtomically(String name, byte[] content) throws IOException {
    if (!isShared) {
      Directory.super.writeAtomically(name, content);
      return;
    }
    root.requireNotReplaced();
    try {
      AtomicFiles.replace(pathOf(name), content);
    } catch (IOException e) {
      throw translateNoSpace(e);
    }
  }

  @Override
  public AppendFile openForAppend(String name) throws IOException {
    root.requireNotReplaced();
    LinuxFile file = openFile(name, Syscalls.O_RDWR | Syscalls.O_CREAT);
    try {
      return new LinuxAppendFile(file);
    } catch (IOException e) {
      file.close();
      throw e;
    }
  }

  @Override
  public BlockDevice createDevice(String name, long sizeBytes) throws IOException {
    root.requireNotReplaced();
    Path at = pathOf(name);
    if (Files.isDirectory(at, LinkOption.NOFOLLOW_LINKS))
      throw new FileAlreadyExistsException(at.toString(), null, "it is a directory");
    Files.deleteIfExists(at);
    LinuxFile file = openFile(name, Syscalls.O_RDWR | Syscalls.O_CREAT | Syscalls.O_EXCL);
    try {
      // An empty file needs no flush: its length cannot change in a crash.
      if (sizeBytes > 0) {
        file.resize(sizeBytes);
        file.flush();
      }
    } catch (IOException e) {
      file.close();
      throw e;
    }
    return DirectIoDevice.wrap(file, VolumeBackingKind.FILE, OpenMode.WRITABLE);
  }

  @Override
  public BlockDevice openDevice(String name) throws IOException {
    return DirectIoDevice.wrap(
        openFile(name, Syscalls.O_RDWR), VolumeBackingKind.FILE, OpenMode.WRITABLE);
  }

  @Override
  public void rename(String from, String to) throws IOException {
    root.requireNotReplaced();
    Path target = pathOf(to);
    if (Files.isDirectory(target, LinkOption.NOFOLLOW_LINKS))
      throw new FileAlreadyExistsException(target.toString(), null, "it is a directory");
    try {
      Files.move(pathOf(from), target, StandardCopyOption.ATOMIC_MOVE);
    } catch (FileSystemException e) {
      throw translateNoSpace(e);
    }
  }

  @Override
  public void link(String name, Directory source, String sourceName) throws IOException {
    if (!(source.unwrap() instanceof FileDirectory from))
      throw new IOException(
          "cannot link %s: %s is on another disk".formatted(pathOf(name), source.description()));
    root.requireNotReplaced();
    from.requireNotReplaced();
    try {
      Files.createLink(pathOf(name), from.pathOf(sourceName));
    } catch (FileSystemException e) {
      throw translateNoSpace(e);
    }
  }

  @Override
  public int linkCount(String name) throws IOException {
    return (int) Files.getAttribute(pathOf(name), "unix:nlink", LinkOption.NOFOLLOW_LINKS);
  }

  @Override
  public void delete(String name) throws IOException {
    root.requireNotReplaced();
    try {
      delete(pathOf(name));
    } catch (FileSystemException e) {
      throw translateNoSpace(e);
    }
  }

  @Override
  public void sync() throws IOException {
    LinuxFile.syncDirectory(path.toString());
  }

  @Override
  public long usableBytes() throws IOException {
    // This is faster than FileStore, which reads the table of all mounts.
    if (!Files.isDirectory(path)) throw new NoSuchFileException(path.toString());
    return path.toFile().getUsableSpace();
  }

  @Override
  public long totalBytes() throws IOException {
    if (!Files.isDirectory(path)) throw new NoSuchFileException(path.toString());
    return path.toFile().getTotalSpace();
  }

  @Override
  public Optional<InodeCounts> inodes() throws IOException {
    long[] freeAndTotal = new long[2];
    long result = Syscalls.readInodeCounts(path.toString(), freeAndTotal);
    if (result < 0)
      throw new IOException(
          "cannot count the inodes of %s: %s".formatted(path, Syscalls.errorText((int) -result)));
    return Optional.of(new InodeCounts(freeAndTotal[0], freeAndTotal[1]))
        .filter(inodes -> inodes.total() > 0);
  }

  @Override
  public String toString() {
    return path.toString();
  }

  private Path pathOf(String name) {
    return path.resolve(Directory.requireValidName(name));
  }

  /** Never follows a link, because root also writes to other users' directories. */
  private LinuxFile openFile(String name, int flags) throws IOException {
    LinuxFile file = LinuxFile.open(pathOf(name).toString(), flags | Syscalls.O_NOFOLLOW);
    try {
      VolumeBackingKind.of(file);
      return file;
    } catch (IOException e) {
      file.close();
      throw e;
    }
  }

  private static void make(Path directory) throws IOException {
    try {
      Files.createDirectory(
          directory,
          PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
    } catch (FileAlreadyExistsException e) {
      if (!Files.isDirectory(directory)) throw new NotDirectoryException(directory.toString());
    } catch (FileSystemException e) {
      throw translateNoSpace(e);
    }
  }

  private static IOException translateNoSpace(IOException e) {
    return LinuxFile.isNoSpaceError(e) ? new NoSpaceException(e.getMessage(), e) : e;
  }

  private static void delete(Path at) throws IOException {
    if (Files.isDirectory(at, LinkOption.NOFOLLOW_LINKS)) {
      scanAll(at, name -> delete(at.resolve(name)));
    }
    Files.deleteIfExists(at);
  }

  /** Includes hidden files. */
  private static void scanAll(Path directory, Visitor visitor) throws IOException {
    try (DirectoryStream<Path> stream = Files.newDirectoryStream(directory)) {
      for (Path entry : stream) visitor.visit(entry.getFileName().toString());
    } catch (DirectoryIteratorException e) {
      throw e.getCause();
    }
  }
}
