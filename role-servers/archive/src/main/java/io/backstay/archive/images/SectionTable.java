package io.backstay.archive.images;

import io.backstay.wire.Message.ImageChunk;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;

/**
 * The table of a section file, which holds 64 MiB of an image's addresses. The file consists of
 * frames, followed by two copies of this table. Integers are little-endian.
 *
 * <pre>
 *   off  size
 *     0     8  magic "BKSSECT1"
 *     8     8  id of this file: random, never 0
 *    16     8  id of the image that the file was written for
 *    24     8  id of the base's file; 0 in a full section
 *    32     8  number of the section
 *    40     4  version
 *    44     4  hash function of the ranges: 1 is XXH3-128
 *    48  8960  a {@link RangeEntry} for each of 64 ranges
 * 12284     4  CRC32C of all bytes before it
 * </pre>
 *
 * @param version grows with each new table for this section of this image
 */
record SectionTable(
    long fileId, long imageId, long baseId, long number, int version, List<RangeEntry> ranges) {
  static final int RANGES = 64;
  static final int SIZE_BYTES = 3 * Pages.BYTES;
  static final int TRAILER_BYTES = 2 * SIZE_BYTES;
  static final long NO_BASE = 0;
  static final List<RangeEntry> HOLES = Collections.nCopies(RANGES, RangeEntry.HOLE);

  private static final long MAGIC = 0x31_54_43_45_53_53_4b_42L;
  private static final int XXH3 = 1;

  SectionTable {
    ranges = List.copyOf(ranges);
    if (ranges.size() != RANGES)
      throw new IllegalArgumentException(
          "a section cannot have %d ranges".formatted(ranges.size()));
  }

  /** The index in {@link #ranges} of the range that contains this offset of the image. */
  static int indexOf(long offset) {
    return (int) (offset / ImageChunk.RANGE_BYTES % RANGES);
  }

  RangeEntry rangeAt(long offset) {
    return ranges.get(indexOf(offset));
  }

  boolean isPatch() {
    return baseId != NO_BASE;
  }

  int dataBytes() {
    return ranges.stream().mapToInt(RangeEntry::dataBytes).sum();
  }

  /** The uncompressed size of the pages in this file. */
  int pageBytes() {
    return ranges.stream().mapToInt(range -> range.pages().cardinality()).sum() * Pages.BYTES;
  }

  /** The number of data blocks that have the same checksum in the other section. */
  int countEqualChecksums(SectionTable other) {
    return IntStream.range(0, RANGES)
        .map(i -> ranges.get(i).checksums().countEqual(other.ranges.get(i).checksums()))
        .sum();
  }

  /** Whether a file of this size has uncompressed ranges, or wastes more than 3% on old ones. */
  boolean needsCompaction(long fileBytes) {
    long used = TRAILER_BYTES + ranges.stream().mapToLong(RangeEntry::fileBytes).sum();
    return fileBytes - used > Math.max(Pages.FRAME_BYTES, used / 32)
        || ranges.stream().anyMatch(range -> range.state() == RangeEntry.State.UNCOMPRESSED);
  }

  byte[] encode() {
    ByteBuffer bytes = ChecksummedBytes.allocate(MAGIC, SIZE_BYTES);
    bytes
        .putLong(fileId)
        .putLong(imageId)
        .putLong(baseId)
        .putLong(number)
        .putInt(version)
        .putInt(XXH3);
    for (RangeEntry range : ranges) range.write(bytes);
    return ChecksummedBytes.seal(bytes);
  }

  /** Empty unless the buffer holds an intact table. */
  static Optional<SectionTable> decode(ByteBuffer stored) {
    return ChecksummedBytes.verify(MAGIC, stored).flatMap(SectionTable::readFields);
  }

  private static Optional<SectionTable> readFields(ByteBuffer bytes) {
    long fileId = bytes.getLong();
    long imageId = bytes.getLong();
    long baseId = bytes.getLong();
    long number = bytes.getLong();
    int version = bytes.getInt();
    if (bytes.getInt() != XXH3) return Optional.empty();
    List<RangeEntry> ranges = new ArrayList<>();
    try {
      while (ranges.size() < RANGES) ranges.add(RangeEntry.read(bytes));
    } catch (IndexOutOfBoundsException e) {
      return Optional.empty(); // A guest's data can imitate a table, including its checksum.
    }
    return Optional.of(new SectionTable(fileId, imageId, baseId, number, version, ranges));
  }
}
