package io.backstay.device;

import io.backstay.device.DirectIoDevice.OpenMode;
import io.backstay.platform.BlankDeviceProbe;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.ChangeStamp;
import io.backstay.platform.DeviceInUseException;
import io.backstay.platform.DeviceInfo;
import io.backstay.platform.DeviceProvider;
import io.backstay.platform.DeviceStack;
import io.backstay.platform.Env;
import io.backstay.platform.UnusablePathException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.time.Instant;
import java.util.Optional;

/**
 * Files and block devices at absolute paths on this host.
 *
 * <p>{@link #freeze} makes a reflink clone if the file system supports this (xfs, btrfs, bcachefs).
 * The clone is an unnamed file in the source's directory, so nothing is left behind after a crash.
 * This needs write permission for the directory. This class never freezes a block device.
 */
public final class LinuxDeviceProvider implements DeviceProvider {
  private final ChangeStampReader stamps;

  public LinuxDeviceProvider(Env env) {
    this.stamps = new ChangeStampReader(env);
  }

  @Override
  public DeviceInfo examine(String path) throws IOException {
    Path at = absolute(path);
    FileStatus status;
    try {
      status = FileStatus.of(at);
    } catch (NoSuchFileException e) {
      if (Files.exists(at, LinkOption.NOFOLLOW_LINKS))
        throw new UnusablePathException(path + " is a symbolic link to a missing file");
      return DeviceInfo.absent(path);
    }
    return switch (status.kind()) {
      case FILE ->
          new DeviceInfo(
              path,
              DeviceInfo.Kind.FILE,
              status.sizeBytes(),
              status.identity(),
              status.sizeBytes() == 0);
      case BLOCK_DEVICE -> examineBlockDevice(path, status);
    };
  }

  @Override
  public BlockDevice openReadOnly(String path) throws IOException {
    LinuxFile file = LinuxFile.open(absolute(path).toString(), Syscalls.O_RDONLY);
    return DirectIoDevice.wrap(file, kind(file), OpenMode.READ_ONLY);
  }

  @Override
  public BlockDevice openWritable(String path) throws IOException {
    Path at = SafeLinkResolver.resolve(absolute(path));
    requireUnattached(at);
    LinuxFile file = openUnclaimed(at);
    return DirectIoDevice.wrap(file, kind(file), OpenMode.WRITABLE);
  }

  @Override
  public BlockDevice openExclusive(String path, CacheMode caching) throws IOException {
    return openExclusive(path, Optional.empty(), caching);
  }

  @Override
  public BlockDevice openExclusive(String path, String identity, CacheMode caching)
      throws IOException {
    return openExclusive(path, Optional.of(identity), caching);
  }

  private static BlockDevice openExclusive(
      String path, Optional<String> identity, CacheMode caching) throws IOException {
    Path at = SafeLinkResolver.resolve(absolute(path));
    requireUnattached(at);
    WriterDetector.requireNoWriter(at);
    LinuxFile file = openUnclaimed(at);
    VolumeBackingKind kind = kind(file);
    try {
      // Check the opened file, not the path: a user who can change the directory could have
      // replaced the file in the meantime.
      FileStatus opened = FileStatus.of(Path.of(file.pathOfDescriptor()));
      if (identity.isPresent() && !identity.get().equals(opened.identity()))
        throw new UnusablePathException(path + " was replaced by another file");
      if (!isOurs(file, kind)) throw WriterDetector.inUse(at);
    } catch (IOException e) {
      file.close();
      throw e;
    }
    return DirectIoDevice.wrap(file, kind, OpenMode.WRITABLE, caching);
  }

  /**
   * Whether no other program uses the file. Block devices are not locked: they are already opened
   * exclusively, and programs such as udev lock them briefly.
   */
  private static boolean isOurs(LinuxFile file, VolumeBackingKind kind) throws IOException {
    return (kind == VolumeBackingKind.BLOCK_DEVICE || file.tryLockExclusive())
        && file.tryLockAsQemuImage();
  }

