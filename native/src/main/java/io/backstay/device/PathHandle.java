package io.backstay.device;

import io.backstay.platform.Directory;
import io.backstay.platform.UnusablePathException;
import java.io.Closeable;
import java.io.IOException;
import java.io.InputStream;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.file.AccessDeniedException;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.BasicFileAttributes;
import java.nio.file.attribute.FileAttribute;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/**
 * The link-safe way to use a path that another user can modify. A handle is a descriptor for one
 * file or directory, so it keeps referring to that object even if its name is replaced.
 *
 * <p>In the path that a handle is opened with, only links that belong to this user or root are
 * followed. Below a directory's handle, no link is followed at all, because a file server or a
 * removable disk can claim any owner. Opening a handle never opens a named pipe or a device.
 *
 * <p>All methods throw {@link UnusablePathException} for a link or a file of the wrong type.
 */
public final class PathHandle implements Closeable {
  private static final FileAttribute<Set<PosixFilePermission>> PRIVATE_DIRECTORY =
      PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------"));
  private static final FileAttribute<Set<PosixFilePermission>> PRIVATE_FILE =
      PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------"));

  private static final String OWNER_PROBE = "owner";

  private final LinuxFile descriptor;

  private PathHandle(LinuxFile descriptor) {
    this.descriptor = descriptor;
  }

  /** Opens an existing directory. */
  public static PathHandle openDirectory(Path path) throws IOException {
    return descend(SafeLinkResolver.resolve(path.toAbsolutePath()), PathHandle::openSubdirectory);
  }

  /**
   * Like {@link #openDirectory}, but durably creates missing directories with default permissions.
   */
  public static PathHandle createDirectories(Path path) throws IOException {
    return descend(
        SafeLinkResolver.resolve(path.toAbsolutePath()),
        (parent, name) -> parent.openOrCreateSubdirectory(name, new FileAttribute<?>[0]));
  }

  /** Opens an existing regular file or block device. */
  public static PathHandle openFileOrDevice(Path path) throws IOException {
    Path real = SafeLinkResolver.resolve(path.toAbsolutePath());
    if (real.getParent() == null) throw new UnusablePathException(path + " is a directory");
    try (PathHandle parent = descend(real.getParent(), PathHandle::openSubdirectory)) {
      return parent.entry(real.getFileName().toString(), true);
    }
  }

  /**
   * Like {@link #readSmallFile(String, int)}. The file itself must not be a link, whoever owns
   * that.
   */
  public static byte[] readSmallFile(Path file, int bytesMax) throws IOException {
    try (PathHandle parent = openDirectory(file.toAbsolutePath().getParent())) {
      return parent.readSmallFile(file.getFileName().toString(), bytesMax);
    }
  }

  /**
   * Opens an entry of a directory, as {@link #openSubdirectory} and {@link
   * #openOrCreateSubdirectory} do.
   */
  public interface ChildOpener {
    PathHandle open(PathHandle parent, String name) throws IOException;
  }

  private static PathHandle descend(Path real, ChildOpener childOpener) throws IOException {
    List<String> names = new ArrayList<>();
    real.forEach(name -> names.add(name.toString()));
    return descend(new PathHandle(LinuxFile.open("/", Syscalls.O_PATH)), names, childOpener);
  }

  /** Descends through the named directories. Takes ownership of {@code start}, even on failure. */
  public static PathHandle descend(PathHandle start, List<String> names, ChildOpener childOpener)
      throws IOException {
    PathHandle current = start;
    for (String name : names)
      try (PathHandle parent = current) {
        current = childOpener.open(parent, name);
      }
    return current;
  }

  // ---- entries of a directory

  /** Opens a subdirectory. */
  public PathHandle openSubdirectory(String name) throws IOException {
    try {
      return open(name, Syscalls.O_DIRECTORY);
    } catch (UnusablePathException e) {
      if (!Files.isSymbolicLink(resolve(name))) throw e;
      throw new UnusablePathException(
          describe(name) + " is a symbolic link, which is not followed", e);
    }
  }

