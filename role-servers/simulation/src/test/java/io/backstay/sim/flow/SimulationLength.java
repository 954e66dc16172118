package io.backstay.sim.flow;

import java.time.Duration;

/**
 * The length of a world: many short ones find more than a few long ones, but some bugs take a long
 * time to appear.
 */
public enum SimulationLength {
  SHORT(2, 8, 6, 3, 2, 4, Duration.ofMinutes(40)),
  LONG(3, 10, 9, 4, 4, 1, Duration.ofHours(4));

  private final int operatorsMax;
  private final int runsMax;
  private final int pauseExponent;
  private final int requests;
  private final int restoresMax;
  private final int volumesPerExport;
  private final Duration downtimeMax;

  SimulationLength(
      int operatorsMax,
      int runsMax,
      int pauseExponent,
      int requests,
      int restoresMax,
      int volumesPerExport,
      Duration downtimeMax) {
    this.operatorsMax = operatorsMax;
    this.runsMax = runsMax;
    this.pauseExponent = pauseExponent;
    this.requests = requests;
    this.restoresMax = restoresMax;
    this.volumesPerExport = volumesPerExport;
    this.downtimeMax = downtimeMax;
  }

  int operatorsMax() {
    return operatorsMax;
  }

  /** Maximum number of runs per operator. */
  int runsMax() {
    return runsMax;
  }

  /** Exponent n for the operators' pauses, which last up to 2^(n - 1) seconds. */
  int pauseExponent() {
    return pauseExponent;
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
  int volumesPerExport() {
    return volumesPerExport;
  }

  /** Maximum time for which a proxy or an archive is offline. */
  Duration downtimeMax() {
    return downtimeMax;
  }

  /** The command that reproduces this world. */
  String replayCommand(long seed) {
    return "./backstay simulate --flow%s --seeds 1 --seed %d --verbose"
        .formatted(this == SHORT ? " --short" : "", seed);
  }
}