  /**
   * Asks the kernel whether the file is in use, for example by a loop device. Block devices are
   * checked when they are opened.
   */
  private static void requireUnattached(Path at) throws IOException {
    Optional<String> user =
        isBlockDevice(at.toString()) ? Optional.empty() : DeviceStackResolver.userOf(at);
    if (user.isPresent())
      throw new DeviceInUseException("cannot write to " + at + ": it is " + user.get());
  }

  private static LinuxFile openUnclaimed(Path at) throws IOException {
    try {
      // For a block device, O_EXCL without O_CREAT fails if another program has claimed the device.
      int claim = isBlockDevice(at.toString()) ? Syscalls.O_EXCL : 0;
      return LinuxFile.openToWrite(at, Syscalls.O_RDWR | claim);
    } catch (DeviceInUseException e) {
      throw new DeviceInUseException(
          "cannot write to %s: it is %s"
              .formatted(at, DeviceStackResolver.userOf(at).orElse("open in another process")));
    }
  }

  @Override
  public BlockDevice create(String path, long sizeBytes) throws IOException {
    Path at = SafeLinkResolver.resolveParent(absolute(path));
    LinuxFile file = createdOrEmpty(at);
    try {
      file.resize(sizeBytes);
      file.flush();
      LinuxFile.syncDirectory(at.getParent().toString());
    } catch (IOException e) {
      file.close();
      throw e;
    }
    return DirectIoDevice.wrap(file, VolumeBackingKind.FILE, OpenMode.WRITABLE);
  }

  @Override
  public Optional<BlockDevice> freeze(String path) throws IOException {
    Path at = absolute(path);
    try (LinuxFile source = LinuxFile.open(at.toString(), Syscalls.O_RDONLY)) {
      if (kind(source) == VolumeBackingKind.BLOCK_DEVICE) return Optional.empty();
      Optional<LinuxFile> clone = openUnnamed(at);
      if (clone.isEmpty()) return Optional.empty();
      if (clone.get().reflinkFrom(source))
        return Optional.of(
            DirectIoDevice.wrap(clone.get(), VolumeBackingKind.FILE, OpenMode.READ_ONLY));
      clone.get().close();
      return Optional.empty();
    }
  }

  @Override
  public boolean cloneFile(String from, String to) throws IOException {
    Path at = SafeLinkResolver.resolveParent(absolute(to));
    try (LinuxFile source = LinuxFile.open(absolute(from).toString(), Syscalls.O_RDONLY);
        LinuxFile copy =
            LinuxFile.openToWrite(at, Syscalls.O_RDWR | Syscalls.O_CREAT | Syscalls.O_EXCL)) {
      if (copy.reflinkFrom(source)) {
        copy.flush();
        LinuxFile.syncDirectory(at.getParent().toString());
        return true;
      }
    }
    delete(to);
    return false;
  }

  @Override
  public ChangeStamp changeStamp(String path) throws IOException {
    return stamps.read(absolute(path));
  }

  @Override
  public String deviceIdentity(String path) throws IOException {
    return DeviceIdResolver.resolve(absolute(path));
  }

  @Override
  public DeviceStack deviceStack(String path) throws IOException {
    return DeviceStackResolver.resolve(absolute(path));
  }

  @Override
  public void rename(String from, String to) throws IOException {
    try (PathHandle source = PathHandle.openDirectory(absolute(from).getParent());
        PathHandle target = PathHandle.openDirectory(absolute(to).getParent())) {
      LinuxFile.renameNoReplace(
          source.descriptorPath().resolve(absolute(from).getFileName()).toString(),
          target.descriptorPath().resolve(absolute(to).getFileName()).toString());
      target.sync();
    } catch (FileAlreadyExistsException e) {
      throw new FileAlreadyExistsException(to);
    }
  }

