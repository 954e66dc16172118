package io.backstay.device;

import com.sun.jna.LastErrorException;
import com.sun.jna.Library;
import com.sun.jna.Memory;
import com.sun.jna.Native;
import com.sun.jna.NativeLibrary;
import com.sun.jna.Platform;
import com.sun.jna.Pointer;
import java.lang.foreign.MemorySegment;
import java.lang.ref.Reference;
import java.nio.ByteBuffer;
import java.util.Map;

/**
 * The system calls that the JDK lacks, called through JNA's direct mapping. A negative result is
 * -errno. The constants are the same on x86_64 and aarch64, except for O_DIRECTORY and O_NOFOLLOW.
 * Threads are handled by {@link LinuxFile}, not here.
 */
final class Syscalls {
  static final int O_RDONLY = 0;
  static final int O_RDWR = 2;
  static final int O_CREAT = 0100;
  static final int O_EXCL = 0200;
  static final int O_NOCTTY = 0400;
  static final int O_NONBLOCK = 04000;
  static final int O_CLOEXEC = 02000000;

  /** Refuses a symbolic link as the last path component. The value differs on aarch64. */
  static final int O_NOFOLLOW = System.getProperty("os.arch").equals("aarch64") ? 0100000 : 0400000;

  /** Opens a name without opening the file, so it has no side effects and never blocks. */
  static final int O_PATH = 010000000;

  static final int O_DIRECTORY = System.getProperty("os.arch").equals("aarch64") ? 040000 : 0200000;
  static final int O_TMPFILE = 020000000 | O_DIRECTORY;

  static final int SEEK_END = 2;
  static final int SEEK_DATA = 3;

  static final int FALLOC_KEEP_SIZE = 1;
  static final int FALLOC_PUNCH_HOLE = 2;
  static final int FALLOC_ZERO_RANGE = 16;

  static final int SYNC_FILE_RANGE_WRITE = 2;

  private static final int PROT_NONE = 0;
  private static final int PROT_READ_WRITE = 3;
  private static final int MAP_SHARED = 1;
  private static final int MAP_PRIVATE = 2;
  private static final int MAP_FIXED = 0x10;
  private static final int MAP_ANONYMOUS = 0x20;
  private static final int MAP_NORESERVE = 0x4000;

  /** Reserves address space without allocating memory. */
  static final int MAP_NOTHING = MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE;

  static final int MAP_ANONYMOUS_FIXED = MAP_PRIVATE | MAP_ANONYMOUS | MAP_FIXED;
  static final int MAP_SHARED_FIXED = MAP_SHARED | MAP_FIXED;
  static final int MADV_HUGEPAGE = 14;
  static final int MADV_COLLAPSE = 25;

  static final long FICLONE = 0x40049409L;
  static final long FIONREAD = 0x541bL;
  static final long BLKSSZGET = 0x1268L;
  static final long BLKZEROOUT = 0x127fL;

  static final int LOCK_EX = 2;
  static final int LOCK_NB = 4;

  private static final int F_SETSIG = 10;
  private static final int F_OFD_GETLK = 36;
  private static final int F_OFD_SETLK = 37;
  private static final int F_SETLEASE = 1024;
  private static final short F_RDLCK = 0;
  private static final short F_WRLCK = 1;
  private static final short F_UNLCK = 2;

  /** A signal that is ignored by default. */
  private static final int SIGURG = 23;

  /** Size of struct flock. The constants below are its field offsets. */
  private static final int FLOCK_BYTES = 32;

  private static final int FLOCK_START_AT = 8;
  private static final int FLOCK_LENGTH_AT = 16;

  private static final int RWF_NOWAIT = 8;
  private static final int MSG_NOSIGNAL = 0x4000;

  /** The two shorts of a struct pollfd, as one little-endian int. */
  private static final int POLLIN = 1;

  private static final int AT_FDCWD = -100;

  /** The C library has no wrapper for openat2. The number is the same on all architectures. */
  private static final long SYS_OPENAT2 = 437;

  private static final int RESOLVE_NO_SYMLINKS = 4;
  private static final int RENAME_NOREPLACE = 1;

  /** Size of struct statx. Only the mask and the birth time are used. */
  private static final int STATX_BYTES = 256;

  private static final int STATX_BTIME = 0x800;
  private static final int BIRTH_SECONDS_AT = 80;
  private static final int BIRTH_NANOS_AT = 88;

  /** Larger than any struct statvfs. Its first two longs are the block and fragment sizes. */
  private static final int STATVFS_BYTES = 256;

  /** Positions of f_files and f_favail among the longs of struct statvfs. */
  private static final int STATVFS_INODES = 5;

