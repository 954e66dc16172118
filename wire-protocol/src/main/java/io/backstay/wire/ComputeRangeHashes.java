package io.backstay.wire;

import io.backstay.model.Names;

/**
 * Ask for hashes of a part of a logged volume, to compare its two storage servers. Answered by
 * {@link RangeHashes}.
 *
 * @param offset position of the first range, a multiple of {@link Message.ImageChunk#RANGE_BYTES}
 * @param ranges number of ranges to hash; fewer are returned at the end of the volume
 * @param begin whether this request starts a comparison; from then on, the server tracks which
 *     ranges are written
 */
public record ComputeRangeHashes(String volume, long offset, int ranges, boolean begin)
    implements Command.ForComparison {
  /** The maximum per request; hashing this many takes less than a second. */
  public static final int RANGES_MAX = 64;

  public ComputeRangeHashes {
    Names.requireValid("volume", volume);
    if (offset < 0 || offset % Message.ImageChunk.RANGE_BYTES != 0)
      throw new IllegalArgumentException("no range begins at " + offset);
    if (ranges < 1 || ranges > RANGES_MAX)
      throw new IllegalArgumentException(
          "the number of ranges to hash must be between 1 and %d; got %d"
              .formatted(RANGES_MAX, ranges));
  }
}
