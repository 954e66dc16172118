package io.backstay.archive.images;

import io.backstay.wire.Message.ImageChunk;
import java.util.Arrays;
import java.util.Optional;

/** Where each version of a {@link Sidecar} keeps its entries. A file never changes its version. */
enum SidecarFormat {
  /** Has no maps, so every range has an entry. New images never use this version. */
  V1(0x31_53_4d_55_53_53_4b_42L),

  V2(0x32_53_4d_55_53_53_4b_42L);

  final long magic;

  SidecarFormat(long magic) {
    this.magic = magic;
  }

  static Optional<SidecarFormat> of(long magic) {
    return Arrays.stream(values()).filter(format -> format.magic == magic).findFirst();
  }

  static long ranges(long bytes) {
    return Math.ceilDiv(bytes, ImageChunk.RANGE_BYTES);
  }

  boolean hasMaps() {
    return this != V1;
  }

  long entryPosition(long range) {
    long maps = hasMaps() ? range / HoleMap.RANGES + 1 : 0;
    return Sidecar.HEADER_BYTES + maps * Slots.PAGE_BYTES + range * Slots.SLOT_BYTES;
  }

  long mapPosition(long range) {
    return entryPosition(range - range % HoleMap.RANGES) - Slots.PAGE_BYTES;
  }

  long fileBytes(long imageBytes) {
    long end = entryPosition(ranges(imageBytes) - 1) + Slots.SLOT_BYTES;
    return Math.ceilDiv(end, Slots.PAGE_BYTES) * Slots.PAGE_BYTES;
  }
}
