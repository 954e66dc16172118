package io.backstay.fake;

import io.backstay.platform.BlankDeviceProbe;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.ChangeStamp;
import io.backstay.platform.DeviceInUseException;
import io.backstay.platform.DeviceInfo;
import io.backstay.platform.DeviceProvider;
import io.backstay.platform.DeviceStack;
import io.backstay.platform.FrozenDisk;
import io.backstay.platform.UnusablePathException;
import java.io.IOException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/**
 * The files and block devices of a {@link MemoryDisk} by absolute path, as one process sees them.
 */
final class MemoryDeviceProvider implements DeviceProvider {
  private final MemoryDisk disk;
  private final MemoryDisk.Mount mount;

  MemoryDeviceProvider(MemoryDisk disk, MemoryDisk.Mount mount) {
    this.disk = disk;
    this.mount = mount;
  }

  @Override
  public DeviceInfo examine(String path) throws IOException {
    Optional<MemoryFile> found = operate("examine", path, () -> find(path));
    if (found.isEmpty()) return DeviceInfo.absent(path);
    MemoryFile file = found.get();
    boolean block = file.isBlockDevice();
    return new DeviceInfo(
        path,
        block ? DeviceInfo.Kind.BLOCK_DEVICE : DeviceInfo.Kind.FILE,
        file.sizeBytes(),
        block ? "259:" + file.inode() : "8:1:" + file.inode(),
        block ? holdsNothing(path) : file.sizeBytes() == 0);
  }

  @Override
  public BlockDevice openReadOnly(String path) throws IOException {
    return operate(
        "open-read-only",
        path,
        () -> {
          MemoryFile file = get(path);
          return MemoryBlockDevice.readOnly(open(path, file), file.sizeBytes());
        });
  }

  @Override
  public BlockDevice openWritable(String path) throws IOException {
    return operate("open-writable", path, () -> writable(path, get(path)));
  }

  @Override
  public BlockDevice openExclusive(String path, CacheMode caching) throws IOException {
    return operate(
        "open-alone",
        path,
        () -> {
          MemoryFile file = get(path);
          if (file.isClaimed())
            throw new DeviceInUseException(
                "cannot open " + path + " for this alone: somebody else has it so");
          if (file.hasOtherWriter(mount))
            throw new DeviceInUseException("cannot write to " + path + ": another process uses it");
          int alignment = caching == CacheMode.CACHED ? 1 : disk.alignmentBytes();
          MemoryOpenFile open = new MemoryOpenFile(disk, mount, path, file, alignment);
          file.claim(open);
          file.write(open);
          return MemoryBlockDevice.writable(open, file.sizeBytes());
        });
  }

  @Override
  public BlockDevice openExclusive(String path, String identity, CacheMode caching)
      throws IOException {
    if (!examine(path).identity().equals(identity))
      throw new UnusablePathException(path + " was replaced by another file");
    return openExclusive(path, caching);
  }

  @Override
  public BlockDevice create(String path, long sizeBytes) throws IOException {
    return operate(
        "create",
        path,
        () -> {
          MemoryFile file = emptyFileAt(path);
          file.resizeDurably(sizeBytes);
          parent(path).sync();
          return writable(path, file);
        });
  }

  @Override
  public Optional<BlockDevice> freeze(String path) throws IOException {
    return operate(
        "freeze",
        path,
        () -> {
          MemoryFile file = get(path);
          if (!disk.reflinks() || file.isBlockDevice()) return Optional.empty();
          MemoryFile copy = file.copy(disk.nextInode());
          return Optional.of(MemoryBlockDevice.readOnly(open(path, copy), copy.sizeBytes()));
        });
  }

  @Override
  public Optional<FrozenDisk> freeze(String path, List<String> together) throws IOException {
    return freeze(path).map(device -> new FrozenCopy(device, disk.bitmap()));
  }

  private record FrozenCopy(BlockDevice device, Optional<ChangedExtents> bitmap)
      implements FrozenDisk {
    @Override
    public Optional<ChangedExtents> changesSince(ChangeStamp earlier) {
      return bitmap;
    }
  }

  @Override
  public boolean cloneFile(String from, String to) throws IOException {
    return operate(
        "clone",
        from,
        () -> {
          MemoryFile file = get(from);
          if (parent(to).has(nameOf(to))) throw new FileAlreadyExistsException(to);
          if (!disk.reflinks() || file.isBlockDevice()) return false;
          parent(to).bind(nameOf(to), file.copy(disk.nextInode()));
          parent(to).sync();
          return true;
        });
  }

  @Override
  public ChangeStamp changeStamp(String path) throws IOException {
    return operate(
        "stamp",
        path,
        () -> {
          MemoryFile file = get(path);
          if (!disk.stamps()) return ChangeStamp.UNKNOWN;
          return new ChangeStamp(
              "inode %d size %d changes %d boot %d"
                  .formatted(file.inode(), file.sizeBytes(), file.changes(), disk.boots()));
        });
  }

