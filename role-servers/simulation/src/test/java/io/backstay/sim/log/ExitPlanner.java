package io.backstay.sim.log;

import java.util.List;
import java.util.random.RandomGenerator;

/** Decides when and how the current process ends. */
final class ExitPlanner {
  enum ExitKind {
    DEATH,
    POWER_LOSS,
    /** A clean stop. The power may fail afterwards. */
    STOP
  }

  /** Operations at which a crash is most likely to expose bugs. */
  private static final List<String> MOMENTS =
      List.of(
          "flush " + LogWorld.LOG,
          "flush " + LogWorld.DATA,
          "flush",
          "flush " + LogWorld.CUTS,
          "write",
          "write-rest",
          "write " + LogWorld.CUTS,
          "zero",
          "shared-set",
          "shared-put",
          "shared-put-rest",
          "rename",
          "sync",
          "share ");

  /** Number of log flushes during startup after a power loss. */
  private static final int START_FLUSHES = 4;

  private final RandomGenerator random;
  private String before = "";
  private int after = -1;
  private ExitKind exitKind = ExitKind.DEATH;

  ExitPlanner(RandomGenerator random) {
    this.random = random;
  }

  ExitKind exitKind() {
    return exitKind;
  }

  /** How the process ends during an operation. */
  ExitKind suddenExitKind() {
    return exitKind == ExitKind.POWER_LOSS ? exitKind : ExitKind.DEATH;
  }

  void disarm() {
    after = -1;
  }

  /** A clean stop happens only when the process chooses. */
  void planVoluntaryExit(ExitKind how) {
    after = -1;
    exitKind = how;
  }

  /** Schedules the end, often so early that the process dies during startup. */
  void plan(LogWorldConfig.RequestPattern clients) {
    if (clients == LogWorldConfig.RequestPattern.ALONE && random.nextInt(8) > 0) {
      // One of the client's first flushes, after the startup flushes.
      losePower(START_FLUSHES + random.nextInt(4));
      return;
    }
    exitKind = ExitKind.values()[random.nextInt(3)];
    if (exitKind == ExitKind.STOP) {
      after = -1;
      return;
    }
    if (clients != LogWorldConfig.RequestPattern.ANYTHING && random.nextBoolean()) {
      // Several packs are being written. One may be lost although a later one exists.
      losePower(1 + random.nextInt(5));
      return;
    }
    boolean anywhere = random.nextBoolean();
    before = anywhere ? "" : MOMENTS.get(random.nextInt(MOMENTS.size()));
    int scale = anywhere ? random.nextInt(4, 13) : random.nextInt(7);
    after = (int) (-Math.log(1 - random.nextDouble()) * (1 << scale));
  }

  private void losePower(int flushes) {
    exitKind = ExitKind.POWER_LOSS;
    before = "flush " + LogWorld.LOG;
    after = flushes;
  }

  /** Whether the process ends before this operation. */
  boolean exitsBefore(String operation) {
    return after >= 0 && operation.startsWith(before) && after-- == 0;
  }
}
