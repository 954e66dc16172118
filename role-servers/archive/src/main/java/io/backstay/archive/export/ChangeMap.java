package io.backstay.archive.export;

import io.backstay.platform.CloseableLock;
import java.io.IOException;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Optional;

/**
 * Bitmap of the 4 KiB blocks that clients of a writable export have changed. The pages are stored
 * in files, and recently used pages are cached in memory ({@link ChangeMapCache}), so memory use
 * does not grow with the volume or with the changes.
 *
 * <p>Any thread may read, but only one thread at a time may change the map. A page in memory is
 * never changed, only replaced.
 */
final class ChangeMap {
  static final int BLOCK_BYTES = 4096;

  /** Number of longs in one page, as in {@link ChangeMapPage}. */
  static final int WORDS = ChangeMapPage.WORDS;

  /** One page covers 126 MiB. */
  static final int BLOCKS_PER_PAGE = WORDS * Long.SIZE;

  private static final long[] NONE = new long[WORDS];

  /** Stores the current pages in files. Not thread-safe. */
  interface PageStore {
    /** Empty if the page has no changed blocks. */
    Optional<long[]> read(int number) throws IOException;

    void write(int number, long[] blocks) throws IOException;
  }

  private final PageStore pageStore;
  private final ChangeMapCache recent;

  /** Held while a page is read or written, and until its in-memory copy has been updated. */
  private final CloseableLock lock = new CloseableLock();

  /** Pages that were changed since the last {@link #takeUnflushed}. */
  private BitSet unflushed;

  /**
   * @param unflushed pages that may have changed since the last flush; this map takes ownership
   */
  ChangeMap(PageStore pageStore, ChangeMapCache recent, BitSet unflushed) {
    this.pageStore = pageStore;
    this.recent = recent;
    this.unflushed = unflushed;
  }

  static long blockCount(long sizeBytes) {
    return (sizeBytes + BLOCK_BYTES - 1) / BLOCK_BYTES;
  }

  static int pageCount(long sizeBytes) {
    return pageOf(blockCount(sizeBytes) + BLOCKS_PER_PAGE - 1);
  }

  private static int pageOf(long block) {
    return Math.toIntExact(block / BLOCKS_PER_PAGE);
  }

  // ---- queries

  boolean isChanged(long block) throws IOException {
    return changedBlocks(block, block + 1).isChanged(block);
  }

  /** The changed blocks in {@code [from, to)}. May wait for the disk. */
  ChangedBlocks changedBlocks(long from, long to) throws IOException {
    int first = pageOf(from);
    List<long[]> pages = new ArrayList<>(1);
    for (int number = first; number <= pageOf(to - 1); number++) pages.add(page(number));
    return new ChangedBlocks(first, pages);
  }

  /** Non-blocking variant for event loops: empty if the map would have to be read from disk. */
  Optional<ChangedBlocks> changedBlocksIfCached(long from, long to) {
    int first = pageOf(from);
    List<long[]> pages = new ArrayList<>(1);
    for (int number = first; number <= pageOf(to - 1); number++) {
      Optional<long[]> page = recent.get(this, number);
      if (page.isEmpty()) return Optional.empty();
      pages.add(page.get());
    }
    return Optional.of(new ChangedBlocks(first, pages));
  }

  /** The caller must not change the page. */
  long[] page(int number) throws IOException {
    Optional<long[]> known = recent.get(this, number);
    if (known.isPresent()) return known.get();
    try (var _ = lock.acquire()) {
      long[] read = pageStore.read(number).orElse(NONE);
      recent.put(this, number, read);
      return read;
    }
  }

  // ---- changing

  /** Marks the blocks {@code [from, to)} as changed. The marks survive a process restart. */
  void markChanged(long from, long to) throws IOException {
    for (int number = pageOf(from); number <= pageOf(to - 1); number++) {
      Optional<long[]> page = withMarked(page(number), number, from, to);
      if (page.isPresent()) replace(number, page.get());
    }
  }

  private void replace(int number, long[] page) throws IOException {
    try (var _ = lock.acquire()) {
      pageStore.write(number, page);
      recent.put(this, number, page);
      unflushed.set(number);
    }
  }

  /** A copy of the page with {@code [from, to)} marked; empty if the range is already marked. */
  static Optional<long[]> withMarked(long[] page, int number, long from, long to) {
    long first = (long) number * BLOCKS_PER_PAGE;
    int start = (int) Math.max(0, from - first);
    int end = (int) Math.min(BLOCKS_PER_PAGE, to - first);
    ChangedBlocks before = new ChangedBlocks(0, List.of(page));
    if (before.nextUnchanged(start, end) == end) return Optional.empty();
    long[] after = page.clone();
    for (int word = start / Long.SIZE; word * Long.SIZE < end; word++) {
      after[word] |= bits(Math.max(0, start - word * Long.SIZE), end - word * Long.SIZE);
    }
    return Optional.of(after);
  }

  /** Bits {@code [from, to)} of a word; {@code to} may be greater than the word length. */
  private static long bits(int from, int to) {
    long below = to >= Long.SIZE ? -1L : (1L << to) - 1;
    return below & -1L << from;
  }

  // ---- flushing

  /** The pages changed since the last call. If the flush fails, the caller must hand them back. */
  BitSet takeUnflushed() {
    try (var _ = lock.acquire()) {
      BitSet taken = unflushed;
      unflushed = new BitSet();
      return taken;
    }
  }

  void restoreUnflushed(BitSet pages) {
    try (var _ = lock.acquire()) {
      unflushed.or(pages);
    }
  }

  void evictPages() {
    recent.invalidate(this);
  }
}
