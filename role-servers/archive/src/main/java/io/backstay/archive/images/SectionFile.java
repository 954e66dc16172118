package io.backstay.archive.images;

import io.backstay.archive.images.ScratchPool.Scratch;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.Directory;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.NoSuchFileException;
import java.util.Arrays;
import java.util.BitSet;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.stream.LongStream;

/**
 * An open section file, either full or a patch. Its data is verified by {@link Section}.
 *
 * @param tableEnd the position after the second copy of the table
 */
record SectionFile(BlockDevice device, SectionTable table, long tableEnd) implements Closeable {
  /**
   * A third way to read the table: the first page of copy 0, and the rest of copy 1. In an
   * encrypted file, the two pages where the copies meet share a disk block, and can be lost
   * together.
   */
  private static final int OUTER_PAGES = 2;

  /**
   * Empty if the file is missing, or has no intact table that is acceptable.
   *
   * @param expectedEnd where to look for the table before trying the end of the file. An
   *     interrupted backup leaves data after its last durable table
   */
  static Optional<SectionFile> open(
      Directory directory,
      String name,
      long expectedEnd,
      Predicate<SectionTable> isAcceptable,
      Scratch scratch)
      throws IOException {
    BlockDevice device;
    try {
      device = directory.openDevice(name);
    } catch (NoSuchFileException e) {
      return Optional.empty();
    }
    Optional<SectionFile> file = Optional.empty();
    try {
      file = findTable(device, expectedEnd, isAcceptable, scratch);
      return file;
    } finally {
      if (file.isEmpty()) device.close();
    }
  }

  private static Optional<SectionFile> findTable(
      BlockDevice device, long expectedEnd, Predicate<SectionTable> isAcceptable, Scratch scratch)
      throws IOException {
    Optional<IOException> failure = Optional.empty();
    for (long end : LongStream.of(expectedEnd, device.sizeBytes()).distinct().toArray()) {
      for (int copy = 0; copy <= OUTER_PAGES; copy++) {
        try {
          Optional<SectionTable> table = readTable(device, end, copy, scratch).filter(isAcceptable);
          if (table.isPresent()) return Optional.of(new SectionFile(device, table.get(), end));
        } catch (IOException e) {
          failure = Optional.of(e);
        }
      }
      // A read error may pass, so it proves neither damage nor that another table counts.
      if (failure.isPresent()) throw failure.get();
    }
    return Optional.empty();
  }

  private static Optional<SectionTable> readTable(
      BlockDevice device, long end, int copy, Scratch scratch) throws IOException {
    long position = end - (copy == 0 ? SectionTable.TRAILER_BYTES : SectionTable.SIZE_BYTES);
    if (end < SectionTable.TRAILER_BYTES
        || position % Pages.BYTES != 0
        || position + SectionTable.SIZE_BYTES > device.sizeBytes()) return Optional.empty();
    ByteBuffer bytes = scratch.io().limit(SectionTable.SIZE_BYTES);
    if (copy == OUTER_PAGES)
      device.read(end - SectionTable.TRAILER_BYTES, bytes.limit(Pages.BYTES));
    device.read(position + bytes.position(), bytes.limit(SectionTable.SIZE_BYTES));
    return SectionTable.decode(bytes.flip());
  }

  boolean hasBothTables(Scratch scratch) {
    try {
      return readTable(device, tableEnd, 0, scratch).isPresent()
          && readTable(device, tableEnd, 1, scratch).isPresent();
    } catch (IOException e) {
      return false;
    }
  }

  boolean needsCompaction() {
    return table.needsCompaction(device.sizeBytes());
  }

