package io.backstay.device;

import com.sun.jna.Pointer;
import io.backstay.platform.BufferPool;
import java.io.IOException;
import java.lang.ref.Cleaner;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/**
 * Buffers in huge pages, for faster direct IO. A disk gets a list of the physically contiguous
 * pieces of a buffer. With pages of 4 KiB, a write of 1 MiB has 256 pieces, which a virtual disk
 * processes one by one. With pages of 2 MiB, the write has one piece. (In one VM, fio wrote 580
 * MiB/s with small pages and 1400 with huge ones.)
 *
 * <p>Most hosts provide huge pages only on request, and the JDK requests them only for its heap. If
 * there are none, small pages are used. The memory is unmapped only once none of its buffers is
 * reachable, because reading unmapped memory would crash the process. This memory does not count
 * towards the JVM's direct memory limit.
 */
public final class HugePageAllocator {
  private static final long PAGE_BYTES = 2L << 20;
  private static final Cleaner CLEANER = Cleaner.create();

  private interface Mapper {
    /** Maps the memory over an existing mapping at this address. Returns -errno on failure. */
    long mapAt(long address) throws IOException;
  }

  private HugePageAllocator() {}

  /** Zeroed memory, aligned for direct IO. Large buffers get huge pages. */
  public static ByteBuffer allocate(int bytes) {
    if (bytes < PAGE_BYTES) return BufferPool.allocateAligned(bytes);
    try {
      ByteBuffer memory =
          aligned(
              bytes, address -> Syscalls.mmap(address, bytes, Syscalls.MAP_ANONYMOUS_FIXED, -1));
      // Must precede the first access, which is when the kernel allocates each 2 MiB page.
      Syscalls.madvise(memory, Syscalls.MADV_HUGEPAGE);
      return memory;
    } catch (IOException e) {
      return BufferPool.allocateAligned(bytes);
    }
  }

  /** Maps the start of a file. Writes to this memory change the file. */
  static ByteBuffer map(LinuxFile file, int bytes) throws IOException {
    ByteBuffer memory = aligned(bytes, address -> file.map(address, bytes));
    // An in-memory file system uses small pages by default.
    if (bytes >= PAGE_BYTES) Syscalls.madvise(memory, Syscalls.MADV_COLLAPSE);
    return memory;
  }

  /** Over-allocates by one page, then unmaps the unaligned head and tail. */
  private static ByteBuffer aligned(int bytes, Mapper mapping) throws IOException {
    long taken = bytes + PAGE_BYTES;
    long first = checked(bytes, Syscalls.mmap(0, taken, Syscalls.MAP_NOTHING, -1));
    long start = first + PAGE_BYTES - 1 & -PAGE_BYTES;
    try {
      checked(bytes, mapping.mapAt(start));
    } catch (IOException e) {
      Syscalls.munmap(first, taken);
      throw e;
    }
    long end = start + bytes;
    if (start > first) Syscalls.munmap(first, start - first);
    if (first + taken > end) Syscalls.munmap(end, first + taken - end);
    ByteBuffer memory = new Pointer(start).getByteBuffer(0, bytes).order(ByteOrder.BIG_ENDIAN);
    // Each slice refers to this buffer, so the memory stays mapped while a slice is in use.
    CLEANER.register(memory, () -> Syscalls.munmap(start, bytes));
    return memory;
  }

  private static long checked(int bytes, long result) throws IOException {
    if (result >= 0) return result;
    throw new IOException(
        "cannot map %d bytes of memory: %s".formatted(bytes, Syscalls.errorText((int) -result)));
  }
}
