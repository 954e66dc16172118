package io.backstay.archive.diffs;

import io.backstay.platform.AppendFile;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.CloseableLock;
import io.backstay.platform.Directory;
import io.backstay.platform.InodeCounts;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.util.List;
import java.util.Optional;

/** A directory that is created on first write, so volumes without diffs do not have one. */
final class LazyDirectory implements Directory {
  private final Directory parent;
  private final String name;
  private final CloseableLock createLock = new CloseableLock();
  private volatile Optional<Directory> created = Optional.empty();

  private LazyDirectory(Directory parent, String name) {
    this.parent = parent;
    this.name = name;
  }

  /** Returns the subdirectory, which need not exist yet. */
  static Directory of(Directory parent, String name) throws IOException {
    return parent.exists(name) ? parent.child(name) : new LazyDirectory(parent, name);
  }

  /** Creates the directory durably, so that a crash cannot lose it along with its files. */
  private Directory ensureCreated() throws IOException {
    try (var _ = createLock.acquire()) {
      if (created.isEmpty()) {
        Directory fresh = parent.child(name);
        parent.sync();
        created = Optional.of(fresh);
      }
      return created.get();
    }
  }

  private Directory existing(String file) throws NoSuchFileException {
    return created.orElseThrow(() -> new NoSuchFileException(description() + "/" + file));
  }

  @Override
  public String description() {
    return parent.description() + "/" + name;
  }

  @Override
  public Directory child(String child) throws IOException {
    return ensureCreated().child(child);
  }

  @Override
  public List<String> list() throws IOException {
    return created.isPresent() ? created.get().list() : List.of();
  }

  @Override
  public void scan(Visitor visitor) throws IOException {
    if (created.isPresent()) created.get().scan(visitor);
  }

  @Override
  public long sizeBytes(String file) throws IOException {
    return existing(file).sizeBytes(file);
  }

  @Override
  public long usableMetadataBytes() throws IOException {
    return parent.usableMetadataBytes();
  }

  @Override
  public boolean exists(String file) throws IOException {
    return created.isPresent() && created.get().exists(file);
  }

  @Override
  public byte[] read(String file) throws IOException {
    return existing(file).read(file);
  }

  @Override
  public AppendFile openForAppend(String file) throws IOException {
    return ensureCreated().openForAppend(file);
  }

  @Override
  public BlockDevice createDevice(String file, long sizeBytes) throws IOException {
    return ensureCreated().createDevice(file, sizeBytes);
  }

  @Override
  public BlockDevice openDevice(String file) throws IOException {
    return existing(file).openDevice(file);
  }

  @Override
  public void rename(String from, String to) throws IOException {
    existing(from).rename(from, to);
  }

  @Override
  public void link(String file, Directory source, String sourceName) throws IOException {
    ensureCreated().link(file, source, sourceName);
  }

  @Override
  public int linkCount(String file) throws IOException {
    return existing(file).linkCount(file);
  }

  @Override
  public Directory unwrap() throws IOException {
    return created.orElseThrow(() -> new NoSuchFileException(description())).unwrap();
  }

  @Override
  public void delete(String file) throws IOException {
    if (created.isPresent()) created.get().delete(file);
  }

  @Override
  public void sync() throws IOException {
    if (created.isPresent()) created.get().sync();
  }

  @Override
  public long usableBytes() throws IOException {
    return parent.usableBytes();
  }

  @Override
  public long totalBytes() throws IOException {
    return parent.totalBytes();
  }

  @Override
  public Optional<InodeCounts> inodes() throws IOException {
    return parent.inodes();
  }

  @Override
  public Directory withReserveAccess() throws IOException {
    return ensureCreated().withReserveAccess();
  }

  @Override
  public void requireSpace(long bytes) throws IOException {
    parent.requireSpace(bytes);
  }
}
