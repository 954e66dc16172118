package io.backstay.history;

import io.backstay.diff.BackgroundTask;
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
 * A chain of diffs as one layer over an image: shows which data the diffs contain, and reads them
 * (rule X8).
 *
 * <p>The headers of all diffs are merged once into an index file; the newest data win. Data are
 * read when needed. So memory does not grow with the number or size of the diffs. At most {@link
 * #MERGED_AT_ONCE} diffs are merged at a time, in several rounds if there are more. The diffs stay
 * readable until the layer is closed, even if a merge or an apply replaces them.
 */
public final class DiffLayer implements Closeable {
  /** Each diff needs memory for the header of one pack. */
  private static final int MERGED_AT_ONCE = 128;

  private final DiffFiles files;
  private final ExtentIndex index;
  private final Unpacking payloads;

  private DiffLayer(DiffFiles files, ExtentIndex index) {
    this.files = files;
    this.index = index;
    this.payloads = new Unpacking(files);
  }

  /**
   * @param pin protects these diffs; owned by the layer afterwards, also if this throws
   * @param chain oldest first
   * @throws DamagedDiffException if the headers of a diff are damaged
   */
  public static DiffLayer open(DiffStore.Pin pin, List<KeptDiff> chain, ChainMemory memory)
      throws IOException {
    DiffFiles files = DiffFiles.open(pin, List.copyOf(chain), memory);
    boolean opened = false;
    try {
      DiffLayer layer = new DiffLayer(files, merge(files));
      opened = true;
      return layer;
    } finally {
      if (!opened) files.close();
    }
  }

  private static ExtentIndex merge(DiffFiles files) throws IOException {
    List<ExtentIndex> merged = new ArrayList<>();
    try {
      for (int first = 0; first < files.chain().size(); first += MERGED_AT_ONCE) {
        List<ExtentStream> streams = new ArrayList<>();
        int end = Math.min(first + MERGED_AT_ONCE, files.chain().size());
        for (int rank = first; rank < end; rank++) streams.add(new DiffScan(files, rank));
        merged.add(write(files, streams));
      }
      if (merged.isEmpty()) return write(files, List.of());
      while (merged.size() > 1) mergeOldest(files, merged);
      return merged.removeFirst();
    } finally {
      DiffFiles.closeAll(merged);
    }
  }

  /** Replaces the oldest indexes by one merged index. */
  private static void mergeOldest(DiffFiles files, List<ExtentIndex> merged) throws IOException {
    List<ExtentIndex> oldest = merged.subList(0, Math.min(MERGED_AT_ONCE, merged.size()));
    ExtentIndex one = write(files, oldest.stream().map(ExtentIndex::stream).toList());
    List<ExtentIndex> replaced = List.copyOf(oldest);
    oldest.clear();
    merged.addFirst(one);
    DiffFiles.closeAll(replaced);
  }

  private static ExtentIndex write(DiffFiles files, List<? extends ExtentStream> oldestFirst)
      throws IOException {
    DiffStore.Pin pin = files.pin();
    return ExtentIndex.write(
        pin.scratch(), pin.scratchName("index"), files.memory(), new ExtentMerge(oldestFirst));
  }

  /**
   * Reads all diffs and compares them with their checksums.
   *
   * @throws DamagedDiffException with the position of the first damage
   */
  public void compareAll() throws IOException {
    files.compareAll();
  }

  /** First byte at or after {@code offset} that is in a diff. Empty if there is none. */
  public Optional<Long> nextHeld(long offset) throws IOException {
    return index
        .next(offset / LogLayout.SECTOR_BYTES)
        .map(sector -> Math.max(offset, sector * LogLayout.SECTOR_BYTES));
  }

  /**
   * First byte at or after {@code offset} that the diffs do not discard or fill with zeroes.
   *
   * @param offset a multiple of 512
   */
  public long endOfZeroes(long offset) throws IOException {
    return index.endOfZeroes(offset / LogLayout.SECTOR_BYTES) * LogLayout.SECTOR_BYTES;
  }

  /**
   * Finds the data of the diffs in a range.
   *
   * @param offset a multiple of 64 KiB
   * @param lengthBytes at most 2 MiB; an incomplete last sector is in no diff
   */
  public Overlay over(long offset, int lengthBytes) throws IOException {
    long from = offset / LogLayout.SECTOR_BYTES;
    return new Overlay(
        offset, lengthBytes, index.within(from, from + lengthBytes / LogLayout.SECTOR_BYTES));
  }

  /** The data of the diffs in one range. Bit i of a mask stands for block i of 64 KiB. */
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

    /** The blocks with any data in the diffs. */
    public int touched() {
      return touched;
    }

    /** The blocks that the diffs contain completely. */
    public int covered() {
      return covered;
    }

    /**
     * Begins to read all data that {@link #putInto} will need, in parallel and together with the
     * image. Otherwise, parallel readers of neighbouring ranges would wait for each other at each
     * block. Data for the next sequential reads are also requested. Errors are ignored here,
     * because {@link #putInto} meets them again.
     */
    public Fetch fetch(Time time) {
      List<BackgroundTask> reads = new ArrayList<>();
      for (DiffFiles.Place place : payloads.places(extents)) {
        if (files.isThere(place)) files.readOn(place, time);
        else reads.add(new BackgroundTask("fetch", () -> files.tryToFetch(place), time));
      }
      return new Fetch(reads);
    }

    /**
     * Copies the data of the diffs to their place in the range.
     *
     * @param range direct; the range begins at the buffer's position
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

  /** Running reads of diffs. Closing this waits for them. */
  public record Fetch(List<BackgroundTask> reads) implements AutoCloseable {
    @Override
    public void close() {
      reads.forEach(BackgroundTask::end);
    }
  }

  @Override
  public void close() throws IOException {
    payloads.close();
    DiffFiles.closeAll(List.of(index, files));
  }
}
