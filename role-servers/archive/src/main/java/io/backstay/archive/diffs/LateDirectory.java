package io.backstay.archive.diffs;

import io.backstay.seam.AppendFile;
import io.backstay.seam.BlockDevice;
import io.backstay.seam.Directory;
import io.backstay.seam.Guard;
import io.backstay.seam.Inodes;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.util.List;
import java.util.Optional;

/** A directory that is created on first write, so volumes without diffs do not have one. */
final class LateDirectory implements Directory {
  private final Directory parent;
  private final String name;
  private final Guard making = new Guard();
  private volatile Optional<Directory> made = Optional.empty();

  private LateDirectory(Directory parent, String name) {
    this.parent = parent;
    this.name = name;
  }

  /** Returns the subdirectory, which need not exist yet. */
  static Directory of(Directory parent, String name) throws IOException {
    return parent.has(name) ? parent.child(name) : new LateDirectory(parent, name);
  }

  /** Creates the directory durably, so that a crash cannot lose it along with its files. */
  private Directory make() throws IOException {
    try (var _ = making.hold()) {
      if (made.isEmpty()) {
        Directory fresh = parent.child(name);
        parent.sync();
        made = Optional.of(fresh);
      }
      return made.get();
    }
  }

  private Directory existing(String file) throws NoSuchFileException {
    return made.orElseThrow(() -> new NoSuchFileException(description() + "/" + file));
  }

  @Override
  public String description() {
    return parent.description() + "/" + name;
  }

  @Override
  public Directory child(String child) throws IOException {
    return make().child(child);
  }

  @Override
  public List<String> list() throws IOException {
    return made.isPresent() ? made.get().list() : List.of();
  }

  @Override
  public void scan(Visitor visitor) throws IOException {
    if (made.isPresent()) made.get().scan(visitor);
  }

  @Override
  public long sizeBytes(String file) throws IOException {
    return existing(file).sizeBytes(file);
  }

  @Override
  public long metadataBytes() throws IOException {
    return parent.metadataBytes();
  }

  @Override
  public boolean has(String file) throws IOException {
    return made.isPresent() && made.get().has(file);
  }

  @Override
  public byte[] read(String file) throws IOException {
    return existing(file).read(file);
  }

  @Override
  public AppendFile append(String file) throws IOException {
    return make().append(file);
  }

  @Override
  public BlockDevice createDevice(String file, long sizeBytes) throws IOException {
    return make().createDevice(file, sizeBytes);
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
  public void delete(String file) throws IOException {
    if (made.isPresent()) made.get().delete(file);
  }

  @Override
  public void sync() throws IOException {
    if (made.isPresent()) made.get().sync();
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
  public Optional<Inodes> inodes() throws IOException {
    return parent.inodes();
  }

  @Override
  public Directory relief() throws IOException {
    return make().relief();
  }

  @Override
  public void requireRoom(long bytes) throws IOException {
    parent.requireRoom(bytes);
  }
}
