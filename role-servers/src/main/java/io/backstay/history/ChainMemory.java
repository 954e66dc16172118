package io.backstay.history;

import io.backstay.seam.Guard;
import io.backstay.wdiff.DiffSidecar;
import io.backstay.wire.Payload;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * The memory for reading chains of diffs, shared by all readers of an archive. So it does not grow
 * with the length of the chains or the number of readers. A single reader can use all of it.
 * Readers do not see each other's data, and the data of a chain are removed when it is closed.
 */
public final class ChainMemory {
  private static final int BLOCKS_KEPT = 640;

  /** Reads of 64 KiB reach only half of the speed of reads of 256 KiB. */
  private static final int RUN_BLOCKS_MAX = 8;

  private static final int RUNS_AT_A_TIME = 8;

  /** Blocks that are being read, or were just read and are in use. */
  private static final int BLOCKS_UNDER_WAY = RUNS_AT_A_TIME * RUN_BLOCKS_MAX + 32;

  /** Additional blocks for reads without read-ahead. */
  private static final int BLOCKS_OF_OTHERS = 64;

  /** For each diff: the current block, its neighbours, and half of the blocks read ahead. */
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

  /** Blocks of wdiffs. */
  final SharedCache<Owned<DiffFiles.Place>, ByteBuffer> blocks;

  /** Unpacked data of which only a part was needed so far. */
  final SharedCache<Owned<Unpacking.Place>, byte[]> payloads =
      new SharedCache<>(PAYLOAD_BYTES, payload -> payload.length);

  /** Pages of indexes. */
  final SharedCache<Owned<Long>, ByteBuffer> pages =
      new SharedCache<>(PAGE_BYTES, page -> ExtentIndex.PAGE_BYTES);

  /** Parts of the lists of diffs. */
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

  /** What is needed to read a diff, by its rank in a chain. */
  final SharedCache<Owned<Integer>, DiffFiles.Source> sources =
      new SharedCache<>(SIDECAR_BYTES, source -> SIDECAR_BASE_BYTES + source.sizeBytes());

  /** Parts of the files of applied cuts. */
  final SharedCache<Owned<Integer>, byte[]> applied =
      new SharedCache<>(APPLIED_BYTES, part -> part.length);

  /** Held while a window is staged, which takes 16 MiB. */
  final Guard staging = new Guard();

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

  /** Takes a free block to read into. */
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

  /** Removes the data of this owner. */
  void forget(Object owner) {
    blocks.forget(key -> key.owner.equals(owner));
    payloads.forget(key -> key.owner.equals(owner));
    pages.forget(key -> key.owner.equals(owner));
    sources.forget(key -> key.owner.equals(owner));
    applied.forget(key -> key.owner.equals(owner));
  }

  /** Empties the caches that belong to no reader, so that an idle archive stays small. */
  public void trim() {
    segments.forget(_ -> true);
    merged.forget(_ -> true);
    applied.forget(_ -> true);
  }

  /**
   * Called when a sequential read of a volume with this number of diffs begins or, with a negative
   * number, ends.
   */
  void walking(int diffs) {
    walked.addAndGet(diffs);
  }

  /**
   * Number of blocks to read ahead. For long chains it is smaller, so that no block is evicted
   * before its use.
   *
   * @return 1 or more
   */
  int runBlocks() {
    int each = (blocksKept - BLOCKS_OF_OTHERS) / Math.max(1, walked.get());
    return Math.clamp(2L * (each - KEPT_BESIDE_RUN) + 1, 1, RUN_BLOCKS_MAX);
  }
}
