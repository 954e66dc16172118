package io.backstay.archive.diffs;

import io.backstay.platform.BufferPool;
import io.backstay.wdiff.DiffSidecar;
import io.backstay.wire.Payload;
import java.io.InterruptedIOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * The memory for reading chains of diffs. All readers in an archive share this memory, so its size
 * does not depend on chain length or the number of readers. A single reader can use all of it.
 * Readers do not see each other's data, and a chain's data is evicted when the chain is closed.
 */
public final class ChainReadCache {
  private static final int CACHED_BLOCKS = 640;

  /** 64 KiB reads have only half the throughput of 256 KiB reads. */
  private static final int READ_AHEAD_BLOCKS_MAX = 8;

  static final int READ_AHEAD_CONCURRENCY = 8;

  /** Maximum number of blocks that are being read, or have been read and are still in use. */
  private static final int BLOCKS_IN_FLIGHT = READ_AHEAD_CONCURRENCY * READ_AHEAD_BLOCKS_MAX + 32;

  /** Additional blocks for reads without read-ahead. */
  private static final int BLOCKS_OF_OTHERS = 64;

  /** Each diff caches half of its read-ahead, plus the current block and its two neighbours. */
  private static final int CACHED_BESIDE_READ_AHEAD = 3;

  private static final long PAYLOAD_BYTES = 16 << 20;
  private static final long PAGE_BYTES = 8 << 20;

  private static final long APPLIED_BYTES = 1 << 20;
  private static final long SEGMENT_BYTES = 6 << 20;
  private static final long SIDECAR_BYTES = 6 << 20;
  private static final long BUNDLE_TABLE_BYTES = 3 << 20;

  /** Approximate sizes in memory. */
  private static final int CUT_BYTES = 250;

  private static final int SIDECAR_BASE_BYTES = 1000;

  private final int cachedBlocks;
  private final BlockBufferPool memory;
  private final AtomicInteger sequentialDiffs = new AtomicInteger();

  final SharedCache<OwnedKey<DiffBlockReader.BlockId>, ByteBuffer> blocks;

  /** Decompressed payloads that have only been partly used so far. */
  final SharedCache<OwnedKey<PayloadReader.CacheKey>, byte[]> payloads =
      new SharedCache<>(PAYLOAD_BYTES, payload -> payload.length);

  final SharedCache<OwnedKey<Long>, ByteBuffer> pages =
      new SharedCache<>(PAGE_BYTES, page -> ExtentIndex.PAGE_BYTES);

  final SharedCache<DiffListSegment, DiffListSegmentFormat.Entries> segments =
      new SharedCache<>(SEGMENT_BYTES, DiffListSegmentFormat.Entries::sizeBytes);

  /** Sidecars of merged diffs, by {@link StoredDiff#fingerprint}. */
  final SharedCache<Long, DiffSidecar> merged =
      new SharedCache<>(
          SIDECAR_BYTES,
          sidecar ->
              SIDECAR_BASE_BYTES
                  + (long) sidecar.cuts().size() * CUT_BYTES
                  + sidecar.checksums().size()
                  + sidecar.packs().size());

  /** The information needed to read a diff, keyed by its rank in a chain. */
  final SharedCache<OwnedKey<Integer>, DiffBlockReader.ChecksummedDiff> sources =
      new SharedCache<>(
          SIDECAR_BYTES, checksummedDiff -> SIDECAR_BASE_BYTES + checksummedDiff.sizeBytes());

  /** Parts of the applied-cuts files. */
  final SharedCache<OwnedKey<Integer>, byte[]> applied =
      new SharedCache<>(APPLIED_BYTES, part -> part.length);

  /**
   * The sort buffer of {@link PayloadReadAheadStager}. Readers take turns with this single buffer,
   * which also limits the heap that their sorting needs. The buffer is off-heap, because an array
   * of this size may not fit into a small heap when the caches are full.
   */
  final BufferPool staging = new BufferPool(1, PayloadReadAheadStager.RUN_BYTES);

  final SharedCache<Bundle, BundleTable> bundleTables =
      new SharedCache<>(BUNDLE_TABLE_BYTES, BundleTable::memoryBytes);

  /** The frames of a bundle are not aligned, so reading one may take more than a block. */
  final BounceBufferReader bundleReads =
      new BounceBufferReader(READ_AHEAD_CONCURRENCY, 2 * Payload.CHECKSUM_BLOCK);

  /** Two, because the bundler holds one while it waits for a change that may need the other. */
  private final BufferPool bundleWrites = new BufferPool(2, 4 * Payload.CHECKSUM_BLOCK);

  final BounceBufferReader reads = new BounceBufferReader();
  final BounceBufferReader readAheads =
      new BounceBufferReader(
          READ_AHEAD_CONCURRENCY, READ_AHEAD_BLOCKS_MAX * Payload.CHECKSUM_BLOCK);

  /**
   * A read-ahead takes a permit before it takes its blocks. Otherwise, those that queue for a slow
   * disk would exhaust the pool of blocks, and then the heap.
   */
  final Semaphore readAheadPermits = new Semaphore(READ_AHEAD_CONCURRENCY, true);

  /** A key together with its owner, which is compared by identity. */
  record OwnedKey<K>(Object owner, K key) {}

  public ChainReadCache() {
    this(CACHED_BLOCKS);
  }

  ChainReadCache(int cachedBlocks) {
    this.cachedBlocks = cachedBlocks;
    this.memory = new BlockBufferPool(cachedBlocks + BLOCKS_IN_FLIGHT);
    this.blocks =
        new SharedCache<>(
            (long) cachedBlocks * Payload.CHECKSUM_BLOCK, ByteBuffer::capacity, memory::release);
  }

  ByteBuffer acquire() {
    return memory.acquire();
  }

  BufferPool.Lease acquireBundleBuffer() throws InterruptedIOException {
    try {
      return bundleWrites.acquire();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new InterruptedIOException("interrupted before a bundle was written");
    }
  }

  void release(List<ByteBuffer> blocks) {
    blocks.forEach(memory::release);
  }

  /** For tests: number of blocks that were taken and not returned. */
  int blocksInUse() {
    return memory.inUseCount();
  }

  void invalidate(Object owner) {
    blocks.invalidateIf(key -> key.owner.equals(owner));
    payloads.invalidateIf(key -> key.owner.equals(owner));
    pages.invalidateIf(key -> key.owner.equals(owner));
    sources.invalidateIf(key -> key.owner.equals(owner));
    applied.invalidateIf(key -> key.owner.equals(owner));
  }

  /** Empties the caches that no reader owns, so that an idle archive uses little memory. */
  public void evictUnownedCaches() {
    segments.invalidateIf(_ -> true);
    merged.invalidateIf(_ -> true);
    bundleTables.invalidateIf(_ -> true);
    applied.invalidateIf(_ -> true);
  }

  /**
   * Called when a sequential read of a volume starts or finishes.
   *
   * @param diffs the number of diffs in the chain; negated when the read finishes
   */
  void addSequentialDiffs(int diffs) {
    sequentialDiffs.addAndGet(diffs);
  }

  /**
   * Number of blocks to read ahead. Long chains get less read-ahead, so that no block is evicted
   * before it is used.
   *
   * @return 1 or more
   */
  int readAheadBlocks() {
    int perReader = (cachedBlocks - BLOCKS_OF_OTHERS) / Math.max(1, sequentialDiffs.get());
    return Math.clamp(2L * (perReader - CACHED_BESIDE_READ_AHEAD) + 1, 1, READ_AHEAD_BLOCKS_MAX);
  }
}
