package io.backstay.archive.images;

/**
 * The files that an image has in common with other images, according to their link counts.
 *
 * @param sharedBytes the size of these files
 * @param savedBytes the part of that size that is charged to the other images. Each file is divided
 *     equally among its links, so the sizes of all images add up to the space on disk
 */
public record SharedSpace(long sharedBytes, long savedBytes) {
  static final SharedSpace NONE = new SharedSpace(0, 0);

  static SharedSpace ofFile(long sizeBytes, int links) {
    return links > 1 ? new SharedSpace(sizeBytes, sizeBytes - sizeBytes / links) : NONE;
  }

  SharedSpace plus(SharedSpace other) {
    return new SharedSpace(sharedBytes + other.sharedBytes, savedBytes + other.savedBytes);
  }
}
