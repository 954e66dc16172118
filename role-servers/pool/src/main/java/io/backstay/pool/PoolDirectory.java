package io.backstay.pool;

import io.backstay.platform.AppendFile;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.Directory;
import io.backstay.platform.InodeCounts;
import io.backstay.platform.NoSpaceException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A directory in the pool. Like a directory of a file system, it is found by its path on each call.
 * Unlike there, what has not been synced or flushed may also be lost when only the process crashes.
 */
final class PoolDirectory implements Directory {
  private static final Logger LOG = LoggerFactory.getLogger(PoolDirectory.class);

  private final OpenPool pool;
  private final PoolNamespace tree;
  private final List<String> path;

  PoolDirectory(OpenPool pool, List<String> path) {
    this.pool = pool;
    this.tree = pool.tree();
    this.path = path;
  }

  @Override
  public String description() {
    return "pool:/" + String.join("/", path);
  }

  @Override
  public Directory child(String name) throws IOException {
    tree.makeDirectory(path, Directory.requireValidName(name));
    return new PoolDirectory(pool, Stream.concat(path.stream(), Stream.of(name)).toList());
  }

  @Override
  public List<String> list() throws IOException {
    List<String> names = new ArrayList<>();
    scan(names::add);
    return List.copyOf(names);
  }

  @Override
  public void scan(Visitor visitor) throws IOException {
    for (var part = tree.namesAfter(path, "");
        !part.isEmpty();
        part = tree.namesAfter(path, part.lastKey()))
      for (String name : part.keySet()) visitor.visit(name);
  }

  @Override
  public boolean exists(String name) throws IOException {
    return tree.find(path, Directory.requireValidName(name)).isPresent();
  }

  @Override
  public byte[] read(String name) throws IOException {
    try (BlockDevice file = openDevice(name)) {
      if (file.sizeBytes() > READ_BYTES_MAX)
        throw new IOException(
            "cannot read %s into memory: its size is %d bytes and the limit is %d"
                .formatted(file, file.sizeBytes(), READ_BYTES_MAX));
      ByteBuffer content = ByteBuffer.allocate((int) file.sizeBytes());
      file.read(0, content);
      return content.array();
    }
  }

  @Override
  public AppendFile openForAppend(String name) throws IOException {
    return new Handle(tree.openOrCreate(path, Directory.requireValidName(name)), name);
  }

  @Override
  public BlockDevice createDevice(String name, long sizeBytes) throws IOException {
    return new Handle(tree.create(path, Directory.requireValidName(name), sizeBytes), name);
  }

  @Override
  public BlockDevice openDevice(String name) throws IOException {
    return new Handle(tree.open(path, Directory.requireValidName(name)), name);
  }

  @Override
  public void rename(String from, String to) throws IOException {
    tree.rename(path, Directory.requireValidName(from), Directory.requireValidName(to));
  }

  @Override
  public void link(String name, Directory source, String sourceName) throws IOException {
    if (!(source.unwrap() instanceof PoolDirectory from) || !from.pool.equals(pool))
      throw new IOException(
          "cannot link %s in %s: %s is not in this pool"
              .formatted(name, this, source.description()));
    tree.link(
        path, Directory.requireValidName(name), from.path, Directory.requireValidName(sourceName));
  }

  @Override
  public int linkCount(String name) throws IOException {
    return tree.linkCount(path, Directory.requireValidName(name));
  }

  @Override
  public void delete(String name) throws IOException {
    tree.delete(path, Directory.requireValidName(name));
  }

  @Override
  public void sync() throws IOException {
    pool.context().names().commit();
  }

  @Override
  public long usableBytes() {
    return pool.capacity().usableBytes();
  }

  @Override
  public long totalBytes() {
    return pool.capacity().totalBytes();
  }

  @Override
  public Optional<InodeCounts> inodes() {
    return pool.capacity().inodes();
  }

  @Override
  public void requireSpace(long bytes) throws IOException {
    pool.capacity().requireSpace(bytes);
  }

