package io.backstay.device;

import io.backstay.platform.DeviceInUseException;
import io.backstay.platform.NoSpaceException;
import io.backstay.platform.UnusablePathException;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.AccessDeniedException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReentrantReadWriteLock;

/**
 * A file descriptor, for all work on files except bulk reads and writes. Errors name the attempted
 * action, the path and the cause. Thread-safe: closing waits for calls in progress, because the
 * kernel reuses descriptor numbers.
 */
final class LinuxFile implements Closeable {
  /** Signals may interrupt a call. This many interruptions in a row indicate an error. */
  private static final int INTERRUPTED_CALLS_MAX = 1000;

  /** Longer ranges are zeroed in steps, so that no single call takes minutes. */
  private static final long ZERO_STEP_BYTES = 1L << 30;

  /** Maximum size of one read or write, because heap buffers are copied to native memory. */
  private static final int PIECE_BYTES = 1 << 20;

  /** Errors caused by the file or file system, which a retry will not fix. */
  private static final List<Integer> UNUSABLE =
      List.of(
          Syscalls.ENOTDIR,
          Syscalls.EISDIR,
          Syscalls.EFBIG,
          Syscalls.EROFS,
          Syscalls.ENAMETOOLONG,
          Syscalls.ELOOP);

  /** Without O_NONBLOCK, opening a named pipe would block forever. Files and devices ignore it. */
  private static final int COMMON_FLAGS =
      Syscalls.O_CLOEXEC | Syscalls.O_NOCTTY | Syscalls.O_NONBLOCK;

  private static final int OWNER_ONLY = 0600;

  private final String path;
  private final int fd;
  private final ReentrantReadWriteLock closing = new ReentrantReadWriteLock();
  private boolean closed;

  private LinuxFile(String path, int fd) {
    this.path = path;
    this.fd = fd;
  }

  private interface SystemCall {
    /** Returns a negative errno on failure. */
    long run();
  }

  /**
   * @param flags O_RDONLY, O_RDWR, O_CREAT, O_EXCL, O_TMPFILE
   */
  static LinuxFile open(String path, int flags) throws IOException {
    return open(path, flags, path);
  }

  /** Like {@link #open(String, int)}, with another path for error messages. */
  static LinuxFile open(String path, int flags, String description) throws IOException {
    return NativeCallExecutor.call(() -> {
      long result = retryOnEintr(() -> Syscalls.open(path, flags | COMMON_FLAGS, OWNER_ONLY));
      return new LinuxFile(description, (int) checkResult("open", description, result));
    });
  }

  /**
   * Opens a file for writing. Unlike {@link #open}, fails if a path component has become a symbolic
   * link.
   *
   * @param real the path as resolved by {@link SafeLinkResolver}
   */
  static LinuxFile openToWrite(Path real, int flags) throws IOException {
    String path = real.toString();
    return NativeCallExecutor.call(() -> {
      long result =
          retryOnEintr(() -> Syscalls.openWithoutLinks(path, flags | COMMON_FLAGS, OWNER_ONLY));
      if (result == -Syscalls.ENOSYS) return open(path, flags | Syscalls.O_NOFOLLOW);
      return new LinuxFile(path, (int) checkResult("open", path, result));
    });
  }

  /** Opens a new unnamed file for reading and writing. Fails if the file system lacks support. */
  static LinuxFile openUnnamed(String directory, String description) throws IOException {
    return NativeCallExecutor.call(() ->
        new LinuxFile(
            description, (int) openDescriptor(directory, Syscalls.O_RDWR | Syscalls.O_TMPFILE)));
  }

  /**
   * Renames a file; fails if the new name exists. The rename is durable after a directory fsync.
   */
  static void renameNoReplace(String from, String to) throws IOException {
    NativeCallExecutor.call(() -> {
      long result = retryOnEintr(() -> Syscalls.renameNoReplace(from, to));
      if (result != -Syscalls.EINVAL && result != -Syscalls.ENOSYS)
        return checkResult("rename " + from + " to", to, result);
      // Fall back to link and delete, which also never replaces an existing file.
      Files.createLink(Path.of(to), Path.of(from));
      Files.delete(Path.of(from));
      return 0L;
    });
  }

