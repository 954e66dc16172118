package io.backstay.archive.diffs;

import java.util.function.IntPredicate;

/** Binary search in a sorted list whose elements are read on demand. */
public final class BinarySearch {
  private BinarySearch() {}

  /**
   * The first index for which the condition holds; {@code size} if there is none.
   *
   * @param condition false up to some index, and true from there on
   */
  public static int firstMatch(int size, IntPredicate condition) {
    int low = 0;
    int high = size;
    while (low < high) {
      int middle = (low + high) >>> 1;
      if (condition.test(middle)) high = middle;
      else low = middle + 1;
    }
    return low;
  }
}
