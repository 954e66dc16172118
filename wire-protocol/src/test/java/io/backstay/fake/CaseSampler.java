package io.backstay.fake;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.Random;
import java.util.function.Predicate;
import java.util.stream.LongStream;

/**
 * Chooses the cases or seeds of a test that has too many to run on every commit. The choice depends
 * only on the arguments and on the properties {@code backstay.samples}, {@code backstay.seed} and
 * {@code backstay.shard}.
 */
public final class CaseSampler {
  private static final int FULL_SEED_FACTOR = 13;

  /** The values of {@code backstay.samples}, which the Maven profiles set. */
  enum Size {
    /** A fixed sample, for every commit. */
    SMALL,
    /** Every case and more seeds, for the system profile. */
    FULL,
    /** Every case, and campaigns that take hours. */
    SOAK
  }

  private CaseSampler() {}

  private static Size size() {
    return Size.valueOf(System.getProperty("backstay.samples", "small").toUpperCase(Locale.ROOT));
  }

  /** Whether campaigns run at their full length. */
  public static boolean isSoak() {
    return size() == Size.SOAK;
  }

  /** The seed of a test that needs only one: 1, or the value of {@code -Dbackstay.seed}. */
  public static long seed() {
    return Long.getLong("backstay.seed", 1);
  }

  /** Returns {@code count} cases, or all of them in the system and soak profiles. */
  public static <T> List<T> of(List<T> cases, int count) {
    return of(cases, count, _ -> false);
  }

  /** Also returns the pinned cases, such as those that once failed. */
  public static <T> List<T> of(List<T> cases, int count, Predicate<T> isPinned) {
    return of(size(), cases, count, isPinned);
  }

  static <T> List<T> of(Size size, List<T> cases, int count, Predicate<T> isPinned) {
    if (size != Size.SMALL) return cases;
    List<T> chosen = new ArrayList<>(cases.stream().filter(isPinned).toList());
    List<T> others = new ArrayList<>(cases.stream().filter(isPinned.negate()).toList());
    Collections.shuffle(others, new Random(1));
    others.reversed().stream().limit(count).forEach(chosen::add);
    return chosen;
  }

  /**
   * Returns {@code count} consecutive seeds, more in the system profile, and {@code soakCount} in
   * the soak profile. They start at {@code first}; {@code -Dbackstay.seed=N} selects the Nth such
   * range instead. {@code -Dbackstay.shard=2/10} keeps only the second tenth of them.
   */
  public static LongStream ofSeeds(long first, int count, int soakCount) {
    return shard(
        ofSeeds(size(), seed(), first, count, soakCount),
        System.getProperty("backstay.shard", "1/1"));
  }

  static LongStream ofSeeds(Size size, long range, long first, int count, int soakCount) {
    int length =
        switch (size) {
          case SMALL -> count;
          case FULL -> count * FULL_SEED_FACTOR;
          case SOAK -> soakCount;
        };
    return LongStream.range(first + (range - 1) * length, first + range * length);
  }

  /**
   * Returns one of N consecutive parts, which together contain each seed exactly once.
   *
   * @param shard "K/N", with K from 1 to N
   * @throws IllegalArgumentException if there is no such shard, or it would test nothing
   */
  static LongStream shard(LongStream seeds, String shard) {
    long[] all = seeds.toArray();
    int[] numbers = Arrays.stream(shard.split("/")).mapToInt(Integer::parseInt).toArray();
    int part = numbers[0];
    int parts = numbers[numbers.length - 1];
    if (numbers.length != 2 || part < 1 || part > parts || parts > all.length)
      throw new IllegalArgumentException(
          "backstay.shard=%s: expected K/N, with 1 <= K <= N <= %d".formatted(shard, all.length));
    return Arrays.stream(all, all.length * (part - 1) / parts, all.length * part / parts);
  }
}
