package io.backstay.archive.images;

import java.util.BitSet;

/**
 * The holes in one section of an {@link ImageSidecar}. If a slot is invalid, its holes are unknown,
 * so its ranges count as damaged unless they have entries. Not thread-safe.
 */
final class HoleMap {
  private static final int RANGES_IN_SLOT = 512;
  private static final int BITS_OFFSET = 8;

  /** Number of ranges in a section, which covers 16 GiB of the image. */
  static final int RANGES = RANGES_IN_SLOT * SidecarSlots.SLOTS_PER_PAGE;

  /** Higher than any entry number, so that a map slot cannot be mistaken for an entry. */
  private static final long FIRST_SLOT = 1L << 62;

  private final long first;
  private final SidecarSlots slots;
  private final BitSet holes = new BitSet();
  private final BitSet changedSlots = new BitSet();

  HoleMap(SidecarSlots slots) {
    this.first = (slots.first() - FIRST_SLOT) * RANGES_IN_SLOT;
    this.slots = slots;
    byte[] bits = new byte[RANGES / Byte.SIZE];
    int slotBytes = RANGES_IN_SLOT / Byte.SIZE;
    for (int i = 0; i < SidecarSlots.SLOTS_PER_PAGE; i++)
      if (slots.isValid(slots.first() + i))
        slots.slot(slots.first() + i).get(BITS_OFFSET, bits, i * slotBytes, slotBytes);
    holes.or(BitSet.valueOf(bits));
  }

  /** The first slot number of the map that covers this range. */
  static long firstSlot(long range) {
    return FIRST_SLOT + range / RANGES * SidecarSlots.SLOTS_PER_PAGE;
  }

  long first() {
    return first;
  }

  long end() {
    return first + RANGES;
  }

  boolean isHole(long range) {
    return holes.get((int) (range - first));
  }

  /** The first range, starting at {@code range}, that is not a known hole; at most {@link #end}. */
  long skipHoles(long range) {
    return first + holes.nextClearBit((int) (range - first));
  }

  /**
   * The first range, starting at {@code range}, that may have had an entry when the map was read;
   * at most {@link #end}.
   */
  long nextWithEntry(long range) {
    long at = skipHoles(range);
    while (at < end() && !slots.isValid(slots.first() + slot(at)))
      at = skipHoles(at - at % RANGES_IN_SLOT + RANGES_IN_SLOT);
    return at;
  }

  void setHoles(long from, long to) {
    holes.set((int) (from - first), (int) (to - first));
    changedSlots.set(slot(from), slot(to - 1) + 1);
  }

  void setData(long range) {
    holes.clear((int) (range - first));
    changedSlots.set(slot(range));
  }

  private int slot(long range) {
    return (int) (range - first) / RANGES_IN_SLOT;
  }

  /** The content of the page, ready to be written. */
  byte[] content() {
    SidecarSlots page = new SidecarSlots(slots.first(), slots.content().clone());
    for (int i : changedSlots.stream().toArray()) {
      long number = page.first() + i;
      BitSet bits = holes.get(i * RANGES_IN_SLOT, (i + 1) * RANGES_IN_SLOT);
      page.clearSlot(number).put(BITS_OFFSET, bits.toByteArray());
      page.seal(number);
    }
    return page.content();
  }
}
