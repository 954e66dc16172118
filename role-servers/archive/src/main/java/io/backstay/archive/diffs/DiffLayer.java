package io.backstay.archive.diffs;

import io.backstay.seam.BackgroundTask;
import io.backstay.seam.Time;
import io.backstay.wire.Payload;
import io.backstay.wlog.LogLayout;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * Presents a chain of diffs as one layer over an image. The layer reports which ranges the diffs
 * contain, and reads their data (rule X8).
 *
 * <p>The chain is covered by a few dozen {@link ExtentIndexes indexes}, most of which are stored. A
 * range is looked up in each index, and the newest data wins. Data is read on demand, so neither
 * memory nor the time to open a layer grows with the number of diffs (rule G2). The diffs stay
 * readable until the layer is closed, even if a merge or an apply replaces them.
 */
public final class DiffLayer implements Closeable {
  private final DiffStore.Pin pin;
  private final DiffFiles files;
  private final List<ExtentIndexes.Part> parts;
  private final Staging staging;
  private final Unpacking payloads;
  private final boolean isLong;

  private DiffLayer(DiffStore.Pin pin, DiffFiles files, List<ExtentIndexes.Part> parts, int diffs) {
    this.pin = pin;
    this.files = files;
    this.parts = parts;
    this.staging = new Staging(files, this, pin);
    this.payloads = new Unpacking(files, staging);
    this.isLong = diffs >= Staging.DIFFS_MIN;
  }

  /**
   * Opens a chain, building any missing indexes.
   *
   * @param pin protects these diffs; the layer takes ownership, even if this throws
   * @param chain oldest first
   * @throws DamagedDiffException if building an index finds damaged headers in a diff
   */
  public static DiffLayer open(DiffStore.Pin pin, List<KeptDiff> chain, ChainMemory memory)
      throws IOException {
    return open(pin, Diffs.of(chain), memory, ExtentIndexes.Use.STORED);
  }

  /**
   * Like {@link #open}, but reads the headers of all diffs instead of using stored indexes. Use
   * this if the caller will delete the diffs afterwards (rule G1).
   */
  public static DiffLayer openFromDiffs(DiffStore.Pin pin, Diffs chain, ChainMemory memory)
      throws IOException {
    return open(pin, chain, memory, ExtentIndexes.Use.TEMPORARY);
  }