  private static final int STATVFS_FREE_INODES = 7;

  static final int EAGAIN = 11;
  static final int EBUSY = 16;
  static final int ENOENT = 2;
  static final int EPERM = 1;
  static final int EINTR = 4;
  static final int ENXIO = 6;
  static final int EACCES = 13;
  static final int EEXIST = 17;
  static final int ENODEV = 19;
  static final int ENOTDIR = 20;
  static final int EISDIR = 21;
  static final int EINVAL = 22;
  static final int ENOTTY = 25;
  static final int EFBIG = 27;
  static final int ENOSPC = 28;
  static final int EROFS = 30;
  static final int ENAMETOOLONG = 36;
  static final int ENOSYS = 38;
  static final int ELOOP = 40;
  static final int EOPNOTSUPP = 95;
  static final int EDQUOT = 122;

  private Syscalls() {}

  /**
   * The functions of the C library. JNA reads errno before the call returns, and throws it as an
   * exception. The errno therefore belongs to this call, even if the virtual thread moves to
   * another carrier thread.
   */
  @SuppressWarnings("MemberName") // JNA looks up each C function by method name
  private static final class LibC {
    static {
      Native.register(
          LibC.class,
          NativeLibrary.getInstance(
              Platform.C_LIBRARY_NAME, Map.of(Library.OPTION_STRING_ENCODING, "UTF-8")));
    }

    static native int open(String path, int flags, int mode) throws LastErrorException;

    static native long syscall(long number, int directory, String path, Pointer how, long bytes)
        throws LastErrorException;

    static native int close(int fd) throws LastErrorException;

    static native long pread(int fd, long into, long lengthBytes, long offset)
        throws LastErrorException;

    static native long pwrite(int fd, long from, long lengthBytes, long offset)
        throws LastErrorException;

    /** Declared without throws: the call fails on every cache miss, and exceptions are too slow. */
    static native long preadv2(int fd, long[] vector, int vectors, long offset, int flags);

    static native int flock(int fd, int operation) throws LastErrorException;

    static native int fcntl(int fd, int command, long argument) throws LastErrorException;

    static native long lseek(int fd, long offset, int whence) throws LastErrorException;

    static native int fallocate(int fd, int mode, long offset, long lengthBytes)
        throws LastErrorException;

    static native int sync_file_range(int fd, long offset, long lengthBytes, int flags)
        throws LastErrorException;

    static native int ftruncate(int fd, long sizeBytes) throws LastErrorException;

    static native int fdatasync(int fd) throws LastErrorException;

    static native int fsync(int fd) throws LastErrorException;

    static native int statx(int directory, String path, int flags, int mask, Memory answer)
        throws LastErrorException;

    static native int renameat2(int fromFd, String from, int toFd, String to, int flags)
        throws LastErrorException;

    static native int fstatvfs(int fd, Memory answer) throws LastErrorException;

    static native int statvfs(String path, long[] answer) throws LastErrorException;

    static native int ioctl(int fd, long request, long argument) throws LastErrorException;

    static native long mmap(
        long address, long lengthBytes, int protection, int flags, int fd, long offset)
        throws LastErrorException;

    static native int munmap(long address, long lengthBytes) throws LastErrorException;

    static native int madvise(long address, long lengthBytes, int advice) throws LastErrorException;

    static native int socket(int family, int type, int protocol) throws LastErrorException;

    static native int connect(int fd, byte[] address, int lengthBytes) throws LastErrorException;

    static native long send(int fd, byte[] from, long lengthBytes, int flags)
        throws LastErrorException;

    static native long recv(int fd, byte[] into, long lengthBytes, int flags)
        throws LastErrorException;

    static native int poll(int[] descriptors, long count, int timeoutMillis)
        throws LastErrorException;

    static native int prctl(int option, long second, long third, long fourth, long fifth)
        throws LastErrorException;

    static native String strerror(int errno);
  }

  private interface Invocation {
    long run() throws LastErrorException;
  }

  private static long call(Invocation invocation) {
    try {
      return invocation.run();
    } catch (LastErrorException e) {
      return -e.getErrorCode();
    }
  }

  static int open(String path, int flags, int mode) {
    return (int) call(() -> LibC.open(path, flags, mode));
  }

  static int close(int fd) {
    return (int) call(() -> LibC.close(fd));
  }

  /** Reads into the buffer without advancing its position. Heap buffers are copied. */
  static long pread(int fd, ByteBuffer into, long offset) {
    if (into.isDirect())
      return withAddress(into, address -> LibC.pread(fd, address, into.remaining(), offset));
    ByteBuffer copy = ByteBuffer.allocateDirect(into.remaining());
    long got = pread(fd, copy, offset);
    if (got > 0) into.put(into.position(), copy, 0, (int) got);
    return got;
  }

