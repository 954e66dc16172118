package io.backstay.net;

import io.backstay.device.HugePageAllocator;
import io.backstay.platform.CloseableLock;
import io.backstay.wire.Payload;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/**
 * The memory for received payloads. It is aligned for direct IO, so an archive can write payloads
 * to disk without a copy. All channels of a process share this memory. If it runs out, the channels
 * stop reading until a payload is closed. Thread-safe.
 *
 * <p>Memory is allocated in chunks of 4 MiB, the size of the largest payload, and never freed. Each
 * payload gets consecutive blocks of 64 KiB from a chunk; a bitmap tracks the chunk's free blocks.
 * (Netty's own pool aligns memory only if it may use sun.misc.Unsafe.)
 */
final class PayloadAllocator {
  private static final int CHUNK_BLOCKS = Long.SIZE;
  private static final int CHUNK_BYTES = CHUNK_BLOCKS * Payload.CHECKSUM_BLOCK;

  static {
    if (CHUNK_BYTES != Payload.BYTES_MAX) throw new IllegalStateException("one chunk, one payload");
  }

  private final int chunksMax;
  private final int reservedBlocks;
  private final CloseableLock lock = new CloseableLock();
  private final List<Chunk> chunks = new ArrayList<>();
  private final Set<Runnable> waiters = new LinkedHashSet<>();
  private int usedBlocks;
  private int buffersInUse;

  private static final class Chunk {
    final ByteBuffer memory = HugePageAllocator.allocate(CHUNK_BYTES);
    long free = -1;
  }

  enum Priority {
    /**
     * The channel has no buffer yet, and its receiver is waiting. A quarter of the memory is
     * reserved for such requests, so that every channel can make progress.
     */
    FIRST,
    FURTHER
  }

  /** A leased buffer, which must be released exactly once. */
  record Lease(ByteBuffer buffer, Runnable release) {}

  /**
   * @param bytes rounded up to whole chunks
   */
  PayloadAllocator(long bytes) {
    this.chunksMax = Math.toIntExact((bytes + CHUNK_BYTES - 1) / CHUNK_BYTES);
    this.reservedBlocks = chunksMax * CHUNK_BLOCKS / 4;
  }

  /**
   * Takes a buffer of exactly this size. If none is available, {@code onAvailable} is called once,
   * as soon as a buffer is released. The callback must not block.
   *
   * @param bytes 1 to {@link Payload#BYTES_MAX}
   */
  Optional<Lease> tryAllocate(int bytes, Priority priority, Runnable onAvailable) {
    int blocks = Payload.blockCount(bytes);
    try (var _ = lock.acquire()) {
      int usable = chunksMax * CHUNK_BLOCKS - (priority == Priority.FIRST ? 0 : reservedBlocks);
      if (usedBlocks + blocks <= usable) {
        Optional<Lease> found = find(blocks, bytes);
        if (found.isPresent()) return found;
      }
      waiters.add(onAvailable);
      return Optional.empty();
    }
  }

  private Optional<Lease> find(int blocks, int bytes) {
    for (Chunk chunk : chunks) {
      long begins = freeRunMask(chunk.free, blocks);
      if (begins != 0) return Optional.of(lease(chunk, begins, blocks, bytes));
    }
    if (chunks.size() == chunksMax) return Optional.empty();
    Chunk fresh = new Chunk();
    chunks.add(fresh);
    return Optional.of(lease(fresh, 1, blocks, bytes));
  }

  /** Bit i of the result is set if {@code free} has {@code length} consecutive 1s starting at i. */
  static long freeRunMask(long free, int length) {
    long begins = free;
    for (int known = 1; known < length; ) {
      int more = Math.min(known, length - known);
      begins &= begins >>> more;
      known += more;
    }
    return begins;
  }

  private Lease lease(Chunk chunk, long begins, int blocks, int bytes) {
    int first = Long.numberOfTrailingZeros(begins);
    long mask = -1L >>> (CHUNK_BLOCKS - blocks) << first;
    chunk.free &= ~mask;
    usedBlocks += blocks;
    buffersInUse++;
    return new Lease(
        chunk.memory.slice(first * Payload.CHECKSUM_BLOCK, bytes),
        () -> release(chunk, mask, blocks));
  }

  private void release(Chunk chunk, long mask, int blocks) {
    ArrayDeque<Runnable> woken;
    try (var _ = lock.acquire()) {
      if ((chunk.free & mask) != 0) throw new IllegalStateException("a buffer was released twice");
      chunk.free |= mask;
      usedBlocks -= blocks;
      buffersInUse--;
      woken = new ArrayDeque<>(waiters);
      waiters.clear();
    }
    woken.forEach(Runnable::run);
  }

  int buffersInUse() {
    try (var _ = lock.acquire()) {
      return buffersInUse;
    }
  }
}
