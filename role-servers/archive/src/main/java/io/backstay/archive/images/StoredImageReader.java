package io.backstay.archive.images;

import io.backstay.archive.diffs.SharedCache;
import io.backstay.archive.images.ImageStore.CacheKey;
import io.backstay.archive.images.ScratchPool.Scratch;
import io.backstay.platform.BufferPool;
import io.backstay.transfer.BlockMasks;
import io.backstay.transfer.ImageRange;
import io.backstay.wire.Message.ImageChunk;
import io.backstay.wire.Payload;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Optional;

/**
 * Reads a stored image, and verifies each block against its checksum. Thread-safe.
 *
 * <p>Sections are opened on demand, and an {@link ImageEditor} may replace them at any time. Each
 * range therefore comes from before or after an edit, and a file that seems to be missing is looked
 * up again before it is reported as damage.
 */
public final class StoredImageReader implements PointImage {
  private static final int ATTEMPTS = 3;

  private final ImageStore store;
  private final ImageFiles files;

  /**
   * @param dataBytes the uncompressed size of the section's data blocks
   * @param fileBytes the size of its file
   * @param baseBytes the size of its base; 0 for a full section
   */
  public record SectionSize(long dataBytes, long fileBytes, long baseBytes) {}

  StoredImageReader(ImageStore store, ImageFiles files) {
    this.store = store;
    this.files = files;
  }

  public ImageRef ref() {
    return files.ref();
  }

  @Override
  public long sizeBytes() {
    return ref().sizeBytes();
  }

  @Override
  public long nextDataOffset(long offset, long end) throws IOException {
    long at = offset - offset % ImageChunk.RANGE_BYTES;
    try {
      while (at < end) {
        long number = at / ImageRef.SECTION_BYTES;
        long next = mapOf(number).nextStored(number);
        if (next > number) at = next * ImageRef.SECTION_BYTES;
        else if (entryAt(at).isHole()) at += ImageChunk.RANGE_BYTES;
        else break;
      }
    } catch (CorruptImageException e) {
      // Reading this range will report the damage.
    }
    return offset >= end ? end : Math.min(at, end);
  }

  @Override
  public ImageRange read(long offset, BufferPool.Lease lease) throws IOException {
    ImageRange range = new ImageRange.Zeroes(offset, ref().rangeBytes(offset));
    try {
      ByteBuffer bytes = lease.buffer().clear();
      store.countTransferredRange();
      range = withSection(offset, range, section -> readRange(section, offset, bytes, lease));
      return range;
    } finally {
      if (!(range instanceof ImageRange.Chunk)) lease.close();
    }
  }

  private ImageRange readRange(
      Section section, long offset, ByteBuffer bytes, BufferPool.Lease lease) throws IOException {
    RangeEntry entry = section.table().rangeAt(offset);
    int length = ref().rangeBytes(offset);
    if (entry.isHole()) return new ImageRange.Zeroes(offset, length);
    // The stored length differs while an apply makes the image longer.
    boolean isExact = entry.lengthBytes() == length;
    int blocks = isExact ? entry.checksums().dataBlocks() : Pages.ALL_BLOCKS;
    try (Scratch scratch = store.scratchPool.acquire()) {
      readVerified(section, offset, blocks, bytes, scratch);
    }
    if (!isExact) return ImageRange.of(offset, bytes.limit(length), lease);
    BlockMasks.compact(bytes.limit(length), blocks);
    return new ImageRange.Chunk(
        entry.toChunk(offset),
        Payload.wrap(bytes.limit(entry.dataBytes()), entry.checksums().checksums(), lease::close));
  }

  private static void readVerified(
      Section section, long offset, int blocks, ByteBuffer into, Scratch scratch)
      throws IOException {
    int damaged = section.read(offset, blocks, into, scratch);
    if (damaged != 0) throw section.damageAt(offset, damaged);
  }

  /**
   * Reads selected blocks of a range into the matching positions of a buffer. Anything past the end
   * of the image reads as zeroes.
   *
   * @param offset a multiple of 64 KiB
   * @param into receives, between its position and limit, the bytes from {@code offset} up to at
   *     most the end of the range
   * @param wanted bit i selects the i-th 64 KiB block from {@code offset}; the content of the other
   *     blocks is undefined
   */
  public void readInto(long offset, ByteBuffer into, int wanted) throws IOException {
    int within = Math.clamp(sizeBytes() - offset, 0, into.remaining());
    int start = (int) (offset % ImageChunk.RANGE_BYTES);
    int blocks = (wanted & (1 << Payload.blockCount(within)) - 1) << start / Payload.CHECKSUM_BLOCK;
    ByteBuffer target = into.slice();
    store.countTransferredRange();
    int filled =
        blocks == 0
            ? within
            : withSection(
                offset,
                0,
                section -> {
                  if (section.table().rangeAt(offset).isHole()) return 0;
                  boolean isWholeRange =
                      target.limit() == ImageChunk.RANGE_BYTES && BufferPool.isAligned(target);
                  try (Scratch scratch = store.scratchPool.acquire()) {
                    readVerified(
                        section, offset, blocks, isWholeRange ? target : scratch.range(), scratch);
                    if (!isWholeRange) target.put(0, scratch.range(), start, within);
                  }
                  return within;
                });
    Pages.zero(target, filled, target.limit());
  }

