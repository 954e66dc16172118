package io.backstay.archive.diffs;

import io.backstay.archive.diffs.ChainReadCache.OwnedKey;
import io.backstay.platform.AppendFile;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.Directory;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Deque;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicLongArray;
import java.util.stream.IntStream;
import java.util.zip.CRC32C;

/**
 * Sorted extents in a file, searched in place. The file is never synced, but damage is detected.
 * Integers are little-endian.
 *
 * <pre>
 *   off   size  page, 16384 bytes
 *     0      4  CRC32C of bytes 4 .. 16383
 *     4      4  extents in this page; only the last page is not full, and it may be empty
 *     8      8  number of the page
 *    16      8  identity of the diffs that the index covers
 *    24  n* 48  {@link ChainExtent extents}
 * </pre>
 *
 * <p>The start addresses of up to {@link #FENCES_MAX} pages are kept in memory, and recently read
 * pages are cached ({@link ChainReadCache}). Thread-safe.
 */
final class ExtentIndex implements Closeable {
  static final int PAGE_BYTES = 16384;
  private static final int HEADER_BYTES = 24;
  static final int EXTENTS_IN_PAGE = (PAGE_BYTES - HEADER_BYTES) / ChainExtent.BYTES;
  private static final int FENCES_MAX = 1024;

  private final BlockDevice device;
  private final long fingerprint;
  private final ChainReadCache chainCache;

  /** Number of pages, not counting an empty last page. */
  private final int pages;

  private final int pagesInFence;

  /** For every n-th page: its start address plus one; 0 if the page is not loaded yet. */
  private final AtomicLongArray fences;

  /** Thrown when an index cannot be read. The index can be rebuilt from its diffs. */
  static final class UnreadableException extends IOException {
    private UnreadableException(String message, Throwable cause) {
      super(message, cause);
    }
  }

  private ExtentIndex(BlockDevice device, long fingerprint, ChainReadCache chainCache)
      throws UnreadableException {
    this.device = device;
    this.fingerprint = fingerprint;
    this.chainCache = chainCache;
    int all = (int) (device.sizeBytes() / PAGE_BYTES);
    int inLast = all == 0 ? EXTENTS_IN_PAGE : count(read(all - 1, 1).getFirst());
    if (inLast == EXTENTS_IN_PAGE) throw new UnreadableException(device + " is truncated", null);
    this.pages = inLast == 0 ? all - 1 : all;
    this.pagesInFence = Math.max(1, Math.ceilDiv(pages, FENCES_MAX));
    this.fences = new AtomicLongArray(Math.ceilDiv(pages, pagesInFence));
  }

  static ExtentIndex open(
      Directory directory, String name, long fingerprint, ChainReadCache chainCache)
      throws IOException {
    BlockDevice device = directory.openDevice(name);
    try {
      return new ExtentIndex(device, fingerprint, chainCache);
    } catch (UnreadableException e) {
      device.close();
      throw e;
    }
  }

  /** Writes a new file, and deletes it on failure. */
  static void write(Directory directory, String name, long fingerprint, ExtentStream extents)
      throws IOException {
    ByteBuffer page = ByteBuffer.allocate(PAGE_BYTES).order(ByteOrder.LITTLE_ENDIAN);
    try (AppendFile file = directory.openForAppend(name)) {
      int count = EXTENTS_IN_PAGE;
      for (long number = 0; count == EXTENTS_IN_PAGE; number++) {
        Arrays.fill(page.array(), page.arrayOffset(), PAGE_BYTES, (byte) 0);
        page.clear().position(HEADER_BYTES);
        for (count = 0; count < EXTENTS_IN_PAGE; count++) {
          Optional<ChainExtent> extent = extents.next();
          if (extent.isEmpty()) break;
          extent.get().write(page);
        }
        page.putInt(4, count).putLong(8, number).putLong(16, fingerprint).putInt(0, checksum(page));
        file.append(page.clear());
      }
    } catch (IOException | RuntimeException e) {
      directory.delete(name);
      throw e;
    }
  }

  /** All extents in order. The stream can be read only once, and does not use the cache. */
  ExtentStream stream() {
    return new ExtentStream() {
      private final Deque<ByteBuffer> ahead = new ArrayDeque<>();
      private int read;
      private int next;

      @Override
      public Optional<ChainExtent> next() throws IOException {
        if (!ahead.isEmpty() && next == count(ahead.peek())) {
          ahead.poll();
          next = 0;
        }
        if (ahead.isEmpty()) {
          if (read == pages) return Optional.empty();
          ahead.addAll(read(read, Math.min(pagesPerRead(), pages - read)));
          read += ahead.size();
        }
        return Optional.of(ChainExtent.read(ahead.peek(), position(next++)));
      }
    };
  }

