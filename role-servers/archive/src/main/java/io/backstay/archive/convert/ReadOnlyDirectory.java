package io.backstay.archive.convert;

import io.backstay.platform.AppendFile;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.Directory;
import io.backstay.platform.InodeCounts;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.util.List;
import java.util.Optional;

/**
 * Lets the archive's own loaders read a directory without tidying it up: deletions are ignored, and
 * other changes of names fail. Callers must not write to the devices that they open.
 */
final class ReadOnlyDirectory implements Directory {
  private final Directory delegate;

  ReadOnlyDirectory(Directory delegate) {
    this.delegate = delegate;
  }

  @Override
  public Directory child(String name) throws IOException {
    if (!exists(name)) throw new NoSuchFileException(description() + "/" + name);
    return new ReadOnlyDirectory(delegate.child(name));
  }

  @Override
  public void delete(String name) {}

  @Override
  public void sync() {}

  @Override
  public String description() {
    return delegate.description();
  }

  @Override
  public List<String> list() throws IOException {
    return delegate.list();
  }

  @Override
  public void scan(Visitor visitor) throws IOException {
    delegate.scan(visitor);
  }

  @Override
  public boolean exists(String name) throws IOException {
    return delegate.exists(name);
  }

  @Override
  public byte[] read(String name) throws IOException {
    return delegate.read(name);
  }

  @Override
  public long sizeBytes(String name) throws IOException {
    return delegate.sizeBytes(name);
  }

  @Override
  public BlockDevice openDevice(String name) throws IOException {
    return delegate.openDevice(name);
  }

  @Override
  public int linkCount(String name) throws IOException {
    return delegate.linkCount(name);
  }

  @Override
  public long usableBytes() throws IOException {
    return delegate.usableBytes();
  }

  @Override
  public long totalBytes() throws IOException {
    return delegate.totalBytes();
  }

  @Override
  public Optional<InodeCounts> inodes() throws IOException {
    return delegate.inodes();
  }

  @Override
  public AppendFile openForAppend(String name) throws IOException {
    throw readOnlyError();
  }

  @Override
  public BlockDevice createDevice(String name, long sizeBytes) throws IOException {
    throw readOnlyError();
  }

  @Override
  public void rename(String from, String to) throws IOException {
    throw readOnlyError();
  }

  @Override
  public void link(String name, Directory source, String sourceName) throws IOException {
    throw readOnlyError();
  }

  private IOException readOnlyError() {
    return new IOException(description() + " is open for reading only");
  }
}
