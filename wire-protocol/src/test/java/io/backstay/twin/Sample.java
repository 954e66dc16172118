package io.backstay.twin;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import java.util.stream.LongStream;

/**
 * Divides the cases or seeds of a {@link Sampled} test between the fixed set and the shares. The
 * result depends only on the arguments and the {@link Selection}.
 */
public final class Sample {
  private Sample() {}

  /** The seed of a test that needs only one. {@code -Dbackstay.seed=N} overrides it. */
  public static long seed() {
    return Long.getLong("backstay.seed", 1);
  }

  /** The fixed set gets {@code many} cases, and the shares divide the others among them. */
  public static <T> List<T> of(List<T> cases, int many) {
    return of(cases, many, _ -> false);
  }

  /** The fixed set gets the pinned cases, such as those that once failed, and {@code many} more. */
  public static <T> List<T> of(List<T> cases, int many, Predicate<T> isPinned) {
    return of(Selection.current(), cases, many, isPinned);
  }

  static <T> List<T> of(Selection selection, List<T> cases, int many, Predicate<T> isPinned) {
    List<T> fixed = new ArrayList<>(cases.stream().filter(isPinned).toList());
    List<T> others = new ArrayList<>(cases.stream().filter(isPinned.negate()).toList());
    Collections.shuffle(others, new Random(1));
    while (many-- > 0 && !others.isEmpty()) fixed.add(others.removeLast());
    return switch (selection) {
      case Selection.Fixed _ -> fixed;
      // JUnit fails a parameterized test that has no cases.
      case Selection.Named _ -> fixed.isEmpty() ? cases.stream().limit(1).toList() : fixed;
      case Selection.All _ -> cases;
      // Lists of different lengths start at different shares.
      case Selection.Share share ->
          IntStream.range(0, others.size())
              .filter(i -> share.has(cases.size() + i))
              .mapToObj(others::get)
              .toList();
    };
  }

  /**
   * The fixed set gets {@code many} seeds starting at {@code first}, and each share gets the same
   * number of subsequent seeds. {@code --long} runs {@code manyIfLong}.
   */
  public static LongStream ofSeeds(long first, int many, int manyIfLong) {
    if (Selection.isLong()) return LongStream.range(first, first + manyIfLong);
    return ofSeeds(Selection.current(), first, many);
  }

  static LongStream ofSeeds(Selection selection, long first, long many) {
    return switch (selection) {
      case Selection.Named _, Selection.Fixed _ -> LongStream.range(first, first + many);
      case Selection.Share(int number) ->
          LongStream.range(first + number * many, first + (number + 1) * many);
      case Selection.All _ -> LongStream.range(first, first + (Selection.SHARES + 1) * many);
    };
  }
}