  /** The extents that overlap {@code [from, to)}, clipped to this range, in order. */
  List<ChainExtent> extentsWithin(long from, long to) throws IOException {
    List<ChainExtent> found = new ArrayList<>();
    for (int number = pageOf(from); number < pages; number++) {
      ByteBuffer page = page(number);
      for (int i = first(page, from); i < count(page); i++) {
        if (ChainExtent.offsetSectors(page, position(i)) >= to) return found;
        found.add(ChainExtent.read(page, position(i)).clip(from, to));
      }
    }
    return found;
  }

  /** The first sector at or after {@code from} that is in an extent. */
  Optional<Long> nextCovered(long from) throws IOException {
    for (int number = pageOf(from); number < pages; number++) {
      ByteBuffer page = page(number);
      int i = first(page, from);
      if (i < count(page))
        return Optional.of(Math.max(from, ChainExtent.offsetSectors(page, position(i))));
    }
    return Optional.empty();
  }

  /** The first sector in {@code [from, to)} that is not in a zero extent; {@code to} if none. */
  long endOfZeroes(long from, long to) throws IOException {
    long at = from;
    for (int number = pageOf(from); number < pages; number++) {
      ByteBuffer page = page(number);
      for (int i = first(page, at); i < count(page); i++) {
        ChainExtent extent = ChainExtent.read(page, position(i));
        if (extent.offsetSectors() > at || !(extent.content() instanceof ChainExtent.Zeroes))
          return at;
        at = extent.end();
        if (at >= to) return to;
      }
    }
    return at;
  }

  /** The last page that begins at or before the address; 0 if there is none. */
  private int pageOf(long at) throws IOException {
    int low = 0;
    for (int high = fences.length() - 1; low < high; ) {
      int middle = (low + high + 1) >>> 1;
      if (fences.get(middle) == 0) fences.set(middle, 1 + firstAddress(middle * pagesInFence));
      if (fences.get(middle) - 1 <= at) low = middle;
      else high = middle - 1;
    }
    low *= pagesInFence;
    for (int high = Math.min(low + pagesInFence, pages) - 1; low < high; ) {
      int middle = (low + high + 1) >>> 1;
      if (firstAddress(middle) <= at) low = middle;
      else high = middle - 1;
    }
    return low;
  }

  private long firstAddress(int page) throws IOException {
    return ChainExtent.offsetSectors(page(page), position(0));
  }

  /** Index of the first extent that ends after the address. */
  private static int first(ByteBuffer page, long at) {
    return BinarySearch.firstMatch(count(page), i -> ChainExtent.end(page, position(i)) > at);
  }

  private static int count(ByteBuffer page) {
    return page.getInt(4);
  }

  private static int position(int index) {
    return HEADER_BYTES + index * ChainExtent.BYTES;
  }

  /** Reads several pages at once if access is sequential. */
  private ByteBuffer page(int number) throws IOException {
    if (!chainCache.pages.isCached(cacheKey(number))
        && chainCache.pages.isCached(cacheKey(number - 1))) {
      List<OwnedKey<Long>> run =
          IntStream.range(number, Math.min(number + pagesPerRead(), pages))
              .mapToObj(this::cacheKey)
              .toList();
      chainCache.pages.prefetch(run, claimed -> read(number, claimed));
    }
    return chainCache.pages.get(cacheKey(number), () -> read(number, 1).getFirst());
  }

  private int pagesPerRead() {
    return chainCache.reads.bytesMax() / PAGE_BYTES;
  }

  private OwnedKey<Long> cacheKey(long page) {
    return new OwnedKey<>(this, page);
  }

  private List<ByteBuffer> read(int first, int number) throws UnreadableException {
    byte[] all;
    try {
      all = chainCache.reads.read(device, (long) first * PAGE_BYTES, number * PAGE_BYTES);
    } catch (IOException e) {
      throw new UnreadableException("%s cannot be read: %s".formatted(device, e.getMessage()), e);
    }
    List<ByteBuffer> read = new ArrayList<>();
    for (int i = 0; i < number; i++) {
      byte[] bytes = Arrays.copyOfRange(all, i * PAGE_BYTES, (i + 1) * PAGE_BYTES);
      ByteBuffer page = ByteBuffer.wrap(bytes).order(ByteOrder.LITTLE_ENDIAN);
      boolean isValid =
          page.getInt(0) == checksum(page)
              && page.getLong(8) == first + i
              && page.getLong(16) == fingerprint;
      if (!isValid)
        throw new UnreadableException(
            "page %d of %s is damaged".formatted(first + i, device), null);
      read.add(page);
    }
    return read;
  }

  private static int checksum(ByteBuffer page) {
    CRC32C crc = new CRC32C();
    crc.update(page.slice(4, PAGE_BYTES - 4));
    return (int) crc.getValue();
  }

  @Override
  public void close() throws IOException {
    chainCache.invalidate(this);
    device.close();
  }
}
