package io.backstay.archive.images;

import io.backstay.model.Bytes;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.BufferPool;
import io.backstay.platform.CloseableLock;
import io.backstay.wire.Message.ImageChunk;
import io.backstay.wire.Payload;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.zip.CRC32C;

/**
 * The checksums of an image. For each range of 1 MiB, the sidecar either marks it as a hole or
 * records which 64 KiB blocks hold data, their CRC32Cs, and the hash that the source computed. The
 * sparse file {@code image-SERIAL.sums} has a header and one section for each 16 GiB of the image;
 * integers are little-endian. {@code image-SERIAL.sums-copy} has the same content, and is used in
 * place of damaged slots.
 *
 * <pre>
 *  off   size  header
 *    0      8  magic "BKSSUMS2"
 *    8      8  size of the image in bytes
 *   16      4  range bytes, 1048576
 *   20      4  block bytes, 65536
 *   24      4  CRC32C of bytes 0 .. 23
 *   28   4068  zero
 *
 *  section:
 *    0   4096  map: 32 slots of 128 bytes, each for 512 ranges
 * 4096  128*n  one entry for each range, in order; n is 16384 except in the last section
 *
 *  slot of a map:
 *    0      4  zero
 *    4      4  CRC32C of 2^62 + first range / 512 (8 bytes) and the slot without this field
 *    8     64  bit i: range i is a hole, and its entry is ignored
 *   72     56  zero
 *
 *  entry:
 *    0      4  bit i: block i holds data; 0: the range is all zero
 *    4      4  CRC32C of the range's number (8 bytes) and the entry without this field
 *    8  16 * 4  CRC32C of each block, 0 where it is zero
 *   72     16  XXH3-128 of the whole range as the source had it, big-endian, 0 where it is all zero
 *   88     40  zero
 * </pre>
 *
 * <p>The entries of holes are not written, so they take no space. A range is zero only if a valid
 * slot or entry says so: a lost, zeroed or misplaced page counts as damage and never as a hole.
 */
public final class ImageSidecar implements Closeable {
  static final int HEADER_BYTES = 4096;

  /** Maximum number of entries read at once (16 KiB). */
  public static final int ENTRIES_MAX = 128;

  private final FilePair files;
  private final long imageBytes;
  private final CloseableLock lock = new CloseableLock();

  /**
   * Buffer for direct IO. Pages are copied to the heap because they are numerous and short-lived.
   */
  private final ByteBuffer ioBuffer =
      BufferPool.allocateAligned(ENTRIES_MAX * SidecarSlots.SLOT_BYTES);

  /** Writes go to {@code first} and then to {@code copy}. */
  record FilePair(BlockDevice first, BlockDevice copy) {
    List<BlockDevice> both() {
      return List.of(first, copy);
    }
  }

  private ImageSidecar(FilePair files, long imageBytes) {
    this.files = files;
    this.imageBytes = imageBytes;
  }

  /** The checksums of one range. {@code dataBlocks} is 0 for a range of zeroes. */
  @SuppressWarnings("ArrayRecordComponent") // never compared, never shared
  public record RangeChecksums(int dataBlocks, int[] checksums, Bytes sourceHash) {
    /** An entry whose hash matches no range. */
    public static final RangeChecksums EMPTY =
        new RangeChecksums(0, new int[0], Bytes.of(new byte[ImageChunk.HASH_BYTES]));

    private static final int CHECKSUMS_OFFSET = 8;
    private static final int HASH_OFFSET = 72;

    /**
     * @throws SidecarDamagedException if the entry's own checksum is wrong
     */
    static RangeChecksums of(SidecarSlots entries, long range) throws SidecarDamagedException {
      if (!entries.isValid(range))
        throw new SidecarDamagedException("checksum mismatch in the sidecar entry");
      ByteBuffer slot = entries.slot(range);
      int dataBlocks = slot.getInt(0);
      if (dataBlocks == 0) return EMPTY;
      int[] checksums = new int[Integer.bitCount(dataBlocks)];
      for (int i = 0, next = 0; next < checksums.length; i++)
        if ((dataBlocks >>> i & 1) == 1) checksums[next++] = slot.getInt(CHECKSUMS_OFFSET + 4 * i);
      byte[] hash = new byte[ImageChunk.HASH_BYTES];
      slot.get(HASH_OFFSET, hash);
      return new RangeChecksums(dataBlocks, checksums, Bytes.of(hash));
    }

    static void put(SidecarSlots entries, long range, ImageChunk chunk, int[] checksums) {
      ByteBuffer slot = entries.clearSlot(range).putInt(0, chunk.dataBlocks());
      for (int i = 0, next = 0; i < ImageChunk.RANGE_BYTES / Payload.CHECKSUM_BLOCK; i++)
        if ((chunk.dataBlocks() >>> i & 1) == 1)
          slot.putInt(CHECKSUMS_OFFSET + 4 * i, checksums[next++]);
      slot.put(HASH_OFFSET, chunk.sourceHash().toArray());
      entries.seal(range);
    }

