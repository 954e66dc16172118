package io.backstay.sim.flow;

import java.time.Duration;

/**
 * The length of a world: many short ones find more than a few long ones, but some bugs take a long
 * time to appear.
 */
public enum Length {
  SHORT(2, 8, 6, 3, 2, 4, Duration.ofMinutes(40)),
  LONG(3, 10, 9, 4, 4, 1, Duration.ofHours(4));

  private final int operatorsMax;
  private final int runsMax;
  private final int pauses;
  private final int requests;
  private final int restoresMax;
  private final int lendsOneOf;
  private final Duration absence;

  Length(
      int operatorsMax,
      int runsMax,
      int pauses,
      int requests,
      int restoresMax,
      int lendsOneOf,
      Duration absence) {
    this.operatorsMax = operatorsMax;
    this.runsMax = runsMax;
    this.pauses = pauses;
    this.requests = requests;
    this.restoresMax = restoresMax;
    this.lendsOneOf = lendsOneOf;
    this.absence = absence;
  }

  int operatorsMax() {
    return operatorsMax;
  }

  /** Maximum number of runs per operator. */
  int runsMax() {
    return runsMax;
  }

  /** Exponent n for the operators' pauses, which last up to 2^(n - 1) seconds. */
  int pauses() {
    return pauses;
  }

  /** Number of requests, in hundreds, after which a volume's clients send only a few more. */
  int requests() {
    return requests;
  }

  /**
   * Restores of each volume from each archive after the repairs. At the end, there are half as
   * many.
   */
  int restoresMax() {
    return restoresMax;
  }

  /** One in this many volumes has an export during the last power loss. */
  int lendsOneOf() {
    return lendsOneOf;
  }

  /** Maximum time for which a proxy or an archive is offline. */
  Duration absence() {
    return absence;
  }

  /** The command that reproduces this world. */
  String replay(long seed) {
    return "./backstay simulate --flow%s --seeds 1 --seed %d --verbose"
        .formatted(this == SHORT ? " --short" : "", seed);
  }
}