  private static DiffLayer open(
      DiffStore.Pin pin, Diffs chain, ChainMemory memory, ExtentIndexes.Use use)
      throws IOException {
    try {
      List<ExtentIndexes.Part> parts = pin.indexes().cover(pin, chain, use);
      return new DiffLayer(pin, new DiffFiles(pin, chain, memory), parts, chain.size());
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
  public void compareAll() throws IOException {
    files.compareAll();
  }

  /** First byte at or after {@code offset} that is in a diff. Empty if there is none. */
  public Optional<Long> nextHeld(long offset) throws IOException {
    long next = Long.MAX_VALUE;
    for (ExtentIndexes.Part part : parts) {
      Optional<Long> sector = part.next(offset / LogLayout.SECTOR_BYTES);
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
    for (ExtentIndexes.Part part : parts.reversed()) {
      long next = part.next(sector).orElse(Long.MAX_VALUE);
      if (next == sector) return part.endOfZeroes(sector, newer);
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
  public Overlay over(long offset, int lengthBytes) throws IOException {
    long from = offset / LogLayout.SECTOR_BYTES;
    return new Overlay(
        offset, lengthBytes, within(from, from + lengthBytes / LogLayout.SECTOR_BYTES));
  }

  /** The newest extents in a range of sectors, in order. */
  List<Extent> within(long from, long to) throws IOException {
    List<List<Extent>> found = new ArrayList<>();
    for (ExtentIndexes.Part part : parts) {
      List<Extent> extents = part.within(from, to);
      if (!extents.isEmpty()) found.add(extents);
    }
    if (found.size() <= 1) return found.isEmpty() ? List.of() : found.getFirst();
    ExtentStream merged = new ExtentMerge(found.stream().map(ExtentStream::of).toList());
    List<Extent> newest = new ArrayList<>();
    for (Optional<Extent> extent; (extent = merged.next()).isPresent(); ) newest.add(extent.get());
    return newest;
  }

  /**
   * A part of a range that one diff has written or zeroed.
   *
   * @param at its position in bytes from the start of the range
   */
  public record Part(int at, int bytes, boolean isZeroes) {}

  /** The diffs' data for one range. Bit i of a mask stands for the i-th 64 KiB block. */
  public final class Overlay {
    private final long offset;
    private final List<Extent> extents;
    private final int touched;
    private final int covered;

    private Overlay(long offset, int lengthBytes, List<Extent> extents) {
      this.offset = offset;
      this.extents = extents;
      int[] held = new int[Payload.blocks(lengthBytes)];
      for (Extent extent : extents) count(extent, held);
      int any = 0;
      int all = 0;
      for (int i = 0; i < held.length; i++) {
        if (held[i] > 0) any |= 1 << i;
        int bytes = Math.min(Payload.CHECKSUM_BLOCK, lengthBytes - i * Payload.CHECKSUM_BLOCK);
        if (held[i] == bytes) all |= 1 << i;
      }
      this.touched = any;
      this.covered = all;
    }

    private void count(Extent extent, int[] held) {
      int end = at(extent) + bytes(extent);
      for (int at = at(extent); at < end; ) {
        int block = at / Payload.CHECKSUM_BLOCK;
        int stop = Math.min(end, (block + 1) * Payload.CHECKSUM_BLOCK);
        held[block] += stop - at;
        at = stop;
      }
    }

    private int at(Extent extent) {
      return (int) (extent.at() * LogLayout.SECTOR_BYTES - offset);
    }

    private static int bytes(Extent extent) {
      return extent.sectors() * LogLayout.SECTOR_BYTES;
    }

    public boolean isEmpty() {
      return extents.isEmpty();
    }

    /** The parts of the range that the diffs contain, in order. */
    public List<Part> parts() {
      return extents.stream()
          .map(one -> new Part(at(one), bytes(one), one.content() instanceof Extent.Zeroes))
          .toList();
    }

    /** Mask of the blocks that the diffs cover at least partly. */
    public int touched() {
      return touched;
    }

    /** Mask of the blocks that the diffs cover completely. */
    public int covered() {
      return covered;
    }

    /**
     * While the image is being read, prefetches all data that {@link #putInto} will need.
     * Otherwise, parallel readers of neighbouring ranges would wait for each other at each block.
     * Also prefetches data for the next sequential reads. Errors are ignored here, because {@link
     * #putInto} will hit them again.
     */
    public Fetch fetch(Time time) {
      List<BackgroundTask> reads = new ArrayList<>();
      if (isLong && staging.prepare(offset / LogLayout.SECTOR_BYTES, extents.size(), time))
        return new Fetch(reads);
      for (DiffFiles.Place place : payloads.places(extents)) {
        if (files.isThere(place)) files.readOn(place, time);
        else reads.add(new BackgroundTask("fetch", () -> files.tryToFetch(place), time));
      }
      return new Fetch(reads);
    }

    /**
     * Copies the diffs' data to the matching offsets in the range.
     *
     * @param range a direct buffer; the range starts at the buffer's position
     */
    public void putInto(ByteBuffer range) throws IOException {
      for (Extent extent : extents) {
        ByteBuffer into = range.slice(range.position() + at(extent), bytes(extent));
        switch (extent.content()) {
          case Extent.Zeroes zeroes -> zero(into);
          case Extent.Piece piece -> payloads.put(extent, piece, into);
        }
      }
    }

    private static void zero(ByteBuffer into) {
      while (into.remaining() >= Long.BYTES) into.putLong(0);
      while (into.hasRemaining()) into.put((byte) 0);
    }
  }

  /** Diff reads in progress. Closing waits for them to finish. */
  public record Fetch(List<BackgroundTask> reads) implements AutoCloseable {
    @Override
    public void close() {
      reads.forEach(BackgroundTask::end);
    }
  }

  @Override
  public void close() throws IOException {
    payloads.close();
    try (pin;
        files;
        staging) {
      DiffFiles.closeAll(parts);
    }
  }
}