  static void syncDirectory(String path) throws IOException {
    try (LinuxFile directory = open(path, Syscalls.O_RDONLY)) {
      directory.call("sync directory", () -> Syscalls.fsync(directory.fd));
    }
  }

  /** Whether the JDK's exception means a full disk. The exception has a message but no errno. */
  static boolean isNoSpaceError(IOException e) {
    String text = e instanceof FileSystemException f ? f.getReason() : e.getMessage();
    return Syscalls.errorText(Syscalls.ENOSPC).equals(text)
        || Syscalls.errorText(Syscalls.EDQUOT).equals(text);
  }

  /** Whether the JDK's exception means that the path can never be used. */
  static boolean isUnusablePathError(FileSystemException e) {
    // Match by prefix, because the message for ELOOP is longer.
    String reason = String.valueOf(e.getReason());
    return UNUSABLE.stream().anyMatch(errno -> reason.startsWith(Syscalls.errorText(errno)));
  }

  String path() {
    return path;
  }

  /** Maps the start of the file over an existing mapping. Returns the address or -errno. */
  long map(long address, int bytes) throws IOException {
    return callUnchecked(() -> Syscalls.mmap(address, bytes, Syscalls.MAP_SHARED_FIXED, fd));
  }

  /** A path through which this file can be reopened, even if it has no name. */
  String pathOfDescriptor() {
    return "/proc/self/fd/" + fd;
  }

  /** Whether the file belongs to the user of this process and has only one hard link. */
  boolean isExclusivelyOwned() throws IOException {
    Map<String, Object> found = Files.readAttributes(Path.of(pathOfDescriptor()), "unix:uid,nlink");
    return (int) found.get("uid") == SafeLinkResolver.currentUid() && (int) found.get("nlink") == 1;
  }

  long sizeBytes() throws IOException {
    return call("find the size of", () -> Syscalls.lseek(fd, 0, Syscalls.SEEK_END));
  }

  void resize(long sizeBytes) throws IOException {
    call(
        "set the size (%d bytes) of".formatted(sizeBytes), () -> Syscalls.ftruncate(fd, sizeBytes));
  }

  /** Makes the data and the size durable. */
  void flush() throws IOException {
    call("flush", () -> Syscalls.fdatasync(fd));
  }

  /**
   * Asks the kernel to start writeback of a range. Errors are ignored: nothing is durable before
   * {@link #flush}, which reports any errors.
   */
  void startWriteback(long offset, long lengthBytes) throws IOException {
    callUnchecked(
        () -> Syscalls.syncFileRange(fd, offset, lengthBytes, Syscalls.SYNC_FILE_RANGE_WRITE));
  }

  long fragmentBytes() throws IOException {
    return call("find the block size of", () -> Syscalls.fragmentBytes(fd));
  }

  /** Logical sector size. Only for a block device. */
  long sectorBytes() throws IOException {
    return call("find the sector size of", () -> Syscalls.ioctlReadInt(fd, Syscalls.BLKSSZGET));
  }

  /**
   * Takes an exclusive lock, which is released when the file is closed. Returns false if another
   * open file, in any process, holds the lock.
   */
  boolean tryLockExclusive() throws IOException {
    long result = callUnchecked(() -> Syscalls.flock(fd, Syscalls.LOCK_EX | Syscalls.LOCK_NB));
    if (result == -Syscalls.EAGAIN) return false;
    checkResult("lock", result);
    return true;
  }

  /**
   * Whether a process has the file open for writing. This file must be open read-only. Empty if the
   * file system cannot tell.
   */
  Optional<Boolean> hasWriter() throws IOException {
    long result = callUnchecked(() -> Syscalls.acquireReadLease(fd));
    if (result == 0) return Optional.of(false);
    return result == -Syscalls.EAGAIN ? Optional.of(true) : Optional.empty();
  }