  /** Writes from the buffer without advancing its position. Heap buffers are copied. */
  static long pwrite(int fd, ByteBuffer from, long offset) {
    if (from.isDirect())
      return withAddress(from, address -> LibC.pwrite(fd, address, from.remaining(), offset));
    return pwrite(
        fd, ByteBuffer.allocateDirect(from.remaining()).put(from.duplicate()).flip(), offset);
  }

  /**
   * Reads only cached data into a direct buffer, without advancing the buffer's position. Returns
   * -1 if nothing is cached, or on any error.
   */
  static long readCached(int fd, ByteBuffer into, long offset) {
    return withAddress(
        into,
        address -> LibC.preadv2(fd, new long[] {address, into.remaining()}, 1, offset, RWF_NOWAIT));
  }

  /** Fails with ELOOP if any path component is a symbolic link, and ENOSYS before Linux 5.6. */
  static int openWithoutLinks(String path, int flags, int mode) {
    return (int)
        call(() -> {
          try (Memory how = new Memory(3L * Long.BYTES)) {
            how.setLong(0, flags);
            how.setLong(Long.BYTES, (flags & O_CREAT) == 0 ? 0 : mode);
            how.setLong(2L * Long.BYTES, RESOLVE_NO_SYMLINKS);
            return LibC.syscall(SYS_OPENAT2, AT_FDCWD, path, how, how.size());
          }
        });
  }

  static int flock(int fd, int operation) {
    return (int) call(() -> LibC.flock(fd, operation));
  }

  /**
   * Requests a read lease, which the kernel grants only if no process has the file open for
   * writing. Returns 0, or -EAGAIN if there is a writer. Our own descriptor must be read-only.
   */
  static int acquireReadLease(int fd) {
    // Use a harmless signal: the default one would kill this process if another process opened the
    // file during the lease.
    int signal = (int) call(() -> LibC.fcntl(fd, F_SETSIG, SIGURG));
    if (signal < 0) return signal;
    int leased = (int) call(() -> LibC.fcntl(fd, F_SETLEASE, F_RDLCK));
    return leased < 0 ? leased : (int) call(() -> LibC.fcntl(fd, F_SETLEASE, F_UNLCK));
  }

  /** Takes a shared lock on one byte. It is released when the file is closed. */
  static int lockByte(int fd, long at) {
    return (int) call(() -> lock(fd, F_OFD_SETLK, F_RDLCK, at, 1));
  }

  /** Returns 1 if another open file has any lock in the range, otherwise 0. */
  static int isAnyLocked(int fd, long from, long lengthBytes) {
    return (int) call(() -> lock(fd, F_OFD_GETLK, F_WRLCK, from, lengthBytes));
  }

  /** Returns 1 if another open file has an exclusive lock on any byte, otherwise 0. */
  static int isLockedExclusively(int fd) {
    return (int) call(() -> lock(fd, F_OFD_GETLK, F_RDLCK, 0, 0));
  }

  private static int lock(int fd, int command, short type, long from, long lengthBytes) {
    try (Memory lock = new Memory(FLOCK_BYTES)) {
      lock.clear();
      lock.setShort(0, type);
      lock.setLong(FLOCK_START_AT, from);
      lock.setLong(FLOCK_LENGTH_AT, lengthBytes);
      LibC.fcntl(fd, command, address(lock));
      return command == F_OFD_GETLK && lock.getShort(0) != F_UNLCK ? 1 : 0;
    }
  }

  static long lseek(int fd, long offset, int whence) {
    return call(() -> LibC.lseek(fd, offset, whence));
  }

  static int fallocate(int fd, int mode, long offset, long lengthBytes) {
    return (int) call(() -> LibC.fallocate(fd, mode, offset, lengthBytes));
  }

  static int syncFileRange(int fd, long offset, long lengthBytes, int flags) {
    return (int) call(() -> LibC.sync_file_range(fd, offset, lengthBytes, flags));
  }

  static int ftruncate(int fd, long sizeBytes) {
    return (int) call(() -> LibC.ftruncate(fd, sizeBytes));
  }

  static int fdatasync(int fd) {
    return (int) call(() -> LibC.fdatasync(fd));
  }

  static int fsync(int fd) {
    return (int) call(() -> LibC.fsync(fd));
  }

  /**
   * Maps the start of a file, or only reserves address space if {@code fd} is -1.
   *
   * @return the address
   */
  static long mmap(long address, long lengthBytes, int flags, int fd) {
    int protection = flags == MAP_NOTHING ? PROT_NONE : PROT_READ_WRITE;
    return call(() -> LibC.mmap(address, lengthBytes, protection, flags, fd, 0));
  }