    static void putZeroes(SidecarSlots entries, long range) {
      entries.clearSlot(range);
      entries.seal(range);
    }
  }

  /** Size of the files of a new image. */
  static long sizeBytes(long imageBytes) {
    return SidecarFormat.fileBytes(imageBytes);
  }

  /** Writes the header. The files must already contain {@link #sizeBytes} zeroes. */
  static ImageSidecar format(FilePair files, long imageBytes) throws IOException {
    ImageSidecar sidecar = new ImageSidecar(files, imageBytes);
    sidecar.growRecordedImageSize(imageBytes);
    return sidecar;
  }

  /**
   * @param files both must have been checked by {@link #requireValidHeader}
   * @param grownBytes an alternative image size that is allowed during an apply
   * @throws CorruptImageException if the sidecar belongs to an image of a different size
   */
  static ImageSidecar open(FilePair files, long imageBytes, long grownBytes) throws IOException {
    ByteBuffer header = requireValidHeader(files.first(), imageBytes, grownBytes);
    return new ImageSidecar(files, header.getLong(8));
  }

  /** Validates and returns the file's header. Entries are not checked. */
  static ByteBuffer requireValidHeader(BlockDevice device, long imageBytes, long grownBytes)
      throws IOException {
    ByteBuffer header = header(device);
    long expected = SidecarFormat.fileBytes(imageBytes);
    if (device.sizeBytes() < expected)
      throw new CorruptImageException(
          0, "%s has %d bytes, expected %d".formatted(device, device.sizeBytes(), expected));
    if (header.getLong(0) != SidecarFormat.MAGIC
        || header.getInt(24) != crc(header.slice(0, 24))
        || header.getLong(8) != imageBytes && header.getLong(8) != grownBytes
        || header.getInt(16) != ImageChunk.RANGE_BYTES
        || header.getInt(20) != Payload.CHECKSUM_BLOCK) {
      throw new CorruptImageException(
          0,
          "the header of %s is damaged: found magic %016x and image size %d; expected %016x and %d"
              .formatted(
                  device, header.getLong(0), header.getLong(8), SidecarFormat.MAGIC, imageBytes));
    }
    return header;
  }

  /** Returns zeroes if the file is too short. */
  private static ByteBuffer header(BlockDevice device) throws IOException {
    ByteBuffer header = BufferPool.allocateAligned(HEADER_BYTES).order(ByteOrder.LITTLE_ENDIAN);
    if (device.sizeBytes() >= HEADER_BYTES) device.read(0, header);
    return header;
  }

  /**
   * Until {@link #endHealing}, the header holds only the magic number, so the image is treated as
   * lost.
   *
   * @param files must be at least as long as the header
   */
  static ImageSidecar beginHealing(FilePair files, long imageBytes) throws IOException {
    ImageSidecar sidecar = new ImageSidecar(files, imageBytes);
    for (BlockDevice device : files.both()) {
      ByteBuffer header = BufferPool.allocateAligned(HEADER_BYTES).order(ByteOrder.LITTLE_ENDIAN);
      device.write(0, header.putLong(0, SidecarFormat.MAGIC));
      device.flush();
    }
    sidecar.ensureCapacity(imageBytes);
    return sidecar;
  }

  /** Call this once all entries are correct. The sidecar is durable when this returns. */
  public void endHealing() throws IOException {
    flush();
    growRecordedImageSize(imageBytes);
    flush();
  }

  /** Extends the files to hold the entries of a larger image. Durable after a flush. */
  public void ensureCapacity(long newImageBytes) throws IOException {
    long fileBytes = SidecarFormat.fileBytes(newImageBytes);
    for (BlockDevice device : files.both())
      if (device.refreshSize() < fileBytes) device.extend(fileBytes);
  }

  /** Increases the recorded size of the image. Durable after a flush. */
  public void growRecordedImageSize(long newImageBytes) throws IOException {
    ByteBuffer header = BufferPool.allocateAligned(HEADER_BYTES).order(ByteOrder.LITTLE_ENDIAN);
    header
        .putLong(SidecarFormat.MAGIC)
        .putLong(newImageBytes)
        .putInt(ImageChunk.RANGE_BYTES)
        .putInt(Payload.CHECKSUM_BLOCK);
    header.putInt(crc(header.slice(0, 24)));
    for (BlockDevice device : files.both()) device.write(0, header.clear());
  }

  /** Total size of the data blocks that the entries record for an image of this size. */
  public long countImageDataBytes(long ofImageBytes) throws IOException {
    long ranges = SidecarFormat.rangeCount(ofImageBytes);
    SidecarReader entries = new SidecarReader(this, ranges);
    long blocks = 0;
    for (long range = 0; (range = entries.nextData(range, ranges)) < ranges; range++)
      blocks += Integer.bitCount(entries.get(range).dataBlocks());
    return blocks * Payload.CHECKSUM_BLOCK;
  }

