package io.backstay.sim.log;

import java.util.List;
import java.util.random.RandomGenerator;

/** Decides when and how the current process ends. */
final class Ends {
  enum End {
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
  private End end = End.DEATH;

  Ends(RandomGenerator random) {
    this.random = random;
  }

  End end() {
    return end;
  }

  /** How the process ends during an operation. */
  End sudden() {
    return end == End.POWER_LOSS ? end : End.DEATH;
  }

  void none() {
    after = -1;
  }

  /** A clean stop happens only when the process chooses. */
  void inOrder(End how) {
    after = -1;
    end = how;
  }

  /** Schedules the end, often so early that the process dies during startup. */
  void plan(Circumstances.Asking clients) {
    if (clients == Circumstances.Asking.ALONE && random.nextInt(8) > 0) {
      // One of the client's first flushes, after the startup flushes.
      losePower(START_FLUSHES + random.nextInt(4));
      return;
    }
    end = End.values()[random.nextInt(3)];
    if (end == End.STOP) {
      after = -1;
      return;
    }
    if (clients != Circumstances.Asking.ANYTHING && random.nextBoolean()) {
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
    end = End.POWER_LOSS;
    before = "flush " + LogWorld.LOG;
    after = flushes;
  }

  /** Whether the process ends before this operation. */
  boolean isAt(String operation) {
    return after >= 0 && operation.startsWith(before) && after-- == 0;
  }
}
