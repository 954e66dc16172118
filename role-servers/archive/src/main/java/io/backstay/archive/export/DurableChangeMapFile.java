package io.backstay.archive.export;

import io.backstay.platform.BlockDevice;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.BitSet;
import java.util.Map;
import java.util.Optional;

/**
 * The {@link ChangeMap} as of the last flush, stored in a file for use after a power loss.
 *
 * <p>Each page has two adjacent slots, and its n-th version goes to slot n mod 2, so an interrupted
 * write cannot damage the previous version. The previous version is always durable, because this
 * file is flushed before the next version is written.
 *
 * <p>One thread at a time may write and flush. Another thread may read pages that are not being
 * written.
 */
final class DurableChangeMapFile implements Closeable {
  private static final int PAGE_BYTES = ChangeMapPage.SIZE_BYTES;

  private static final ByteBuffer NOTHING = ByteBuffer.allocate(PAGE_BYTES).asReadOnlyBuffer();

  private final BlockDevice file;

  /** Pages written since the last flush, and those of them that went to the second slot. */
  private final BitSet written = new BitSet();

  private final BitSet second = new BitSet();

  /** One buffer for writing and one for reading. Each holds both slots of a page. */
  private final ByteBuffer writeBuffer = ByteBuffer.allocateDirect(2 * PAGE_BYTES);

  private final ByteBuffer readBuffer = ByteBuffer.allocateDirect(2 * PAGE_BYTES);

  private DurableChangeMapFile(BlockDevice file) {
    this.file = file;
  }

  static long sizeBytes(int pages) {
    return 2L * pages * PAGE_BYTES;
  }

  /**
   * Opens the file and makes the newest version of each page durable by rewriting it to the same
   * slot. A dead process may have written versions without flushing, and a failed flush may have
   * left some versions only in memory. If power is lost during the rewrite, the previous version
   * still exists.
   */
  static DurableChangeMapFile open(BlockDevice file) throws IOException {
    DurableChangeMapFile opened = new DurableChangeMapFile(file);
    for (long at = file.nextDataOffset(0); at < file.sizeBytes(); ) {
      int number = (int) (at / (2 * PAGE_BYTES));
      Optional<ChangeMapPage> newest = opened.newest(number, opened.writeBuffer);
      if (newest.isPresent()) opened.write(newest.get());
      at = file.nextDataOffset(position(number + 1, 0));
    }
    file.flush();
    return opened;
  }

  /** The changed blocks. Empty if there are none. */
  Optional<long[]> read(int number) throws IOException {
    return newest(number, readBuffer).map(ChangeMapPage::blocks);
  }

  private Optional<ChangeMapPage> newest(int number, ByteBuffer places) throws IOException {
    file.read(position(number, 0), places.clear());
    Optional<ChangeMapPage> even = ChangeMapPage.decode(places.slice(0, PAGE_BYTES), number);
    Optional<ChangeMapPage> odd =
        ChangeMapPage.decode(places.slice(PAGE_BYTES, PAGE_BYTES), number);
    if (even.isEmpty() && odd.isEmpty() && isWritten(places, 0) && isWritten(places, PAGE_BYTES))
      throw new IOException(
          "page %d of %s is damaged: %s".formatted(number, file, CopyOnWriteLayer.ADVICE));
    if (even.isEmpty() || odd.isEmpty()) return even.or(() -> odd);
    return even.get().sequence() > odd.get().sequence() ? even : odd;
  }

  /** Whether this slot contains data. An interrupted write invalidates at most one of two slots. */
  private static boolean isWritten(ByteBuffer places, int at) {
    return places.slice(at, PAGE_BYTES).mismatch(NOTHING.duplicate()) >= 0;
  }

  /**
   * Writes the next version of these pages. A retry after a failure overwrites the same slots. The
   * versions take effect only after {@link #flush}.
   */
  void write(Map<Integer, long[]> pages) throws IOException {
    for (Map.Entry<Integer, long[]> page : pages.entrySet()) {
      int number = page.getKey();
      write(new ChangeMapPage(number, durableVersion(number) + 1, page.getValue()));
    }
  }

  /** The version that stays valid until the next flush. New data goes to the other slot. */
  private long durableVersion(int number) throws IOException {
    if (!written.get(number)) {
      long newest = newest(number, writeBuffer).map(ChangeMapPage::sequence).orElse(0L);
      second.set(number, newest % 2 == 0);
      written.set(number);
      return newest;
    }
    ByteBuffer other = writeBuffer.clear().limit(PAGE_BYTES);
    file.read(position(number, second.get(number) ? 0 : 1), other);
    return ChangeMapPage.decode(other.flip(), number).map(ChangeMapPage::sequence).orElse(0L);
  }

  private void write(ChangeMapPage page) throws IOException {
    file.write(position(page.number(), page.sequence() % 2), page.encode(writeBuffer));
  }

  private static long position(int number, long place) {
    return (2L * number + place) * PAGE_BYTES;
  }

  void flush() throws IOException {
    file.flush();
    written.clear();
  }

  @Override
  public void close() throws IOException {
    file.close();
  }
}