  /** The hole map that covers this range. */
  HoleMap readHoleMap(long range) throws IOException {
    long first = HoleMap.firstSlot(range);
    return new HoleMap(read(SidecarFormat.mapPosition(range), first, SidecarSlots.SLOTS_PER_PAGE));
  }

  /**
   * Reads the entry pages for up to {@link #ENTRIES_MAX} ranges, all in one section.
   *
   * @param first must be the first range of a page
   */
  SidecarSlots readEntries(long first, long end) throws IOException {
    return read(SidecarFormat.entryPosition(first), first, (int) (end - first));
  }

  /** Reads slots from the first file, falling back to the copy for damaged slots. */
  private SidecarSlots read(long position, long first, int count) throws IOException {
    int bytes = Math.ceilDiv(count, SidecarSlots.SLOTS_PER_PAGE) * SidecarSlots.PAGE_BYTES;
    SidecarSlots slots = new SidecarSlots(first, read(files.first(), position, bytes));
    for (long number = first; number < first + count; number++) {
      if (slots.isValid(number)) continue;
      slots.repairFrom(new SidecarSlots(first, read(files.copy(), position, bytes)));
      break;
    }
    return slots;
  }

  /**
   * Whether both files agree about the {@link #ENTRIES_MAX} ranges from {@code first}, and about
   * their map. Other reads use the copy only when the first file is damaged.
   */
  public boolean copiesMatch(long first) {
    return pages(first).stream().allMatch(Page::copiesMatch);
  }

  /**
   * Rewrites the pages that {@link #copiesMatch} objects to, from the intact slots of both files.
   * Nothing else may write to the sidecar meanwhile.
   */
  public void repair(long first) throws IOException {
    for (Page page : pages(first)) {
      if (page.copiesMatch() || page.first.isEmpty() && page.copy.isEmpty()) continue;
      SidecarSlots slots =
          new SidecarSlots(page.number, page.first.or(page::copy).orElseThrow().toArray());
      page.copy.ifPresent(copy -> slots.repairFrom(new SidecarSlots(page.number, copy.toArray())));
      write(page.position, slots.content());
    }
    flush();
  }

  /** A page in both files; empty where it is unreadable. {@code number} is its first slot. */
  private record Page(long position, long number, Optional<Bytes> first, Optional<Bytes> copy) {
    boolean copiesMatch() {
      return first.equals(copy);
    }
  }

  private List<Page> pages(long first) {
    List<Page> pages = new ArrayList<>();
    pages.add(page(SidecarFormat.mapPosition(first), HoleMap.firstSlot(first)));
    long end = Math.min(first + ENTRIES_MAX, SidecarFormat.rangeCount(imageBytes));
    for (long range = first; range < end; range += SidecarSlots.SLOTS_PER_PAGE)
      pages.add(page(SidecarFormat.entryPosition(range), range));
    return pages;
  }

  private Page page(long position, long number) {
    return new Page(
        position, number, tryToRead(files.first(), position), tryToRead(files.copy(), position));
  }

  private Optional<Bytes> tryToRead(BlockDevice device, long position) {
    try {
      return Optional.of(Bytes.of(read(device, position, SidecarSlots.PAGE_BYTES)));
    } catch (IOException e) {
      return Optional.empty();
    }
  }

  /**
   * The first range, starting at {@code range}, that is not a hole or has a new map. A scrub can
   * skip the ranges before it.
   */
  public long nextRangeToScrub(long range) throws IOException {
    return range % HoleMap.RANGES == 0 ? range : readHoleMap(range).skipHoles(range);
  }

  private byte[] read(BlockDevice device, long position, int bytes) throws IOException {
    byte[] content = new byte[bytes];
    try (var _ = lock.acquire()) {
      device.read(position, ioBuffer.clear().limit(bytes));
      ioBuffer.get(0, content);
    }
    return content;
  }

  void write(SidecarSlots entries) throws IOException {
    write(SidecarFormat.entryPosition(entries.first()), entries.content());
  }

  void write(HoleMap map) throws IOException {
    write(SidecarFormat.mapPosition(map.first()), map.content());
  }

  private void write(long position, byte[] content) throws IOException {
    try (var _ = lock.acquire()) {
      for (BlockDevice device : files.both())
        device.write(position, ioBuffer.clear().put(content).flip());
    }
  }

  public void flush() throws IOException {
    for (BlockDevice device : files.both()) device.flush();
  }

  @Override
  public void close() throws IOException {
    try (BlockDevice copy = files.copy()) {
      files.first().close();
    }
  }

  private static int crc(ByteBuffer bytes) {
    CRC32C crc = new CRC32C();
    crc.update(bytes);
    return (int) crc.getValue();
  }
}