  @Override
  public void onDiskFull(BooleanSupplier delete) {
    pool.capacity().setSpaceReclaimer(delete);
  }

  @Override
  public String toString() {
    return description();
  }

  private interface FileAction {
    void run() throws IOException;
  }

  /** An open handle of a shared {@link PoolFile}. Adds the file's path to every error. */
  private final class Handle implements BlockDevice, AppendFile {
    private final PoolFile file;
    private final String name;
    private final AtomicBoolean closed = new AtomicBoolean();
    private volatile boolean changed;
    private volatile long sizeBytes;

    Handle(PoolFile file, String name) {
      this.file = file;
      this.name = name;
      this.sizeBytes = file.sizeBytes();
    }

    private void use(FileAction fileAction) throws IOException {
      if (closed.get() || !tree.retain(file)) throw new IOException(this + " is closed");
      pool.repairer().recordForegroundIo();
      try {
        fileAction.run();
      } catch (NoSpaceException e) {
        throw e;
      } catch (IOException e) {
        throw new IOException("%s: %s".formatted(this, e.getMessage()), e);
      } finally {
        tree.release(file);
      }
    }

    private void change(FileAction change) throws IOException {
      changed = true;
      use(change);
    }

    @Override
    public long sizeBytes() {
      return sizeBytes;
    }

    @Override
    public long refreshSize() {
      return sizeBytes = Math.max(sizeBytes, file.sizeBytes());
    }

    @Override
    public int alignmentBytes() {
      return 1;
    }

    @Override
    public void extend(long newSizeBytes) throws IOException {
      requireNoShrink(refreshSize(), newSizeBytes);
      resize(newSizeBytes);
    }

    private void resize(long newSizeBytes) throws IOException {
      change(() -> file.resize(newSizeBytes));
      sizeBytes = newSizeBytes;
    }

    @Override
    public void read(long offset, ByteBuffer into) throws IOException {
      requireRange(offset, into);
      use(() -> file.read(offset, into));
    }

    @Override
    public void write(long offset, ByteBuffer from) throws IOException {
      requireRange(offset, from);
      change(() -> file.write(offset, from));
    }

    @Override
    public void zero(long offset, long lengthBytes) throws IOException {
      requireRange(offset, lengthBytes);
      if (lengthBytes > 0) change(() -> file.zero(offset, lengthBytes));
    }

    @Override
    public long nextDataOffset(long offset) throws IOException {
      requireRange(offset, 0);
      AtomicLong next = new AtomicLong();
      use(() -> next.set(file.nextData(offset)));
      return next.get();
    }

    @Override
    public void append(ByteBuffer content) throws IOException {
      try {
        change(() -> file.append(content));
      } finally {
        refreshSize();
      }
    }

    /** The pool cannot set space aside; each of its disks has a reserve of its own instead. */
    @Override
    public void allocate(long bytes) throws IOException {
      requireSpace(bytes);
      extend(sizeBytes() + bytes);
    }

    @Override
    public void truncate(long newSizeBytes) throws IOException {
      if (newSizeBytes < 0 || newSizeBytes > sizeBytes())
        throw new IllegalArgumentException(
            "cannot truncate %s from %d bytes to %d".formatted(this, sizeBytes(), newSizeBytes));
      resize(newSizeBytes);
    }

    @Override
    public void flush() throws IOException {
      use(file::persist);
      PoolDirectory.this.sync();
    }

    @Override
    public void sync() throws IOException {
      flush();
    }

    @Override
    public void close() {
      if (closed.getAndSet(true)) return;
      try {
        if (changed && !tree.isDeleted(file)) file.persist();
      } catch (IOException e) {
        // As in a file system, only a flush promises that data has reached the disks.
        LOG.warn("unflushed writes to {} are lost: {}", this, e.getMessage());
      } finally {
        tree.release(file);
      }
    }

    @Override
    public String toString() {
      return "pool:/" + PoolNamespace.formatPath(path, name);
    }
  }
}
