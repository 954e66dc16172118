package io.backstay.archive.images;

import io.backstay.wire.Message.ImageChunk;

/**
 * Identifies the files of a complete or partial image.
 *
 * @param serial the number in the name of its directory
 * @param id a random number, stored in each of its files, so that foreign files are detected
 */
public record ImageRef(long serial, long id, long sizeBytes) {
  /** The addresses that one section file covers. */
  public static final int SECTION_BYTES = SectionTable.RANGES * ImageChunk.RANGE_BYTES;

  public long sectionCount() {
    return Math.ceilDiv(sizeBytes, SECTION_BYTES);
  }

  /** The offset at which a section ends. The last section may be short. */
  public long sectionEnd(long section) {
    return Math.min(sizeBytes, (section + 1) * SECTION_BYTES);
  }

  /** The length of the range that starts at this offset: 1 MiB, except at the end. */
  public int rangeBytes(long offset) {
    return (int) Math.min(ImageChunk.RANGE_BYTES, sizeBytes - offset);
  }

  public ImageRef withSize(long newSizeBytes) {
    return new ImageRef(serial, id, newSizeBytes);
  }
}