  /**
   * Takes the locks that QEMU takes on a writable disk, so that QEMU and Backstay detect each
   * other.
   *
   * @return false if another open file holds these locks or forbids writes; otherwise true, even if
   *     the file system does not support such locks
   */
  boolean tryLockAsQemuImage() throws IOException {
    for (long at : QemuImageLocks.TAKEN) {
      long result = callUnchecked(() -> Syscalls.lockByte(fd, at));
      if (result < 0) return result != -Syscalls.EAGAIN;
    }
    for (long at : QemuImageLocks.EXCLUDED)
      if (callUnchecked(() -> Syscalls.isAnyLocked(fd, at, 1)) > 0) return false;
    return callUnchecked(() -> Syscalls.isLockedExclusively(fd)) <= 0;
  }

  /** Fills the buffer from the page cache. False on a miss, or if the file system cannot tell. */
  boolean readCached(long offset, ByteBuffer into) throws IOException {
    closing.readLock().lock();
    try {
      if (closed) throw new IOException("cannot use " + path + ": it is closed");
      long got = Syscalls.readCached(fd, into, offset);
      if (got < into.remaining()) return false;
      into.position(into.limit());
      return true;
    } finally {
      closing.readLock().unlock();
    }
  }

  void allocate(long sizeBytes) throws IOException {
    call(
        "allocate %d bytes for".formatted(sizeBytes),
        () -> Syscalls.fallocate(fd, 0, 0, sizeBytes));
  }

  /** Reads some bytes. Returns 0 at the end of the file. */
  int read(long offset, ByteBuffer into) throws IOException {
    ByteBuffer piece = piece(into);
    int got =
        (int)
            call(
                "read %d bytes at offset %d of".formatted(piece.remaining(), offset),
                () -> Syscalls.pread(fd, piece, offset));
    into.position(into.position() + got);
    return got;
  }

  /** Writes all remaining bytes, or fails. */
  void write(long offset, ByteBuffer from) throws IOException {
    long at = offset;
    while (from.hasRemaining()) at += writeSome(at, from);
  }

  /**
   * Makes a range read as zeroes and frees its space if possible. This never uses a plain discard,
   * which may leave the old data readable. Returns false, with nothing changed, if the file system
   * cannot zero ranges; the caller must then write zeroes.
   */
  boolean zero(long offset, long lengthBytes) throws IOException {
    long end = offset + lengthBytes;
    for (long at = offset; at < end; at += ZERO_STEP_BYTES) {
      if (!zeroStep(at, Math.min(ZERO_STEP_BYTES, end - at))) return false;
    }
    return true;
  }

  /** The first data byte at or after the offset; if none, the {@code otherwise} argument. */
  long nextDataOffset(long offset, long otherwise) throws IOException {
    long result = callUnchecked(() -> Syscalls.lseek(fd, offset, Syscalls.SEEK_DATA));
    if (result == -Syscalls.ENXIO) return otherwise;
    return result == -Syscalls.EINVAL || result == -Syscalls.EOPNOTSUPP
        ? offset
        : checkResult("look for data at offset %d of".formatted(offset), result);
  }

  /** Makes this file a reflink clone of another. False if the file system does not support this. */
  boolean reflinkFrom(LinuxFile source) throws IOException {
    source.closing.readLock().lock();
    try {
      if (source.closed) throw new IOException("cannot clone " + source.path + ": it is closed");
      return callUnchecked(() -> Syscalls.ioctlWithValue(fd, Syscalls.FICLONE, source.fd)) == 0;
    } finally {
      source.closing.readLock().unlock();
    }
  }

  @Override
  public void close() throws IOException {
    Lock lock = closing.writeLock();
    lock.lock();
    try {
      if (closed) return;
      closed = true;
      // Linux frees the descriptor even if close fails, so close is never retried.
      NativeCallExecutor.call(() -> checkResult("close", Syscalls.close(fd)));
    } finally {
      lock.unlock();
    }
  }

  @Override
  public String toString() {
    return path;
  }

