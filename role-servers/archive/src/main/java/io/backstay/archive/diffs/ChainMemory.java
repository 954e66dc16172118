package io.backstay.archive.diffs;

import io.backstay.seam.BufferPool;
import io.backstay.wdiff.DiffSidecar;
import io.backstay.wire.Payload;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * The memory for reading chains of diffs. All readers in an archive share this memory, so its size
 * does not depend on chain length or the number of readers. A single reader can use all of it.
 * Readers do not see each other's data, and a chain's data is evicted when the chain is closed.
 */
public final class ChainMemory {
  private static final int BLOCKS_KEPT = 640;

  /** 64 KiB reads have only half the throughput of 256 KiB reads. */
  private static final int RUN_BLOCKS_MAX = 8;

  private static final int RUNS_AT_A_TIME = 8;

  /** Maximum number of blocks that are being read, or have been read and are still in use. */
  private static final int BLOCKS_UNDER_WAY = RUNS_AT_A_TIME * RUN_BLOCKS_MAX + 32;

  /** Additional blocks for reads without read-ahead. */
  private static final int BLOCKS_OF_OTHERS = 64;

  /** Each diff caches half of its read-ahead, plus the current block and its two neighbours. */
  private static final int KEPT_BESIDE_RUN = 3;

  private static final long PAYLOAD_BYTES = 16 << 20;
  private static final long PAGE_BYTES = 8 << 20;

  private static final long APPLIED_BYTES = 1 << 20;
  private static final long SEGMENT_BYTES = 6 << 20;
  private static final long SIDECAR_BYTES = 6 << 20;

  /** Approximate sizes in memory. */
  private static final int CUT_BYTES = 250;

  private static final int SIDECAR_BASE_BYTES = 1000;

  private final int blocksKept;
  private final BlockMemory memory;
  private final AtomicInteger walked = new AtomicInteger();

  final SharedCache<Owned<DiffFiles.Place>, ByteBuffer> blocks;

  /** Decompressed payloads that have only been partly used so far. */
  final SharedCache<Owned<Unpacking.Place>, byte[]> payloads =
      new SharedCache<>(PAYLOAD_BYTES, payload -> payload.length);

  final SharedCache<Owned<Long>, ByteBuffer> pages =
      new SharedCache<>(PAGE_BYTES, page -> ExtentIndex.PAGE_BYTES);

  final SharedCache<Segment, SegmentFormat.Entries> segments =
      new SharedCache<>(SEGMENT_BYTES, SegmentFormat.Entries::sizeBytes);

  /** Sidecars of merged diffs, by {@link KeptDiff#identity}. */
  final SharedCache<Long, DiffSidecar> merged =
      new SharedCache<>(
          SIDECAR_BYTES,
          sidecar ->
              SIDECAR_BASE_BYTES
                  + (long) sidecar.cuts().size() * CUT_BYTES
                  + sidecar.checksums().size()
                  + sidecar.packs().size());

  /** The information needed to read a diff, keyed by its rank in a chain. */
  final SharedCache<Owned<Integer>, DiffFiles.Source> sources =
      new SharedCache<>(SIDECAR_BYTES, source -> SIDECAR_BASE_BYTES + source.sizeBytes());

  /** Parts of the applied-cuts files. */
  final SharedCache<Owned<Integer>, byte[]> applied =
      new SharedCache<>(APPLIED_BYTES, part -> part.length);

  /**
   * The sort buffer of {@link Staging}. Readers take turns with this single buffer, which also
   * limits the heap that their sorting needs. The buffer is off-heap, because an array of this size
   * may not fit into a small heap when the caches are full.
   */
  final BufferPool staging = new BufferPool(1, Staging.RUN_BYTES);

  final BlockReads reads = new BlockReads();
  final BlockReads runs = new BlockReads(RUNS_AT_A_TIME, RUN_BLOCKS_MAX * Payload.CHECKSUM_BLOCK);

  /** A key together with its owner, which is compared by identity. */
  record Owned<K>(Object owner, K key) {}

  public ChainMemory() {
    this(BLOCKS_KEPT);
  }

  ChainMemory(int blocksKept) {
    this.blocksKept = blocksKept;
    this.memory = new BlockMemory(blocksKept + BLOCKS_UNDER_WAY);
    this.blocks =
        new SharedCache<>(
            (long) blocksKept * Payload.CHECKSUM_BLOCK, ByteBuffer::capacity, memory::giveBack);
  }

  ByteBuffer take() {
    return memory.take();
  }

  void giveBack(List<ByteBuffer> blocks) {
    blocks.forEach(memory::giveBack);
  }

  /** For tests: number of blocks that were taken and not returned. */
  int blocksOut() {
    return memory.out();
  }

  void forget(Object owner) {
    blocks.forget(key -> key.owner.equals(owner));
    payloads.forget(key -> key.owner.equals(owner));
    pages.forget(key -> key.owner.equals(owner));
    sources.forget(key -> key.owner.equals(owner));
    applied.forget(key -> key.owner.equals(owner));
  }

  /** Empties the caches that no reader owns, so that an idle archive uses little memory. */
  public void trim() {
    segments.forget(_ -> true);
    merged.forget(_ -> true);
    applied.forget(_ -> true);
  }

  /**
   * Called when a sequential read of a volume starts or finishes.
   *
   * @param diffs the number of diffs in the chain; negated when the read finishes
   */
  void walking(int diffs) {
    walked.addAndGet(diffs);
  }

  /**
   * Number of blocks to read ahead. Long chains get less read-ahead, so that no block is evicted
   * before it is used.
   *
   * @return 1 or more
   */
  int runBlocks() {
    int each = (blocksKept - BLOCKS_OF_OTHERS) / Math.max(1, walked.get());
    return Math.clamp(2L * (each - KEPT_BESIDE_RUN) + 1, 1, RUN_BLOCKS_MAX);
  }
}
