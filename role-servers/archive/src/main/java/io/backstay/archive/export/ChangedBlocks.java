package io.backstay.archive.export;

import java.util.List;

/**
 * The changed blocks of a range at one moment, copied from a {@link ChangeMap}.
 *
 * @param firstPage number of the first page
 */
record ChangedBlocks(int firstPage, List<long[]> pages) {
  boolean isChanged(long block) {
    return (word(block, 0) & 1) == 1;
  }

  /** The first changed block in {@code [from, to)}; {@code to} if there is none. */
  long nextChanged(long from, long to) {
    return next(from, to, 0);
  }

  /** The first unchanged block in {@code [from, to)}; {@code to} if there is none. */
  long nextUnchanged(long from, long to) {
    return next(from, to, -1);
  }

  /**
   * @param flip XOR mask that turns the wanted bits into ones
   */
  private long next(long from, long to, long flip) {
    long block = from;
    while (block < to) {
      long rest = word(block, flip);
      if (rest != 0) return Math.min(to, block + Long.numberOfTrailingZeros(rest));
      block += Long.SIZE - block % Long.SIZE;
    }
    return to;
  }

  /** The bits of this block's word, from this block onwards. */
  private long word(long block, long flip) {
    int bit = (int) (block % ChangeMap.BLOCKS_PER_PAGE);
    long[] page = pages.get((int) (block / ChangeMap.BLOCKS_PER_PAGE) - firstPage);
    return (page[bit / Long.SIZE] ^ flip) >>> bit;
  }
}
