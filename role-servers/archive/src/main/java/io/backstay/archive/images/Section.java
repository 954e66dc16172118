package io.backstay.archive.images;

import io.backstay.archive.images.ScratchPool.Scratch;
import io.backstay.wire.Message.ImageChunk;
import io.backstay.wire.Payload;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.BitSet;
import java.util.Optional;

/**
 * An open section: a full file, or a patch and its base. Thread-safe.
 *
 * @param base empty for a full section, and for a patch whose base is unusable
 */
record Section(SectionFile file, Optional<SectionFile> base) implements Closeable {
  SectionTable table() {
    return file.table();
  }

  boolean isBaseMissing() {
    return table().isPatch() && base.isEmpty();
  }

  /** The file that a patch of this section would be based on. Patches never form chains. */
  Optional<SectionFile> fullFile() {
    return table().isPatch() ? base : Optional.of(file);
  }

  SectionMap.Entry toMapEntry() {
    return new SectionMap.Entry(
        table().version(),
        file.tableEnd(),
        table().dataBytes(),
        base.map(SectionFile::tableEnd).orElse(0L),
        table().baseId(),
        base.orElse(file).table().imageId(),
        table().needsCompaction(file.tableEnd())
            || base.filter(SectionFile::needsCompaction).isPresent(),
        false);
  }

  /**
   * Reads blocks of the range that contains this offset, and verifies them. Bytes after the end of
   * a short range read as zeroes, whatever the base has there.
   *
   * @param into an aligned buffer of 1 MiB; its other blocks are not changed
   * @return the mask of the damaged blocks, whose content is undefined
   */
  int read(long offset, int blocks, ByteBuffer into, Scratch scratch) throws IOException {
    RangeEntry range = table().rangeAt(offset);
    if (range.isLost()) return blocks;
    int dataBlocks = blocks & range.checksums().dataBlocks();
    BitSet wanted = Pages.ofBlocks(dataBlocks, range.lengthBytes());
    BitSet zeroes = Pages.ofBlocks(blocks, ImageChunk.RANGE_BYTES);
    zeroes.andNot(wanted);

    int damaged = file.readPages(offset, wanted, into, scratch);
    if (base.isPresent()) damaged |= base.get().readPages(offset, wanted, into, scratch);
    if (isBaseMissing()) damaged |= Pages.toBlocks(wanted);
    zeroes.or(wanted);
    Pages.zero(into, zeroes);
    // No checksum covers the padding of a last, partial page.
    Pages.zero(into, range.lengthBytes(), (int) Pages.roundUp(range.lengthBytes()));

    for (int left = dataBlocks; left != 0; left &= left - 1) {
      int block = Integer.numberOfTrailingZeros(left);
      int at = block * Payload.CHECKSUM_BLOCK;
      ByteBuffer bytes = into.slice(at, Math.min(Payload.CHECKSUM_BLOCK, range.lengthBytes() - at));
      if (Payload.checksumsOf(bytes)[0] != range.checksums().checksumOf(block))
        damaged |= 1 << block;
    }
    return damaged;
  }

  /** Describes the first of the damaged blocks in the range that contains this offset. */
  CorruptImageException damageAt(long offset, int damagedBlocks) {
    String detail;
    if (table().rangeAt(offset).isLost()) detail = "data and checksums are missing from ";
    else if (isBaseMissing()) detail = "there is no usable base for ";
    else detail = "checksum mismatch in a 64 KiB block of ";
    long block = Integer.numberOfTrailingZeros(damagedBlocks);
    return new CorruptImageException(
        offset - offset % ImageChunk.RANGE_BYTES + block * Payload.CHECKSUM_BLOCK,
        detail + file.device());
  }

  @Override
  public void close() throws IOException {
    try (file) {
      if (base.isPresent()) base.get().close();
    }
  }
}