  @Override
  public void readBlocks(long offset, ByteBuffer into) throws IOException {
    readInto(offset, into, Pages.ALL_BLOCKS);
    into.position(into.limit());
  }

  /**
   * Reads and verifies the range at this offset, and returns the size of its data blocks.
   *
   * @throws CorruptImageException if any of them is damaged
   */
  public int verifyRange(long offset) throws IOException {
    return withSection(
        offset,
        0,
        section -> {
          RangeEntry entry = section.table().rangeAt(offset);
          if (entry.isHole()) return 0;
          try (Scratch scratch = store.scratchPool.acquire()) {
            readVerified(
                section,
                offset,
                entry.isLost() ? 1 : entry.checksums().dataBlocks(),
                scratch.range(),
                scratch);
          }
          return entry.dataBytes();
        });
  }

  /** Throws if the data is known to be missing, because a hash backup must then replace it. */
  @Override
  public Optional<RangeChecksums> storedChecksums(long offset) throws IOException {
    return withSection(
        offset,
        Optional.empty(),
        section -> {
          RangeEntry entry = section.table().rangeAt(offset);
          if (entry.isHole()) return Optional.empty();
          if (entry.isLost() || section.isBaseMissing()) throw section.damageAt(offset, 1);
          return Optional.of(entry.checksums())
              .filter(_ -> entry.lengthBytes() == ref().rangeBytes(offset));
        });
  }

  /** The first section from this one on that has a file; at most the number of sections. */
  public long nextSection(long from) throws IOException {
    long number = from;
    while (number < ref().sectionCount() && mapOf(number).get(number).isHole())
      number = mapOf(number).nextStored(number);
    return Math.min(number, ref().sectionCount());
  }

  /** All zero for a hole, and past the end of the image. */
  public SectionSize sectionSize(long number) throws IOException {
    if (number >= ref().sectionCount()) return new SectionSize(0, 0, 0);
    SectionMap.Entry entry = mapOf(number).get(number);
    return new SectionSize(entry.dataBytes(), entry.fileBytes(), entry.baseBytes());
  }

  /** Whether another image links the section or its base. */
  public boolean isShared(long number) throws IOException {
    return files.isShared(number, mapOf(number).get(number));
  }

  /** Whether this image may use the same file as the suspect section. */
  public boolean mayDependOn(SuspectSection suspect) throws IOException {
    long number = suspect.number();
    return number < ref().sectionCount()
        && mapOf(number).get(number).ownerId() == suspect.ownerId();
  }

  /** Whether the section and its base each have two intact copies of their tables. */
  public boolean hasBothTables(long number) throws IOException {
    return withSection(
        number * ImageRef.SECTION_BYTES,
        true,
        section -> {
          try (Scratch scratch = store.scratchPool.acquire()) {
            return section.file().hasBothTables(scratch)
                && section.base().stream().allMatch(base -> base.hasBothTables(scratch));
          }
        });
  }

  /**
   * @throws CorruptImageException if the section's file is unusable as a whole
   */
  public void requireSection(long number) throws IOException {
    entryAt(number * ImageRef.SECTION_BYTES);
  }

  /** Throws if the image has sections, and all of them are unusable. */
  public void requireAnySection() throws IOException {
    long first = nextSection(0);
    for (long number = first; number < ref().sectionCount(); number = nextSection(number + 1)) {
      try {
        if (number > first && !files.directory().exists(ImageFiles.sectionName(number))) continue;
        requireSection(number);
        return;
      } catch (CorruptImageException e) {
        // Another section may be usable.
      } catch (IOException e) {
        return; // A read error may pass, and must not prevent reading the other sections.
      }
    }
    if (first < ref().sectionCount()) throw files.unusableSection(first);
  }

  private RangeEntry entryAt(long offset) throws IOException {
    return withSection(offset, RangeEntry.HOLE, section -> section.table().rangeAt(offset));
  }

  private SectionMap mapOf(long section) throws IOException {
    long index = section / SectionMap.SECTIONS;
    return store.maps.get(new CacheKey(this, index), () -> files.readMap(index));
  }

  /** Runs the action on the section that contains this offset, unless that section is a hole. */
  private <T> T withSection(long offset, T ifHole, SharedCache.ValueFunction<Section, T> action)
      throws IOException {
    long number = offset / ImageRef.SECTION_BYTES;
    CacheKey key = new CacheKey(this, number);
    for (int attempt = 1; ; attempt++) {
      SectionMap map = mapOf(number);
      if (map.get(number).isHole()) return ifHole;
      try {
        return store.sections.apply(key, () -> openSection(number, map.get(number)), action);
      } catch (IOException e) {
        store.sections.invalidateIf(key::equals);
        if (attempt == ATTEMPTS || !(e instanceof CorruptImageException)) {
          store.reportSuspect(number, map.get(number));
          throw e;
        }
        store.maps.invalidateIf(new CacheKey(this, map.index())::equals);
      }
    }
  }

  private Section openSection(long number, SectionMap.Entry listed) throws IOException {
    try (Scratch scratch = store.scratchPool.acquire()) {
      return files.openSection(number, listed, scratch);
    }
  }

  @Override
  public void close() {
    store.sections.invalidateIf(key -> key.reader().equals(this));
    store.maps.invalidateIf(key -> key.reader().equals(this));
  }
}