  @Override
  public String deviceIdentity(String path) throws IOException {
    return operate("identify", path, () -> "file " + get(path).inode());
  }

  /** There are no links here, and no devices on top of others. */
  @Override
  public DeviceStack deviceStack(String path) throws IOException {
    return operate(
        "stack",
        path,
        () -> {
          Set<String> around = new HashSet<>();
          for (Path at = absolute(path).getParent(); at != null; at = at.getParent())
            around.add(at.toString());
          return new DeviceStack(path, Set.of(path), around);
        });
  }

  @Override
  public void rename(String from, String to) throws IOException {
    operate(
        "rename",
        from,
        () -> {
          MemoryFile file = get(from);
          if (parent(to).has(nameOf(to))) throw new FileAlreadyExistsException(to);
          parent(to).rename(nameOf(from), nameOf(to));
          parent(to).sync();
          return file;
        });
  }

  @Override
  public void delete(String path) throws IOException {
    operate(
        "delete",
        path,
        () -> {
          Optional<MemoryFile> there = find(path);
          if (there.isEmpty()) return there;
          parent(path).remove(nameOf(path));
          parent(path).sync();
          return there;
        });
  }

  private boolean holdsNothing(String path) throws IOException {
    try (BlockDevice device = openReadOnly(path)) {
      return BlankDeviceProbe.detectContent(device).isEmpty();
    }
  }

  private <T> T operate(String operation, String path, MemoryDisk.Action<T> action)
      throws IOException {
    return disk.operate(mount, operation + " " + path, action);
  }

  private MemoryBlockDevice writable(String path, MemoryFile file) throws IOException {
    MemoryOpenFile open = open(path, file);
    if (file.isBlockDevice()) {
      if (file.isClaimed())
        throw new DeviceInUseException(
            "cannot open " + path + " for writing: Device or resource busy");
      file.claim(open);
    }
    file.write(open);
    return MemoryBlockDevice.writable(open, file.sizeBytes());
  }

  @Override
  public long fileSystemBytes(String path) throws IOException {
    return operate(
        "measure",
        path,
        () -> {
          parent(path);
          return disk.fileSystemBytes();
        });
  }

  @Override
  public long freeBytes(String path) throws IOException {
    return operate(
        "measure",
        path,
        () -> {
          parent(path);
          return disk.freeBytes();
        });
  }

  private MemoryOpenFile open(String path, MemoryFile file) {
    return new MemoryOpenFile(disk, mount, path, file, disk.alignmentBytes());
  }

  private MemoryFile emptyFileAt(String path) throws IOException {
    Optional<MemoryFile> there = find(path);
    if (there.isPresent()) {
      MemoryFile file = there.get();
      if (file.isBlockDevice() || file.sizeBytes() > 0) throw new FileAlreadyExistsException(path);
      return file;
    }
    disk.requireSpace(path);
    MemoryFile file = MemoryFile.file(disk.nextInode());
    parent(path).bind(nameOf(path), file);
    return file;
  }

  private MemoryFile get(String path) throws IOException {
    return find(path).orElseThrow(() -> new NoSuchFileException(path));
  }

  private Optional<MemoryFile> find(String path) throws IOException {
    MemoryFolder parent = disk.root();
    Path at = absolute(path);
    for (Path name : at.getParent()) {
      if (!parent.has(name.toString())) return Optional.empty();
      if (!(parent.get(name.toString()) instanceof MemoryFolder next))
        throw new UnusablePathException(path + " leads through a file");
      parent = next;
    }
    if (!parent.has(nameOf(path))) return Optional.empty();
    if (parent.get(nameOf(path)) instanceof MemoryFile file) return Optional.of(file);
    throw new UnusablePathException(path + " is a directory, neither file nor block device");
  }

  private MemoryFolder parent(String path) throws IOException {
    MemoryFolder parent = disk.root();
    for (Path name : absolute(path).getParent()) {
      if (!parent.has(name.toString())
          || !(parent.get(name.toString()) instanceof MemoryFolder next))
        throw new NoSuchFileException(path, null, "the directory of that path does not exist");
      parent = next;
    }
    return parent;
  }

  private static String nameOf(String path) throws IOException {
    return absolute(path).getFileName().toString();
  }

  private static Path absolute(String path) throws IOException {
    try {
      return MemoryDisk.absolute(path);
    } catch (IllegalArgumentException e) {
      throw new UnusablePathException(e.getMessage(), e);
    }
  }

  /** The fake keeps no times, so its files count as old. */
  @Override
  public Optional<Instant> lastModified(String path) {
    return Optional.of(Instant.EPOCH);
  }
}
