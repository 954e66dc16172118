package io.backstay.fake;

import io.backstay.platform.NoSpaceException;
import java.io.IOException;
import java.nio.ByteBuffer;

/**
 * A file that a process has opened. Before every operation, it calls the hook, checks for simulated
 * errors, and checks that the process is alive.
 */
final class MemoryOpenFile {
  private final MemoryDisk disk;
  private final MemoryDisk.Mount mount;
  private final String path;
  private final MemoryFile file;
  private final int alignmentBytes;
  private boolean closed;

  MemoryOpenFile(
      MemoryDisk disk, MemoryDisk.Mount mount, String path, MemoryFile file, int alignmentBytes) {
    this.alignmentBytes = alignmentBytes;
    this.disk = disk;
    this.mount = mount;
    this.path = path;
    this.file = file;
  }

  String path() {
    return path;
  }

  int alignmentBytes() {
    return alignmentBytes;
  }

  /** Call this only while holding the disk's lock. */
  boolean isOpen() {
    return !closed && !mount.isDead();
  }

  boolean isOwnedBy(MemoryDisk.Mount process) {
    return mount.equals(process);
  }

  long sizeBytes() throws IOException {
    return operate("size", file::sizeBytes);
  }

  void read(long offset, ByteBuffer into) throws IOException {
    operate(
        "read " + offset + "+" + into.remaining(),
        () -> {
          disk.faults().read(path, offset, into.remaining());
          file.read(offset, into);
          return file;
        });
  }

  /**
   * Splits the write into two operations if that makes a visible difference, because a real kernel
   * can also be interrupted.
   */
  void write(long offset, ByteBuffer from) throws IOException {
    int length = from.remaining();
    long middle = (offset + length / 2) & -MemoryFile.CHUNK_BYTES;
    int first = middle > offset ? (int) (middle - offset) : length;
    writePart("write ", offset, from.slice(from.position(), first));
    if (first < length) {
      writePart("write-rest ", middle, from.slice(from.position() + first, length - first));
    }
    from.position(from.limit());
  }

  void zero(long offset, long lengthBytes) throws IOException {
    operate(
        "zero " + offset + "+" + lengthBytes,
        () -> {
          disk.faults().write(path, offset, lengthBytes);
          file.zero(offset, lengthBytes);
          return file;
        });
  }

  void resize(long sizeBytes) throws IOException {
    operate(
        "truncate " + sizeBytes,
        () -> {
          file.resize(sizeBytes);
          return file;
        });
  }

  /** Extends the file by chunks that use space. */
  void allocate(long bytes) throws IOException {
    operate(
        "allocate " + bytes,
        () -> {
          if (!file.allocate(bytes, disk.freeBytes()))
            throw new NoSpaceException(
                "cannot allocate %d bytes for %s: No space left on device".formatted(bytes, path));
          return file;
        });
  }

  /** Like {@link #resize}, if this is a file that can grow. */
  void extend(long newSizeBytes) throws IOException {
    operate(
        "extend " + newSizeBytes,
        () -> {
          if (file.isBlockDevice())
            throw new IOException("cannot set the size of " + path + ": Invalid argument");
          file.resize(newSizeBytes);
          return file;
        });
  }

  long nextData(long offset) throws IOException {
    return operate("next-data " + offset, () -> file.nextData(offset));
  }

  /** Does nothing, because a power loss chooses among all unflushed data. */
  void beginWriting(long offset, long lengthBytes) throws IOException {
    operate("begin-writing " + offset + "+" + lengthBytes, () -> file);
  }

  void flush() throws IOException {
    operate(
        "flush",
        () -> {
          if (disk.faults().flushFails(path)) {
            file.failFlush();
            throw new IOException("cannot flush " + path + ": Input/output error");
          }
          file.flush();
          return file;
        });
  }

  /** Allowed for a dead process, too, because its {@code finally} blocks still run. */
  void close() {
    closed = true;
  }

  private void writePart(String operation, long offset, ByteBuffer from) throws IOException {
    operate(
        operation + offset + "+" + from.remaining(),
        () -> {
          disk.faults().write(path, offset, from.remaining());
          file.write(offset, from, file.isBlockDevice() ? Long.MAX_VALUE : disk.freeBytes());
          if (from.hasRemaining()) {
            throw new NoSpaceException(
                "cannot write %d bytes at %d of %s: No space left on device"
                    .formatted(from.limit(), offset, path));
          }
          return file;
        });
  }

  private <T> T operate(String operation, MemoryDisk.Action<T> action) throws IOException {
    return disk.operate(
        mount,
        operation + " " + path,
        () -> {
          if (closed)
            throw new IOException("cannot " + operation + " of " + path + ": it is closed");
          return action.run();
        });
  }
}
