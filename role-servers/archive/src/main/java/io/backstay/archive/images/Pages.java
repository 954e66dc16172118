package io.backstay.archive.images;

import io.backstay.wire.Message.ImageChunk;
import io.backstay.wire.Payload;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.util.BitSet;

/**
 * Operations on the 256 pages of a range. A page of 4 KiB is the unit of a patch; 16 pages form a
 * block, which is the unit of checksums, and 64 form a frame, which is the unit of compression.
 */
final class Pages {
  static final int BYTES = 4096;
  static final int PER_BLOCK = Payload.CHECKSUM_BLOCK / BYTES;
  static final int PER_FRAME = 64;
  static final int PER_RANGE = ImageChunk.RANGE_BYTES / BYTES;
  static final int FRAME_BYTES = PER_FRAME * BYTES;
  static final int FRAMES = PER_RANGE / PER_FRAME;
  static final int BLOCKS = PER_RANGE / PER_BLOCK;
  static final int ALL_BLOCKS = (1 << BLOCKS) - 1;

  private Pages() {}

  static long roundUp(long bytes) {
    return Math.ceilDiv(bytes, BYTES) * BYTES;
  }

  /** The pages of the blocks in a mask, as far as they start within a range of this length. */
  static BitSet ofBlocks(int blocks, int lengthBytes) {
    BitSet pages = new BitSet(PER_RANGE);
    for (int block = 0; block < BLOCKS; block++)
      if ((blocks >>> block & 1) == 1) pages.set(block * PER_BLOCK, (block + 1) * PER_BLOCK);
    pages.clear(Math.ceilDiv(lengthBytes, BYTES), PER_RANGE);
    return pages;
  }

  /** The mask of the blocks that contain any of these pages. */
  static int toBlocks(BitSet pages) {
    return pages.stream().reduce(0, (blocks, page) -> blocks | 1 << page / PER_BLOCK);
  }

  /** The size of the pages in {@code [from, to)} that are in the set. */
  static int bytesBetween(BitSet pages, int from, int to) {
    return pages.get(from, to).cardinality() * BYTES;
  }

  static int bytesInFrame(BitSet pages, int frame) {
    return bytesBetween(pages, frame * PER_FRAME, (frame + 1) * PER_FRAME);
  }

  static boolean isEqual(ByteBuffer first, ByteBuffer second, int page) {
    return first.slice(page * BYTES, BYTES).equals(second.slice(page * BYTES, BYTES));
  }

  /** Moves the pages to the start of the buffer, and returns that part of it. */
  static ByteBuffer pack(ByteBuffer range, BitSet pages) {
    int to = 0;
    for (int page : pages.stream().toArray()) {
      if (to != page * BYTES) range.put(to, range, page * BYTES, BYTES);
      to += BYTES;
    }
    return range.slice(0, to);
  }

  static void zero(ByteBuffer range, BitSet pages) {
    for (int from, to = 0; (from = pages.nextSetBit(to)) >= 0; ) {
      to = pages.nextClearBit(from);
      zero(range, from * BYTES, to * BYTES);
    }
  }

  static void zero(ByteBuffer buffer, int fromByte, int toByte) {
    MemorySegment.ofBuffer(buffer.slice(fromByte, toByte - fromByte)).fill((byte) 0);
  }
}