  /** Opens a subdirectory. A missing one is created durably, with access only for its owner. */
  public PathHandle openOrCreateSubdirectory(String name) throws IOException {
    return openOrCreateSubdirectory(name, new FileAttribute<?>[] {PRIVATE_DIRECTORY});
  }

  private PathHandle openOrCreateSubdirectory(String name, FileAttribute<?>[] attributes)
      throws IOException {
    try {
      return openSubdirectory(name);
    } catch (NoSuchFileException missing) {
      try {
        Files.createDirectory(resolve(name), attributes);
      } catch (FileAlreadyExistsException e) {
        // Another thread has just created it.
      } catch (AccessDeniedException e) {
        throw new AccessDeniedException(describe(name));
      }
      sync();
      return openSubdirectory(name);
    }
  }

  /**
   * Creates a subdirectory that nobody else can modify, so that ordinary file operations are safe
   * below its {@link #descriptorPath}.
   */
  public PathHandle createPrivateSubdirectory(String prefix) throws IOException {
    String name = Files.createTempDirectory(descriptorPath(), prefix).getFileName().toString();
    PathHandle created = openSubdirectory(name);
    try (DirectoryStream<Path> entries = Files.newDirectoryStream(created.descriptorPath())) {
      if (!entries.iterator().hasNext() && created.hasOwnerOfNewFiles()) return created;
      throw new UnusablePathException(describe(name) + " was replaced by another user");
    } catch (IOException e) {
      created.close();
      throw e;
    }
  }

  /** That owner is not always this user: FAT has no owners, and NFS may map root to nobody. */
  private boolean hasOwnerOfNewFiles() throws IOException {
    int flags = Syscalls.O_RDWR | Syscalls.O_CREAT | Syscalls.O_EXCL;
    try (LinuxFile probe =
        LinuxFile.open(resolve(OWNER_PROBE).toString(), flags, describe(OWNER_PROBE))) {
      return Files.getOwner(Path.of(probe.pathOfDescriptor()))
          .equals(Files.getOwner(descriptorPath()));
    } finally {
      deleteChild(OWNER_PROBE);
    }
  }

  /** Opens a regular file for reading. */
  public FileChannel openChildFile(String name) throws IOException {
    try (PathHandle file = entry(name, false)) {
      return FileChannel.open(file.descriptorPath());
    } catch (AccessDeniedException e) {
      throw new AccessDeniedException(describe(name));
    }
  }

  /** Creates a file that only its owner can access. Fails if the name exists, even as a link. */
  public FileChannel createChildFile(String name) throws IOException {
    try {
      return FileChannel.open(
          resolve(name),
          Set.of(StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE),
          PRIVATE_FILE);
    } catch (AccessDeniedException e) {
      throw new AccessDeniedException(describe(name));
    }
  }

  /**
   * Creates a zero-filled file whose space is allocated, and gives it to the owner of this
   * directory. Fails if the name exists, even as a link.
   *
   * @return the file, open for reading and writing
   */
  public FileChannel createAllocatedFileForOwner(String name, long sizeBytes) throws IOException {
    int flags = Syscalls.O_RDWR | Syscalls.O_CREAT | Syscalls.O_EXCL;
    try (LinuxFile file = LinuxFile.open(resolve(name).toString(), flags, describe(name))) {
      file.allocate(sizeBytes);
      Path created = Path.of(file.pathOfDescriptor());
      Files.setAttribute(created, "unix:uid", Files.getAttribute(descriptorPath(), "unix:uid"));
      return FileChannel.open(created, StandardOpenOption.READ, StandardOpenOption.WRITE);
    }
  }

