package io.backstay.sim.log;

import io.backstay.sim.log.VolumeHistory.Extent;

/** Finds the moments of a history that correspond to a given time. */
public final class Moments {
  private Moments() {}

  /**
   * All of these moments include the writes acknowledged by then, and none includes later requests.
   * Changes that were lost in a crash do not count.
   */
  public static Extent at(VolumeHistory history, long nanos) {
    long first = 0;
    long last = history.asked();
    for (Change change : history.changes()) {
      if (!change.mayBeLost && change.acknowledgedNanos < nanos) first = change.end();
      if (change.askedNanos > nanos) {
        last = change.before;
        break;
      }
    }
    return new Extent(first, Math.max(first, last));
  }
}
