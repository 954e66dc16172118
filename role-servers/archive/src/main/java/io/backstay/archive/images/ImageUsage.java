package io.backstay.archive.images;

/**
 * The space that sections take.
 *
 * @param dataBytes the uncompressed size of their data blocks
 * @param fileBytes the size of their files and bases
 * @param uncompactedBytes the part of {@code fileBytes} that {@link ImageCompactor} will rewrite
 */
public record ImageUsage(long dataBytes, long fileBytes, long uncompactedBytes) {
  static final ImageUsage NONE = new ImageUsage(0, 0, 0);

  static ImageUsage of(SectionMap.Entry section) {
    long bytes = section.fileBytes() + section.baseBytes();
    return new ImageUsage(section.dataBytes(), bytes, section.needsCompaction() ? bytes : 0);
  }

  ImageUsage plus(ImageUsage other) {
    return new ImageUsage(
        dataBytes + other.dataBytes,
        fileBytes + other.fileBytes,
        uncompactedBytes + other.uncompactedBytes);
  }
}
