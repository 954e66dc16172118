package io.backstay.archive.images;

import io.backstay.wire.Message.ImageChunk;

/** Where an {@link ImageSidecar} keeps its maps and entries. */
final class SidecarFormat {
  static final long MAGIC = 0x32_53_4d_55_53_53_4b_42L;

  private SidecarFormat() {}

  static long rangeCount(long bytes) {
    return Math.ceilDiv(bytes, ImageChunk.RANGE_BYTES);
  }

  static long entryPosition(long range) {
    long maps = range / HoleMap.RANGES + 1;
    return ImageSidecar.HEADER_BYTES
        + maps * SidecarSlots.PAGE_BYTES
        + range * SidecarSlots.SLOT_BYTES;
  }

  static long mapPosition(long range) {
    return entryPosition(range - range % HoleMap.RANGES) - SidecarSlots.PAGE_BYTES;
  }

  static long fileBytes(long imageBytes) {
    long end = entryPosition(rangeCount(imageBytes) - 1) + SidecarSlots.SLOT_BYTES;
    return Math.ceilDiv(end, SidecarSlots.PAGE_BYTES) * SidecarSlots.PAGE_BYTES;
  }
}
