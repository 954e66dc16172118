package io.backstay.fake;

import io.backstay.platform.AppendFile;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.Directory;
import io.backstay.platform.InodeCounts;
import io.backstay.platform.NoSpaceException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.DirectoryNotEmptyException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.NoSuchFileException;
import java.nio.file.NotDirectoryException;
import java.util.List;
import java.util.Optional;

/** A folder of a {@link MemoryDisk} as one process sees it. */
final class MemoryDirectory implements Directory {
  private final MemoryDisk disk;
  private final MemoryDisk.Mount mount;
  private final String path;
  private final MemoryFolder folder;

  MemoryDirectory(MemoryDisk disk, MemoryDisk.Mount mount, String path, MemoryFolder folder) {
    this.disk = disk;
    this.mount = mount;
    this.path = path;
    this.folder = folder;
  }

  @Override
  public String description() {
    return path;
  }

  @Override
  public Directory child(String name) throws IOException {
    return operate(
        "child",
        name,
        () -> {
          if (!folder.has(name)) make(name, new MemoryFolder(disk.nextInode()));
          if (folder.get(name) instanceof MemoryFolder child)
            return new MemoryDirectory(disk, mount, pathOf(name), child);
          throw new NotDirectoryException(pathOf(name));
        });
  }

  @Override
  public List<String> list() throws IOException {
    return disk.operate(mount, "list " + path, folder::list);
  }

  @Override
  public boolean exists(String name) throws IOException {
    return operate("has", name, () -> folder.has(name));
  }

  @Override
  public byte[] read(String name) throws IOException {
    return operate(
        "read",
        name,
        () -> {
          MemoryFile file = file(name);
          if (file.sizeBytes() > READ_BYTES_MAX) {
            throw new IOException(
                "cannot read %s into memory: its size is %d bytes and the limit is %d"
                    .formatted(pathOf(name), file.sizeBytes(), READ_BYTES_MAX));
          }
          disk.faults().read(pathOf(name), 0, file.sizeBytes());
          byte[] content = new byte[(int) file.sizeBytes()];
          file.read(0, ByteBuffer.wrap(content));
          return content;
        });
  }

  @Override
  public AppendFile openForAppend(String name) throws IOException {
    return operate(
        "append",
        name,
        () -> {
          if (!folder.has(name)) make(name, MemoryFile.file(disk.nextInode()));
          return new MemoryAppendFile(open(name));
        });
  }

  @Override
  public BlockDevice createDevice(String name, long sizeBytes) throws IOException {
    return operate(
        "create",
        name,
        () -> {
          if (folder.has(name)) file(name);
          MemoryFile file = MemoryFile.file(disk.nextInode());
          file.resizeDurably(sizeBytes);
          make(name, file);
          return MemoryBlockDevice.writable(open(name), sizeBytes);
        });
  }

  @Override
  public BlockDevice openDevice(String name) throws IOException {
    return operate(
        "open", name, () -> MemoryBlockDevice.writable(open(name), file(name).sizeBytes()));
  }

  @Override
  public void rename(String from, String to) throws IOException {
    Directory.requireValidName(to);
    operate(
        "rename to " + to,
        from,
        () -> {
          if (!folder.has(from)) throw new NoSuchFileException(pathOf(from));
          if (folder.has(to) && folder.get(to) instanceof MemoryFolder)
            throw new FileAlreadyExistsException(pathOf(to));
          folder.rename(from, to);
          return folder;
        });
  }

  @Override
  public void link(String name, Directory source, String sourceName) throws IOException {
    Directory.requireValidName(sourceName);
    if (!(source.unwrap() instanceof MemoryDirectory from) || !from.disk.equals(disk))
      throw new IOException("cannot link " + pathOf(name) + ": Invalid cross-device link");
    operate(
        "link to " + from.pathOf(sourceName),
        name,
        () -> {
          MemoryFile file = from.file(sourceName);
          if (folder.isRemoved()) throw new NoSuchFileException(pathOf(name));
          if (folder.has(name)) throw new FileAlreadyExistsException(pathOf(name));
          if (disk.root().linkCount(file) >= disk.linksMax())
            throw new IOException("cannot link " + pathOf(name) + ": Too many links");
          // A link needs space in its directory, but no inode.
          if (disk.freeBytes() == 0)
            throw new NoSpaceException("cannot link " + pathOf(name) + ": No space left on device");
          file.markLinked();
          folder.bind(name, file);
          return folder;
        });
  }

  @Override
  public int linkCount(String name) throws IOException {
    return operate("count-links", name, () -> disk.root().linkCount(file(name)));
  }

  @Override
  public void delete(String name) throws IOException {
    if (operate(
        "look-at", name, () -> folder.has(name) && folder.get(name) instanceof MemoryFolder))
      deleteContent(child(name));
    operate(
        "delete",
        name,
        () -> {
          if (!folder.has(name)) return folder;
          if (folder.get(name) instanceof MemoryFolder child && !child.list().isEmpty())
            throw new DirectoryNotEmptyException(pathOf(name));
          folder.remove(name);
          return folder;
        });
  }

  @Override
  public void sync() throws IOException {
    disk.operate(
        mount,
        "sync " + path,
        () -> {
          if (disk.faults().flushFails(path))
            throw new IOException("cannot sync directory " + path + ": Input/output error");
          folder.sync();
          return folder;
        });
  }

  @Override
  public long usableBytes() throws IOException {
    return disk.operate(mount, "usable " + path, disk::freeBytes);
  }

  @Override
  public long totalBytes() throws IOException {
    return disk.operate(mount, "total " + path, disk::capacityBytes);
  }

  @Override
  public Optional<InodeCounts> inodes() {
    return disk.inodes();
  }

  @Override
  public String toString() {
    return path;
  }

  private static void deleteContent(Directory child) throws IOException {
    for (String name : child.list()) child.delete(name);
  }

  private <T> T operate(String operation, String name, MemoryDisk.Action<T> action)
      throws IOException {
    return disk.operate(mount, operation + " " + pathOf(Directory.requireValidName(name)), action);
  }

  private void make(String name, MemoryInode node) throws IOException {
    if (folder.isRemoved()) throw new NoSuchFileException(pathOf(name));
    disk.requireSpace(pathOf(name));
    folder.bind(name, node);
  }

  private MemoryOpenFile open(String name) throws IOException {
    return new MemoryOpenFile(disk, mount, pathOf(name), file(name), disk.alignmentBytes());
  }

  private MemoryFile file(String name) throws IOException {
    if (!folder.has(name)) throw new NoSuchFileException(pathOf(name));
    if (folder.get(name) instanceof MemoryFile file) return file;
    throw new IOException(pathOf(name) + " is a directory");
  }

  private String pathOf(String name) {
    return path.equals("/") ? "/" + name : path + "/" + name;
  }
}