  static int munmap(long address, long lengthBytes) {
    return (int) call(() -> LibC.munmap(address, lengthBytes));
  }

  static int madvise(ByteBuffer memory, int advice) {
    return (int) withAddress(memory, address -> LibC.madvise(address, memory.remaining(), advice));
  }

  /** The file's creation time in nanoseconds since 1970; 0 if its file system does not store it. */
  static long creationTimeNanos(String path) {
    return call(() -> {
      try (Memory answer = new Memory(STATX_BYTES)) {
        LibC.statx(AT_FDCWD, path, 0, STATX_BTIME, answer);
        if ((answer.getInt(0) & STATX_BTIME) == 0) return 0;
        return Math.addExact(
            Math.multiplyExact(answer.getLong(BIRTH_SECONDS_AT), 1_000_000_000L),
            answer.getInt(BIRTH_NANOS_AT));
      }
    });
  }

  /**
   * Renames a file without replacing another one. Fails with EEXIST if the new name exists, and
   * with EINVAL if the file system does not support such a rename.
   */
  static int renameNoReplace(String from, String to) {
    return (int) call(() -> LibC.renameat2(AT_FDCWD, from, AT_FDCWD, to, RENAME_NOREPLACE));
  }

  /** Fragment size of the file system, which the JDK uses as the alignment for direct IO. */
  static long fragmentBytes(int fd) {
    return call(() -> {
      try (Memory answer = new Memory(STATVFS_BYTES)) {
        LibC.fstatvfs(fd, answer);
        return answer.getLong(Long.BYTES);
      }
    });
  }

  /** Stores a file system's free and total inode counts in {@code freeAndTotal}. */
  static long readInodeCounts(String path, long[] freeAndTotal) {
    return call(() -> {
      long[] answer = new long[STATVFS_BYTES / Long.BYTES];
      LibC.statvfs(path, answer);
      freeAndTotal[0] = answer[STATVFS_FREE_INODES];
      freeAndTotal[1] = answer[STATVFS_INODES];
      return 0;
    });
  }

  /** An ioctl that returns a positive int. */
  static long ioctlReadInt(int fd, long request) {
    return call(() -> {
      try (Memory answer = new Memory(Long.BYTES)) {
        LibC.ioctl(fd, request, address(answer));
        return answer.getInt(0);
      }
    });
  }

  static int ioctlRange(int fd, long request, long offset, long lengthBytes) {
    return (int)
        call(() -> {
          try (Memory range = new Memory(2 * Long.BYTES)) {
            range.setLong(0, offset);
            range.setLong(Long.BYTES, lengthBytes);
            return LibC.ioctl(fd, request, address(range));
          }
        });
  }

  static int ioctlWithValue(int fd, long request, long number) {
    return (int) call(() -> LibC.ioctl(fd, request, number));
  }

  static int socket(int family, int type, int protocol) {
    return (int) call(() -> LibC.socket(family, type | O_CLOEXEC, protocol));
  }

  static int connect(int fd, byte[] address) {
    return (int) call(() -> LibC.connect(fd, address, address.length));
  }

  static int send(int fd, byte[] from) {
    return (int) call(() -> LibC.send(fd, from, from.length, MSG_NOSIGNAL));
  }

  static int recv(int fd, byte[] into) {
    return (int) call(() -> LibC.recv(fd, into, into.length, 0));
  }

  /** Returns 1 as soon as a read would not block, or 0 after the timeout. */
  static int awaitReadable(int fd, int timeoutMillis) {
    return (int) call(() -> LibC.poll(new int[] {fd, POLLIN}, 1, timeoutMillis));
  }

  static int prctl(int option, long argument) {
    return (int) call(() -> LibC.prctl(option, argument, 0, 0, 0));
  }

  /** The C library's text for an errno, as in the JDK's own IOExceptions. */
  static String errorText(int errno) {
    return LibC.strerror(errno);
  }

  private static long address(Memory memory) {
    return Pointer.nativeValue(memory);
  }

  private interface BufferAddressCall {
    long run(long address) throws LastErrorException;
  }

  /** Passes the address of the buffer's position to the function. Keeps the buffer reachable. */
  private static long withAddress(ByteBuffer direct, BufferAddressCall invocation) {
    try {
      return invocation.run(MemorySegment.ofBuffer(direct).address());
    } catch (LastErrorException e) {
      return -e.getErrorCode();
    } finally {
      Reference.reachabilityFence(direct);
    }
  }
}
