package io.backstay.archive.diffs;

import io.backstay.platform.BackgroundTask;
import io.backstay.platform.Env;
import io.backstay.wire.Payload;
import io.backstay.wlog.LogLayout;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;

/**
 * Presents a chain of diffs as one layer over an image. The layer reports which ranges the diffs
 * contain, and reads their data.
 *
 * <p>The chain is covered by a few dozen {@link ExtentIndexStore indexes}, most of which are
 * stored. A range is looked up in each index, and the newest data wins. Data is read on demand, so
 * neither memory nor the time to open a layer grows with the number of diffs. The diffs stay
 * readable until the layer is closed, even if a merge or an apply replaces them.
 */
public final class DiffLayer implements Closeable {
  private final DiffStore.Pin pin;
  private final DiffBlockReader files;
  private final List<ExtentIndexStore.OpenIndex> parts;
  private final PayloadReadAheadStager staging;
  private final PayloadReader payloads;
  private final boolean isLong;

  private DiffLayer(
      DiffStore.Pin pin, DiffBlockReader files, List<ExtentIndexStore.OpenIndex> parts, int diffs) {
    this.pin = pin;
    this.files = files;
    this.parts = parts;
    this.staging = new PayloadReadAheadStager(files, this, pin);
    this.payloads = new PayloadReader(files, staging);
    this.isLong = diffs >= PayloadReadAheadStager.DIFFS_MIN;
  }

  /**
   * Opens a chain, building any missing indexes.
   *
   * @param pin protects these diffs; the layer takes ownership, even if this throws
   * @param chain oldest first
   * @throws DamagedDiffException if building an index finds damaged headers in a diff
   */
  public static DiffLayer open(DiffStore.Pin pin, List<StoredDiff> chain, ChainReadCache chainCache)
      throws IOException {
    return open(pin, DiffList.of(chain), chainCache, ExtentIndexStore.IndexLifetime.STORED);
  }

  /**
   * Like {@link #open}, but reads the headers of all diffs instead of using stored indexes. Use
   * this if the caller will delete the diffs afterwards.
   */
  public static DiffLayer openWithoutStoredIndexes(
      DiffStore.Pin pin, DiffList chain, ChainReadCache chainCache) throws IOException {
    return open(pin, chain, chainCache, ExtentIndexStore.IndexLifetime.TEMPORARY);
  }

  private static DiffLayer open(
      DiffStore.Pin pin,
      DiffList chain,
      ChainReadCache chainCache,
      ExtentIndexStore.IndexLifetime indexLifetime)
      throws IOException {
    try {
      List<ExtentIndexStore.OpenIndex> parts =
          pin.indexes().openCovering(pin, chain, indexLifetime);
      return new DiffLayer(pin, new DiffBlockReader(pin, chain, chainCache), parts, chain.size());
    } catch (IOException | RuntimeException e) {
      pin.close();
      throw e;
    }
  }

  /**
   * Reads all diffs and verifies their checksums.
   *
   * @throws DamagedDiffException naming the position of the first damage
   */
  public void verifyAll() throws IOException {
    files.verifyAll();
  }

  /** First byte at or after {@code offset} that is in a diff. Empty if there is none. */
  public Optional<Long> nextCoveredOffset(long offset) throws IOException {
    long next = Long.MAX_VALUE;
    for (ExtentIndexStore.OpenIndex openIndex : parts) {
      Optional<Long> sector = openIndex.nextCovered(offset / LogLayout.SECTOR_BYTES);
      if (sector.isPresent()) next = Math.min(next, sector.get() * LogLayout.SECTOR_BYTES);
      if (next <= offset) return Optional.of(offset);
    }
    return next == Long.MAX_VALUE ? Optional.empty() : Optional.of(next);
  }

  /**
   * First byte at or after {@code offset} that is neither discarded nor zeroed by the diffs.
   *
   * @param offset a multiple of 512
   */
  public long endOfZeroes(long offset) throws IOException {
    long at = offset / LogLayout.SECTOR_BYTES;
    for (long end; (end = endOfSomeZeroes(at)) > at; ) at = end;
    return at * LogLayout.SECTOR_BYTES;
  }

  /**
   * Finds the newest part that covers this sector. Returns where that part's zeroes end, or where a
   * newer part's data starts, whichever comes first.
   */
  private long endOfSomeZeroes(long sector) throws IOException {
    long newer = Long.MAX_VALUE;
    for (ExtentIndexStore.OpenIndex openIndex : parts.reversed()) {
      long next = openIndex.nextCovered(sector).orElse(Long.MAX_VALUE);
      if (next == sector) return openIndex.endOfZeroes(sector, newer);
      newer = Math.min(newer, next);
    }
    return sector;
  }

  /**
   * Finds the diffs' data for a range of the volume.
   *
   * @param offset a multiple of 64 KiB
   * @param lengthBytes at most 2 MiB; a partial last sector is never in a diff
   */
  public Overlay overlayForRange(long offset, int lengthBytes) throws IOException {
    long from = offset / LogLayout.SECTOR_BYTES;
    return new Overlay(
        offset, lengthBytes, extentsWithin(from, from + lengthBytes / LogLayout.SECTOR_BYTES));
  }

