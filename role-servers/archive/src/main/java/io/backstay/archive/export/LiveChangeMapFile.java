package io.backstay.archive.export;

import io.backstay.platform.BlockDevice;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.BitSet;
import java.util.Optional;
import java.util.zip.CRC32C;

/**
 * The current {@link ChangeMap} in a file that is never flushed. The file is used to recover from a
 * process crash. After a power loss the file is invalid, because a bit may have reached the disk
 * before its block did. The file therefore records the host's boot id.
 *
 * <pre>
 *     0  8  "BSLIVING"
 *     8  4  version: 1
 *    12  4  CRC32C of what follows
 *    16  4  0 normally, 1 once a flush has failed
 *    20  4  length of the boot id
 *    24     the boot id
 *  4096     pages of the map, each in the {@link ChangeMapPage} format; zeroes where nothing is changed
 * </pre>
 */
final class LiveChangeMapFile implements Closeable {
  private static final int PAGE_BYTES = ChangeMapPage.SIZE_BYTES;
  private static final long MAGIC = 0x474e4956494c5342L; // "BSLIVING" in ASCII
  private static final int VERSION = 1;
  private static final int CHECKSUM_OFFSET = 12;
  private static final int CHECKED_OFFSET = 16;
  private static final int BOOT_BYTES_MAX = 256;
  private static final ByteBuffer NOTHING = ByteBuffer.allocate(PAGE_BYTES).asReadOnlyBuffer();

  /** Whether the data in the file system can be trusted. */
  private enum FlushHealth {
    GOOD,
    FLUSH_FAILED
  }

  private record Header(FlushHealth state, String bootId) {}

  private final BlockDevice file;
  private final String bootId;

  /** A buffer for one page, used by one reader or writer at a time. */
  private final ByteBuffer buffer = ByteBuffer.allocateDirect(PAGE_BYTES);

  private LiveChangeMapFile(BlockDevice file, String bootId) {
    this.file = file;
    this.bootId = bootId;
  }

  static long sizeBytes(int pages) {
    return (1L + pages) * PAGE_BYTES;
  }

  /**
   * Initialises a new, all-zero live map, which records no changes beyond the {@link
   * DurableChangeMapFile}.
   */
  static LiveChangeMapFile create(BlockDevice file, String bootId) throws IOException {
    LiveChangeMapFile begun = new LiveChangeMapFile(file, bootId);
    begun.writeHeader(FlushHealth.GOOD);
    return begun;
  }

  /**
   * Opens the map left by a dead process. Empty if the host has rebooted since.
   *
   * @throws IOException if a flush failed earlier, because clients that are still running may have
   *     lost unflushed writes
   */
  static Optional<LiveChangeMapFile> recover(BlockDevice file, String bootId) throws IOException {
    LiveChangeMapFile found = new LiveChangeMapFile(file, bootId);
    Optional<Header> head = found.readHeader();
    if (head.isEmpty() || !head.get().bootId().equals(bootId)) return Optional.empty();
    if (head.get().state() == FlushHealth.FLUSH_FAILED)
      throw new IOException(
          "a flush of %s failed, so written data may be lost: close the export and open it again"
              .formatted(file));
    return Optional.of(found);
  }

  /** Numbers of all pages that may exist in the file. */
  BitSet pages() throws IOException {
    BitSet pages = new BitSet();
    for (long at = file.nextDataOffset(PAGE_BYTES); at < file.sizeBytes(); ) {
      int number = (int) (at / PAGE_BYTES) - 1;
      pages.set(number);
      at = file.nextDataOffset(position(number + 1));
    }
    return pages;
  }

  /**
   * All changed blocks of the page. Empty if the page has not changed since the host booted; in
   * that case, read it from the map file.
   */
  Optional<long[]> read(int number) throws IOException {
    ByteBuffer bytes = buffer.clear();
    file.read(position(number), bytes);
    if (bytes.flip().mismatch(NOTHING.duplicate()) < 0) return Optional.empty();
    Optional<ChangeMapPage> page = ChangeMapPage.decode(bytes, number);
    if (page.isEmpty()) throw new IOException("page %d of %s is damaged".formatted(number, file));
    return page.map(ChangeMapPage::blocks);
  }

  /** Writes the page so that it survives a process restart. */
  void write(int number, long[] blocks) throws IOException {
    file.write(position(number), new ChangeMapPage(number, 0, blocks).encode(buffer));
  }

  private static long position(int number) {
    return (1L + number) * PAGE_BYTES;
  }

  /** Records a failed flush, so that this data is not served after a restart. */
  void recordFailedFlush() throws IOException {
    writeHeader(FlushHealth.FLUSH_FAILED);
  }

  private void writeHeader(FlushHealth flushHealth) throws IOException {
    byte[] boot = bootId.getBytes(StandardCharsets.UTF_8);
    ByteBuffer head = ByteBuffer.allocateDirect(PAGE_BYTES).order(ByteOrder.LITTLE_ENDIAN);
    head.putLong(MAGIC).putInt(VERSION).putInt(0).putInt(flushHealth.ordinal());
    head.putInt(boot.length).put(boot);
    file.write(0, head.putInt(CHECKSUM_OFFSET, checksum(head)).position(0));
  }

  private Optional<Header> readHeader() throws IOException {
    ByteBuffer head = ByteBuffer.allocateDirect(PAGE_BYTES).order(ByteOrder.LITTLE_ENDIAN);
    file.read(0, head);
    boolean whole =
        head.getLong(0) == MAGIC
            && head.getInt(8) == VERSION
            && head.getInt(CHECKSUM_OFFSET) == checksum(head);
    if (!whole) return Optional.empty();
    byte[] boot = new byte[Math.clamp(head.getInt(20), 0, BOOT_BYTES_MAX)];
    head.get(24, boot);
    return Optional.of(
        new Header(
            FlushHealth.values()[head.getInt(16)], new String(boot, StandardCharsets.UTF_8)));
  }

  private static int checksum(ByteBuffer head) {
    CRC32C crc = new CRC32C();
    crc.update(head.slice(CHECKED_OFFSET, PAGE_BYTES - CHECKED_OFFSET));
    return (int) crc.getValue();
  }

  @Override
  public void close() throws IOException {
    file.close();
  }
}
