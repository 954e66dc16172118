package io.backstay.archive.images;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.List;
import java.util.Optional;
import java.util.SortedMap;

/**
 * Lists which of 4096 consecutive sections (256 GiB) have files. Only this map can declare a
 * section to be zero, so a missing or outdated file is always detected. Every map of an image is
 * stored twice, as {@code map-N} and {@code map-N-copy}, and the newer intact copy counts.
 *
 * <pre>
 *  off  size  (little-endian)
 *    0     8  magic "BKSSMAP1"
 *    8     8  id of the image
 *   16     8  N
 *   24     8  generation: grows with each write
 *   32  32*n  entries; the sections after them have never had a file
 *          4  CRC32C of all bytes before it
 *
 *  entry:
 *    0     4  version of the section
 *    4     4  end of that version's tables, in units of 4096 bytes; 0 if there is no file
 *    8     4  size of the data blocks in bytes
 *   12     2  size of the base's file, in units of 4096 bytes
 *   14     2  bit 0: needs compaction; bit 1: shareable
 *   16     8  id of the base's file; 0 for a full section
 *   24     8  id of the image that the base, or else the full section, was written for
 * </pre>
 */
final class SectionMap {
  static final int SECTIONS = 4096;

  /** The size of a cache of maps. */
  static final int CACHE_BYTES = 4 << 20;

  private static final long MAGIC = 0x31_50_41_4d_53_53_4b_42L;
  private static final int HEADER_BYTES = 3 * Long.BYTES;
  private static final int ENTRY_BYTES = 32;
  private static final int NEEDS_COMPACTION = 1;
  private static final int SHAREABLE = 2;
  private static final int CACHE_ENTRY_BYTES = 512;

  private final long imageId;
  private final long index;
  private final long generation;
  private final ByteBuffer entries;

  /**
   * @param version the oldest acceptable version. The file is newer between its replacement and the
   *     next write of the map
   * @param ownerId the image that the base, or else the full section, was written for
   * @param isShareable whether the section is compressed and has been compared with other images,
   *     so that they may link it
   */
  record Entry(
      int version,
      long fileBytes,
      int dataBytes,
      long baseBytes,
      long baseId,
      long ownerId,
      boolean needsCompaction,
      boolean isShareable) {
    /** A hole keeps its version, so that the section's next file is newer than all earlier ones. */
    static Entry hole(int version) {
      return new Entry(version, 0, 0, 0, SectionTable.NO_BASE, 0, false, false);
    }

    Entry withShareable(boolean newValue) {
      return new Entry(
          version, fileBytes, dataBytes, baseBytes, baseId, ownerId, needsCompaction, newValue);
    }

    /** The size of the base, or else of the full section. */
    long fullFileBytes() {
      return baseId == SectionTable.NO_BASE ? fileBytes : baseBytes;
    }

    boolean isHole() {
      return fileBytes == 0;
    }
  }

  private SectionMap(long imageId, long index, long generation, ByteBuffer entries) {
    this.imageId = imageId;
    this.index = index;
    this.generation = generation;
    this.entries = entries.slice().order(ByteOrder.LITTLE_ENDIAN);
  }

  static SectionMap ofHoles(long imageId, long index) {
    return new SectionMap(imageId, index, 0, ByteBuffer.allocate(0));
  }

  static List<String> fileNames(long index) {
    return List.of("map-" + index, "map-" + index + "-copy");
  }

  long index() {
    return index;
  }

  long generation() {
    return generation;
  }

  long firstSection() {
    return index * SECTIONS;
  }

  long endSection() {
    return firstSection() + SECTIONS;
  }

  int heapBytes() {
    return CACHE_ENTRY_BYTES + sizeBytes();
  }

  private int sizeBytes() {
    return ChecksummedBytes.OVERHEAD_BYTES + HEADER_BYTES + entries.limit();
  }

  private int positionOf(long section) {
    return (int) (section - firstSection()) * ENTRY_BYTES;
  }

  Entry get(long section) {
    int at = positionOf(section);
    if (at >= entries.limit()) return Entry.hole(0);
    return new Entry(
        entries.getInt(at),
        (long) entries.getInt(at + 4) * Pages.BYTES,
        entries.getInt(at + 8),
        (long) entries.getChar(at + 12) * Pages.BYTES,
        entries.getLong(at + 16),
        entries.getLong(at + 24),
        (entries.getShort(at + 14) & NEEDS_COMPACTION) != 0,
        (entries.getShort(at + 14) & SHAREABLE) != 0);
  }

  /** The first section from this one on that has a file; {@link #endSection} if there is none. */
  long nextStored(long from) {
    for (long section = from; positionOf(section) < entries.limit(); section++)
      if (!get(section).isHole()) return section;
    return endSection();
  }

  /** The next generation. At least one of the changes must belong to this map. */
  SectionMap with(SortedMap<Long, Entry> changes) {
    SortedMap<Long, Entry> own = changes.subMap(firstSection(), endSection());
    int bytes = Math.max(entries.limit(), positionOf(own.lastKey() + 1));
    ByteBuffer next =
        ByteBuffer.allocate(bytes).order(ByteOrder.LITTLE_ENDIAN).put(entries.duplicate());
    own.forEach((section, entry) ->
        next.position(positionOf(section))
            .putInt(entry.version)
            .putInt(Math.toIntExact(entry.fileBytes / Pages.BYTES))
            .putInt(entry.dataBytes)
            .putChar((char) Math.min(Character.MAX_VALUE, entry.baseBytes / Pages.BYTES))
            .putShort(
                (short)
                    ((entry.needsCompaction ? NEEDS_COMPACTION : 0)
                        | (entry.isShareable ? SHAREABLE : 0)))
            .putLong(entry.baseId)
            .putLong(entry.ownerId));
    return new SectionMap(imageId, index, generation + 1, next.clear());
  }

  byte[] encode() {
    ByteBuffer bytes = ChecksummedBytes.allocate(MAGIC, sizeBytes());
    return ChecksummedBytes.seal(
        bytes.putLong(imageId).putLong(index).putLong(generation).put(entries.duplicate()));
  }

  /** Empty if the bytes are damaged, or are not this map of this image. */
  static Optional<SectionMap> decode(byte[] stored, long imageId, long index) {
    return ChecksummedBytes.verify(MAGIC, ByteBuffer.wrap(stored))
        .filter(bytes -> bytes.getLong() == imageId && bytes.getLong() == index)
        .map(bytes -> new SectionMap(imageId, index, bytes.getLong(), bytes));
  }
}