  /** The newest extents in a range of sectors, in order. */
  List<ChainExtent> extentsWithin(long from, long to) throws IOException {
    List<List<ChainExtent>> found = new ArrayList<>();
    for (ExtentIndexStore.OpenIndex openIndex : parts) {
      List<ChainExtent> extents = openIndex.extentsWithin(from, to);
      if (!extents.isEmpty()) found.add(extents);
    }
    if (found.size() <= 1) return found.isEmpty() ? List.of() : found.getFirst();
    ExtentStream merged = new MergingExtentStream(found.stream().map(ExtentStream::of).toList());
    List<ChainExtent> newest = new ArrayList<>();
    for (Optional<ChainExtent> extent; (extent = merged.next()).isPresent(); )
      newest.add(extent.get());
    return newest;
  }

  /**
   * A part of a range that one diff has written or zeroed.
   *
   * @param offset its position in bytes from the start of the range
   */
  public record CoveredRange(int offset, int bytes, boolean isZeroes) {}

  /** The diffs' data for one range. Bit i of a mask stands for the i-th 64 KiB block. */
  public final class Overlay {
    private final long offset;
    private final List<ChainExtent> extents;
    private final int touchedBlockMask;
    private final int fullyCoveredBlockMask;

    private Overlay(long offset, int lengthBytes, List<ChainExtent> extents) {
      this.offset = offset;
      this.extents = extents;
      int[] held = new int[Payload.blockCount(lengthBytes)];
      for (ChainExtent extent : extents) count(extent, held);
      int any = 0;
      int all = 0;
      for (int i = 0; i < held.length; i++) {
        if (held[i] > 0) any |= 1 << i;
        int bytes = Math.min(Payload.CHECKSUM_BLOCK, lengthBytes - i * Payload.CHECKSUM_BLOCK);
        if (held[i] == bytes) all |= 1 << i;
      }
      this.touchedBlockMask = any;
      this.fullyCoveredBlockMask = all;
    }

    private void count(ChainExtent extent, int[] held) {
      int end = offsetOf(extent) + bytes(extent);
      for (int at = offsetOf(extent); at < end; ) {
        int block = at / Payload.CHECKSUM_BLOCK;
        int stop = Math.min(end, (block + 1) * Payload.CHECKSUM_BLOCK);
        held[block] += stop - at;
        at = stop;
      }
    }

    private int offsetOf(ChainExtent extent) {
      return (int) (extent.offsetSectors() * LogLayout.SECTOR_BYTES - offset);
    }

    private static int bytes(ChainExtent extent) {
      return extent.sectors() * LogLayout.SECTOR_BYTES;
    }

    public boolean isEmpty() {
      return extents.isEmpty();
    }

    /** The parts of the range that the diffs contain, in order. */
    public List<CoveredRange> ranges() {
      return extents.stream()
          .map(extent ->
              new CoveredRange(
                  offsetOf(extent), bytes(extent), extent.content() instanceof ChainExtent.Zeroes))
          .toList();
    }

    /** Mask of the blocks that the diffs cover at least partly. */
    public int touchedBlockMask() {
      return touchedBlockMask;
    }

    /** Mask of the blocks that the diffs cover completely. */
    public int fullyCoveredBlockMask() {
      return fullyCoveredBlockMask;
    }

    /**
     * While the image is being read, prefetches all data that {@link #copyInto} will need.
     * Otherwise, parallel readers of neighbouring ranges would wait for each other at each block.
     * Also prefetches data for the next sequential reads. Errors are ignored here, because {@link
     * #copyInto} will hit them again.
     */
    public Prefetch prefetch(Env env) {
      List<BackgroundTask> reads = new ArrayList<>();
      if (isLong && staging.prepare(offset / LogLayout.SECTOR_BYTES, extents.size(), env))
        return new Prefetch(reads);
      Queue<DiffBlockReader.BlockId> missing = new ConcurrentLinkedQueue<>();
      for (DiffBlockReader.BlockId blockId : payloads.requiredBlocks(extents)) {
        if (files.isCached(blockId)) files.continueReadAhead(blockId, env);
        else missing.add(blockId);
      }
      int threads = Math.min(missing.size(), ChainReadCache.READ_AHEAD_CONCURRENCY);
      for (int i = 0; i < threads; i++)
        reads.add(new BackgroundTask("fetch", () -> fetchAll(missing), env));
      return new Prefetch(reads);
    }

    private void fetchAll(Queue<DiffBlockReader.BlockId> blocks) {
      for (DiffBlockReader.BlockId next; (next = blocks.poll()) != null; ) files.tryToFetch(next);
    }

    /**
     * Copies the diffs' data to the matching offsets in the range.
     *
     * @param range a direct buffer; the range starts at the buffer's position
     */
    public void copyInto(ByteBuffer range) throws IOException {
      for (ChainExtent extent : extents) {
        ByteBuffer into = range.slice(range.position() + offsetOf(extent), bytes(extent));
        switch (extent.content()) {
          case ChainExtent.Zeroes zeroes -> zero(into);
          case ChainExtent.PayloadSlice payloadSlice ->
              payloads.readInto(extent, payloadSlice, into);
        }
      }
    }

    private static void zero(ByteBuffer into) {
      while (into.remaining() >= Long.BYTES) into.putLong(0);
      while (into.hasRemaining()) into.put((byte) 0);
    }
  }

  /** Diff reads in progress. Closing waits for them to finish. */
  public record Prefetch(List<BackgroundTask> reads) implements AutoCloseable {
    @Override
    public void close() {
      reads.forEach(BackgroundTask::awaitQuietly);
    }
  }

  @Override
  public void close() throws IOException {
    payloads.close();
    try (pin;
        files;
        staging) {
      DiffBlockReader.closeAll(parts);
    }
  }
}