  @Override
  public long fileSystemBytes(String path) throws IOException {
    return Files.getFileStore(absolute(path).getParent()).getTotalSpace();
  }

  @Override
  public long freeBytes(String path) throws IOException {
    return Files.getFileStore(absolute(path).getParent()).getUsableSpace();
  }

  @Override
  public void delete(String path) throws IOException {
    try (PathHandle parent = PathHandle.openDirectory(absolute(path).getParent())) {
      if (parent.deleteChild(absolute(path).getFileName().toString())) parent.sync();
    } catch (NoSuchFileException e) {
      // The parent directory has been deleted, and the file with it.
    }
  }

  @Override
  public Optional<Instant> lastModified(String path) throws IOException {
    return Optional.of(FileStatus.of(absolute(path)).modified());
  }

  @Override
  public ByteBuffer allocateBuffer(int bytes) {
    return HugePageAllocator.allocate(bytes);
  }

  private DeviceInfo examineBlockDevice(String path, FileStatus status) throws IOException {
    try (BlockDevice device = openReadOnly(path)) {
      return new DeviceInfo(
          path,
          DeviceInfo.Kind.BLOCK_DEVICE,
          device.sizeBytes(),
          status.identity(),
          BlankDeviceProbe.detectContent(device).isEmpty());
    }
  }

  /** Creates the file or opens an empty one. It must be ours, or its owner could read the data. */
  private static LinuxFile createdOrEmpty(Path at) throws IOException {
    try {
      return LinuxFile.openToWrite(at, Syscalls.O_RDWR | Syscalls.O_CREAT | Syscalls.O_EXCL);
    } catch (FileAlreadyExistsException e) {
      FileStatus status = FileStatus.of(at);
      if (status.kind() != VolumeBackingKind.FILE || status.sizeBytes() > 0) throw e;
      LinuxFile file = LinuxFile.openToWrite(SafeLinkResolver.resolve(at), Syscalls.O_RDWR);
      if (file.isExclusivelyOwned()) return file;
      file.close();
      throw e;
    }
  }

  /** Empty if no file can be created in the directory, in which case cloning is impossible. */
  private static Optional<LinuxFile> openUnnamed(Path source) {
    try {
      return Optional.of(
          LinuxFile.openUnnamed(source.getParent().toString(), source + " (frozen)"));
    } catch (IOException e) {
      return Optional.empty();
    }
  }

  private static boolean isBlockDevice(String path) throws IOException {
    return FileStatus.of(Path.of(path)).kind() == VolumeBackingKind.BLOCK_DEVICE;
  }

  private static VolumeBackingKind kind(LinuxFile file) throws IOException {
    try {
      return VolumeBackingKind.of(file);
    } catch (IOException e) {
      file.close();
      throw e;
    }
  }

  /**
   * @throws UnusablePathException also if the path can never exist, for example below a regular
   *     file
   */
  private static Path absolute(String path) throws IOException {
    try {
      Path at = Path.of(path);
      // Do not normalize the path: after a symbolic link, ".." may lead somewhere else.
      if (at.isAbsolute()) {
        Files.readAttributes(at, BasicFileAttributes.class);
        return at;
      }
    } catch (NoSuchFileException e) {
      Path parent = Path.of(path).getParent();
      while (Files.notExists(parent)) parent = parent.getParent();
      if (Files.isDirectory(parent)) return Path.of(path);
      throw new UnusablePathException("%s: %s is not a directory".formatted(path, parent), e);
    } catch (FileSystemException e) {
      if (LinuxFile.isUnusablePathError(e))
        throw new UnusablePathException(path + ": " + e.getReason(), e);
      return Path.of(path);
    } catch (InvalidPathException e) {
      throw new UnusablePathException("'" + path + "' is not a path", e);
    }
    throw new UnusablePathException("'" + path + "' is not an absolute path");
  }
}