  /** Reads a regular file. Fails if it is larger than the limit. */
  public byte[] readSmallFile(String name, int bytesMax) throws IOException {
    try (InputStream in = Channels.newInputStream(openChildFile(name))) {
      byte[] content = in.readNBytes(bytesMax);
      if (in.read() < 0) return content;
      throw new UnusablePathException(
          "%s is larger than %d bytes".formatted(describe(name), bytesMax));
    }
  }

  /** The entry's own attributes, even if it is a link; empty if it does not exist. */
  public Optional<BasicFileAttributes> readChildAttributes(String name) throws IOException {
    try {
      return Optional.of(
          Files.readAttributes(
              resolve(name), BasicFileAttributes.class, LinkOption.NOFOLLOW_LINKS));
    } catch (NoSuchFileException e) {
      return Optional.empty();
    }
  }

  /** Visits the names of all entries, in no particular order, without holding them in memory. */
  public void forEachChildName(Directory.Visitor visitor) throws IOException {
    try (DirectoryStream<Path> entries = Files.newDirectoryStream(descriptorPath())) {
      for (Path entry : entries) visitor.visit(entry.getFileName().toString());
    } catch (DirectoryIteratorException e) {
      throw e.getCause();
    }
  }

  /** Renames atomically, and replaces an existing file. Durable after {@link #sync}. */
  public void renameChild(String from, String to) throws IOException {
    Files.move(resolve(from), resolve(to), StandardCopyOption.ATOMIC_MOVE);
  }

  /** Deletes a file, a link or an empty directory. Returns false if it did not exist. */
  public boolean deleteChild(String name) throws IOException {
    return Files.deleteIfExists(resolve(name));
  }

  /** Deletes an entry with everything in it. Does nothing if it does not exist. */
  public void deleteChildTree(String name) throws IOException {
    if (readChildAttributes(name).filter(BasicFileAttributes::isDirectory).isPresent())
      try (PathHandle directory = openSubdirectory(name)) {
        directory.forEachChildName(directory::deleteChildTree);
      }
    deleteChild(name);
  }

  /** Makes the changes to this directory's entries durable. */
  public void sync() throws IOException {
    LinuxFile.syncDirectory(descriptorPath().toString());
  }

  private PathHandle entry(String name, boolean mayBeDevice) throws IOException {
    PathHandle entry = open(name, 0);
    BasicFileAttributes found =
        Files.readAttributes(entry.descriptorPath(), BasicFileAttributes.class);
    if (found.isRegularFile() || mayBeDevice && entry.isBlockDevice()) return entry;
    entry.close();
    throw new UnusablePathException(
        describe(name)
            + (found.isSymbolicLink()
                ? " is a symbolic link, which is not followed"
                : " is not a regular file"));
  }

  private PathHandle open(String name, int flags) throws IOException {
    return new PathHandle(
        LinuxFile.open(
            resolve(name).toString(),
            flags | Syscalls.O_PATH | Syscalls.O_NOFOLLOW,
            describe(name)));
  }

  private Path resolve(String name) throws UnusablePathException {
    if (name.isEmpty() || name.equals(".") || name.equals("..") || name.contains("/"))
      throw new UnusablePathException("'%s' is not the name of a file".formatted(name));
    return descriptorPath().resolve(name);
  }

  private String describe(String name) {
    return Path.of(descriptor.path(), name).toString();
  }

  // ---- the object itself

  public boolean isBlockDevice() throws IOException {
    return VolumeBackingKind.isBlockDevice((int) Files.getAttribute(descriptorPath(), "unix:mode"));
  }

  /**
   * A path that leads to exactly this object while the handle is open. It also works in other
   * programs that run as this user.
   */
  public Path descriptorPath() {
    return Path.of(
        descriptor
            .pathOfDescriptor()
            .replace("self", Long.toString(ProcessHandle.current().pid())));
  }

  @Override
  public void close() throws IOException {
    descriptor.close();
  }

  /** The path by which the object was found, for messages. */
  @Override
  public String toString() {
    return descriptor.path();
  }
}
