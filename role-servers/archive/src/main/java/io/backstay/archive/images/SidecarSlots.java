package io.backstay.archive.images;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;
import java.util.BitSet;
import java.util.zip.CRC32C;

/**
 * Whole {@link ImageSidecar} pages in memory, divided into numbered slots. The checksum of a slot
 * covers its number, so a slot that was zeroed or misplaced is invalid. A slot lies within one
 * sector, so a crash leaves either its old or its new content. Not thread-safe.
 */
final class SidecarSlots {
  static final int PAGE_BYTES = 4096;
  static final int SLOT_BYTES = 128;
  static final int SLOTS_PER_PAGE = PAGE_BYTES / SLOT_BYTES;
  private static final int CHECKSUM_OFFSET = 4;
  private static final byte[] BLANK = new byte[SLOT_BYTES];

  private final long first;
  private final ByteBuffer bytes;
  private final BitSet valid = new BitSet();

  SidecarSlots(long first, byte[] content) {
    this.first = first;
    this.bytes = ByteBuffer.wrap(content).order(ByteOrder.LITTLE_ENDIAN);
    for (long number = first; number < end(); number++) {
      int at = offsetOf(number);
      // For one slot number in 2^32, an all-zero slot would have a valid checksum.
      boolean isBlank = Arrays.equals(content, at, at + SLOT_BYTES, BLANK, 0, SLOT_BYTES);
      if (!isBlank && bytes.getInt(at + CHECKSUM_OFFSET) == checksum(number))
        valid.set(at / SLOT_BYTES);
    }
  }

  long first() {
    return first;
  }

  long end() {
    return first + bytes.capacity() / SLOT_BYTES;
  }

  byte[] content() {
    return bytes.array();
  }

  boolean isValid(long number) {
    return valid.get((int) (number - first));
  }

  /** The bytes of a slot. Call {@link #seal} after changing them. */
  ByteBuffer slot(long number) {
    return bytes.slice(offsetOf(number), SLOT_BYTES).order(ByteOrder.LITTLE_ENDIAN);
  }

  ByteBuffer clearSlot(long number) {
    return slot(number).put(0, BLANK);
  }

  void seal(long number) {
    bytes.putInt(offsetOf(number) + CHECKSUM_OFFSET, checksum(number));
    valid.set((int) (number - first));
  }

  void repairFrom(SidecarSlots copy) {
    for (long number = first; number < end(); number++) {
      if (isValid(number) || !copy.isValid(number)) continue;
      bytes.put(offsetOf(number), copy.bytes, offsetOf(number), SLOT_BYTES);
      valid.set((int) (number - first));
    }
  }

  private int offsetOf(long number) {
    return (int) (number - first) * SLOT_BYTES;
  }

  private int checksum(long number) {
    CRC32C crc = new CRC32C();
    crc.update(ByteBuffer.allocate(Long.BYTES).order(ByteOrder.LITTLE_ENDIAN).putLong(0, number));
    crc.update(content(), offsetOf(number), CHECKSUM_OFFSET);
    crc.update(content(), offsetOf(number) + 8, SLOT_BYTES - 8);
    return (int) crc.getValue();
  }
}