  /**
   * Reads the wanted pages that this file has, with a single request, and removes them from {@code
   * wanted}.
   *
   * @param into an aligned buffer for the whole range at this offset
   * @return the mask of the blocks that need a frame which cannot be decompressed
   */
  int readPages(long offset, BitSet wanted, ByteBuffer into, Scratch scratch) throws IOException {
    RangeEntry range = table.rangeAt(offset);
    BitSet pages = (BitSet) wanted.clone();
    pages.and(range.pages());
    wanted.andNot(pages);
    if (pages.isEmpty()) return 0;
    if (range.position() + range.fileBytes() > device.sizeBytes()) return Pages.toBlocks(pages);

    int first = pages.nextSetBit(0);
    int last = pages.length() - 1;
    long from = startOf(range, first) & -Pages.BYTES;
    int length = (int) (Pages.roundUp(endOf(range, last)) - from);
    boolean isRaw = Arrays.equals(range.frameBytes(), FrameCodec.rawLengths(range.pages()));
    if (isRaw && pages.nextClearBit(first) > last) {
      device.read(from, into.slice(first * Pages.BYTES, length));
      return 0;
    }

    // Exports read one block at a time, which would decompress each frame four times.
    if (first / Pages.PER_BLOCK == last / Pages.PER_BLOCK
        && !range.isRawFrame(first / Pages.PER_FRAME)) {
      Optional<ByteBuffer> frame =
          scratch
              .frameCache()
              .get(
                  new ScratchPool.FrameKey(device, startOf(range, first)),
                  () -> loadFrame(range, first / Pages.PER_FRAME, scratch));
      frame.ifPresent(packed -> unpack(range, pages, packed, 0, into));
      return frame.isPresent() ? 0 : Pages.toBlocks(pages);
    }

    ByteBuffer stored = scratch.io();
    device.read(from, stored.slice(0, length));
    int damaged = 0;
    for (int frame = first / Pages.PER_FRAME; frame <= last / Pages.PER_FRAME; frame++) {
      BitSet inFrame = pages.get(0, (frame + 1) * Pages.PER_FRAME);
      pages.andNot(inFrame);
      if (inFrame.isEmpty()) continue;
      int at = (int) (range.framePosition(frame) - from);
      if (range.isRawFrame(frame)) unpack(range, inFrame, stored, at, into);
      else if (!decompress(
          range, inFrame, stored.slice(at, range.frameBytes()[frame]), into, scratch))
        damaged |= Pages.toBlocks(inFrame);
    }
    return damaged;
  }

  /** Decompresses a frame onto the heap; empty if it is damaged. */
  private Optional<ByteBuffer> loadFrame(RangeEntry range, int frame, Scratch scratch)
      throws IOException {
    int skipped = (int) (range.framePosition(frame) % Pages.BYTES);
    int length = range.frameBytes()[frame];
    ByteBuffer stored = scratch.io().limit((int) Pages.roundUp((long) skipped + length));
    device.read(range.framePosition(frame) - skipped, stored);
    ByteBuffer packed = scratch.frame().limit(Pages.bytesInFrame(range.pages(), frame));
    return FrameCodec.decompress(stored.slice(skipped, length), packed)
        ? Optional.of(ByteBuffer.allocate(packed.limit()).put(packed))
        : Optional.empty();
  }

  /** The position of the first byte that is needed to read a page. */
  private static long startOf(RangeEntry range, int page) {
    int frame = page / Pages.PER_FRAME;
    return range.framePosition(frame) + (range.isRawFrame(frame) ? offsetInFrame(range, page) : 0);
  }

  private static long endOf(RangeEntry range, int page) {
    int frame = page / Pages.PER_FRAME;
    return startOf(range, page)
        + (range.isRawFrame(frame) ? Pages.BYTES : range.frameBytes()[frame]);
  }

  private static int offsetInFrame(RangeEntry range, int page) {
    return Pages.bytesBetween(range.pages(), page - page % Pages.PER_FRAME, page);
  }

  private static boolean decompress(
      RangeEntry range, BitSet pages, ByteBuffer compressed, ByteBuffer into, Scratch scratch) {
    int frame = pages.nextSetBit(0) / Pages.PER_FRAME;
    if (pages.cardinality() == Pages.PER_FRAME)
      return FrameCodec.decompress(
          compressed, into.slice(frame * Pages.FRAME_BYTES, Pages.FRAME_BYTES));
    ByteBuffer packed = scratch.frame().limit(Pages.bytesInFrame(range.pages(), frame));
    if (!FrameCodec.decompress(compressed, packed)) return false;
    unpack(range, pages, packed, 0, into);
    return true;
  }

  /** Copies pages of one raw frame, which starts at {@code frameAt}, to their places in a range. */
  private static void unpack(
      RangeEntry range, BitSet pages, ByteBuffer packed, int frameAt, ByteBuffer into) {
    for (int from, to = 0; (from = pages.nextSetBit(to)) >= 0; ) {
      to = pages.nextClearBit(from);
      into.put(
          from * Pages.BYTES,
          packed,
          frameAt + offsetInFrame(range, from),
          (to - from) * Pages.BYTES);
    }
  }

  @Override
  public void close() throws IOException {
    device.close();
  }
}
