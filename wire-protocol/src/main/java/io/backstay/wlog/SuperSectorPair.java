package io.backstay.wlog;

import java.nio.ByteBuffer;

/**
 * Reads and writes the two copies of the super sector. A checkpoint writes the second copy before
 * the first, so one copy is always intact after an interrupted write. Like walb, this class reads
 * the first copy; it falls back to the second if the first is invalid. On a device that walb
 * formatted, the second copy was never written.
 */
public record SuperSectorPair(SlotContent first, SlotContent second) {
  /** Device offset of the bytes that {@link #read} expects. */
  public static final int HEAD_OFFSET_BYTES = LogLayout.FIRST_SUPER_BYTES;

  /** Number of bytes that {@link #read} expects; fewer if the device is smaller. */
  public static final int HEAD_BYTES = 2 * LogLayout.LARGE_BLOCK_BYTES;

  /** The content found at one of the two super sector positions. */
  public sealed interface SlotContent {}

  public record Valid(SuperSector sector) implements SlotContent {}

  /**
   * @param reason the check that failed
   */
  public record Invalid(String reason) implements SlotContent {}

  /** The copy that is used. */
  public enum Slot {
    FIRST,
    SECOND
  }

  /**
   * @param head {@link #HEAD_BYTES} bytes of the device from {@link #HEAD_OFFSET_BYTES}; the
   *     buffer's position is not changed
   */
  public static SuperSectorPair read(ByteBuffer head) {
    SlotContent first = copy(head, 0);
    return switch (first) {
      case Valid valid ->
          new SuperSectorPair(
              first,
              copy(head, valid.sector().layout().secondSuperOffsetBytes() - HEAD_OFFSET_BYTES));
      case Invalid _ -> new SuperSectorPair(first, secondOfUnknownBlockSize(head));
    };
  }

  /**
   * The second copy's position depends on the block size, so both possible positions are tried. A
   * valid super sector states its own block size.
   */
  private static SlotContent secondOfUnknownBlockSize(ByteBuffer head) {
    SlotContent small = copy(head, LogLayout.SMALL_BLOCK_BYTES);
    if (small instanceof Valid(SuperSector sector)
        && sector.blockBytes() == LogLayout.SMALL_BLOCK_BYTES) return small;
    SlotContent large = copy(head, LogLayout.LARGE_BLOCK_BYTES);
    if (large instanceof Valid(SuperSector sector)
        && sector.blockBytes() != LogLayout.LARGE_BLOCK_BYTES) {
      return new Invalid("a super sector for 512-byte blocks is in an unexpected position");
    }
    return large;
  }

  private static SlotContent copy(ByteBuffer head, long at) {
    if (at >= head.remaining()) {
      return new Invalid("position %d is outside the data that was read".formatted(at));
    }
    try {
      int from = head.position() + (int) at;
      return new Valid(SuperSector.read(head.slice(from, head.limit() - from)));
    } catch (MalformedLogException e) {
      return new Invalid(e.getMessage());
    }
  }

  /**
   * The valid super sector.
   *
   * @throws MalformedLogException if neither copy is valid, meaning that this is not a log device
   */
  public SuperSector validSector() throws MalformedLogException {
    if (first instanceof Valid(SuperSector sector)) return sector;
    if (second instanceof Valid(SuperSector sector)) return sector;
    throw new MalformedLogException(
        "not a log device: first super sector position: %s; second position: %s"
            .formatted(((Invalid) first).reason(), ((Invalid) second).reason()));
  }

  /** Which copy {@link #validSector()} returns. */
  public Slot validSlot() {
    return first instanceof Valid ? Slot.FIRST : Slot.SECOND;
  }
}