  private int writeSome(long offset, ByteBuffer from) throws IOException {
    ByteBuffer piece = piece(from);
    int put =
        (int)
            call(
                "write %d bytes at offset %d of".formatted(piece.remaining(), offset),
                () -> Syscalls.pwrite(fd, piece, offset));
    from.position(from.position() + put);
    return put;
  }

  private static ByteBuffer piece(ByteBuffer bytes) {
    return bytes.slice(bytes.position(), Math.min(bytes.remaining(), PIECE_BYTES));
  }

  private boolean zeroStep(long offset, long lengthBytes) throws IOException {
    int punch = Syscalls.FALLOC_PUNCH_HOLE | Syscalls.FALLOC_KEEP_SIZE;
    int zero = Syscalls.FALLOC_ZERO_RANGE | Syscalls.FALLOC_KEEP_SIZE;
    return tryZero(offset, lengthBytes, () -> Syscalls.fallocate(fd, punch, offset, lengthBytes))
        || tryZero(offset, lengthBytes, () -> Syscalls.fallocate(fd, zero, offset, lengthBytes))
        || tryZero(
            offset,
            lengthBytes,
            () -> Syscalls.ioctlRange(fd, Syscalls.BLKZEROOUT, offset, lengthBytes));
  }

  private boolean tryZero(long offset, long lengthBytes, SystemCall call) throws IOException {
    long result = callUnchecked(call);
    if (isUnsupported(result)) return false;
    checkResult("zero %d bytes at offset %d of".formatted(lengthBytes, offset), result);
    return true;
  }

  private static boolean isUnsupported(long result) {
    return result == -Syscalls.EOPNOTSUPP
        || result == -Syscalls.ENOSYS
        || result == -Syscalls.ENODEV
        || result == -Syscalls.ENOTTY
        || result == -Syscalls.EINVAL;
  }

  private static long openDescriptor(String path, int flags) throws IOException {
    return checkResult(
        "open", path, retryOnEintr(() -> Syscalls.open(path, flags | COMMON_FLAGS, OWNER_ONLY)));
  }

  private long call(String attempted, SystemCall call) throws IOException {
    return checkResult(attempted, callUnchecked(call));
  }

  /** Returns -errno on failure instead of throwing. */
  private long callUnchecked(SystemCall call) throws IOException {
    closing.readLock().lock();
    try {
      if (closed) throw new IOException("cannot use " + path + ": it is closed");
      return NativeCallExecutor.call(() -> retryOnEintr(call));
    } finally {
      closing.readLock().unlock();
    }
  }

  private static long retryOnEintr(SystemCall call) {
    long result = call.run();
    for (int i = 0; result == -Syscalls.EINTR && i < INTERRUPTED_CALLS_MAX; i++)
      result = call.run();
    return result;
  }

  private long checkResult(String attempted, long result) throws IOException {
    return checkResult(attempted, path, result);
  }

  private static long checkResult(String attempted, String path, long result) throws IOException {
    if (result >= 0) return result;
    throw failure(attempted, path, (int) -result);
  }

  /** The only place that converts an errno to an exception. */
  private static IOException failure(String attempted, String path, int errno) {
    String cause = Syscalls.errorText(errno);
    return switch (errno) {
      case Syscalls.ENOENT -> new NoSuchFileException(path, null, cause);
      case Syscalls.EEXIST -> new FileAlreadyExistsException(path, null, cause);
      case Syscalls.EACCES, Syscalls.EPERM ->
          new AccessDeniedException(path, null, "cannot " + attempted + " it: " + cause);
      case Syscalls.ENOSPC, Syscalls.EDQUOT ->
          new NoSpaceException("cannot %s %s: %s".formatted(attempted, path, cause));
      case Syscalls.EBUSY ->
          new DeviceInUseException("cannot %s %s: %s".formatted(attempted, path, cause));
      default -> {
        String message = "cannot %s %s: %s".formatted(attempted, path, cause);
        yield UNUSABLE.contains(errno)
            ? new UnusablePathException(message)
            : new IOException(message);
      }
    };
  }
}
