package io.backstay.sim.log;

import io.backstay.sim.log.VolumeHistory.MomentRange;

/** Finds the moments of a history that correspond to a given time. */
public final class MomentResolver {
  private MomentResolver() {}

  /**
   * All of these moments include the writes acknowledged by then, and none includes later requests.
   * Changes that were lost in a crash do not count.
   */
  public static MomentRange momentsAt(VolumeHistory history, long nanos) {
    long first = 0;
    long last = history.latestMoment();
    for (SectorChange change : history.changes()) {
      if (!change.mayBeLost && change.acknowledgedNanos < nanos) first = change.endMoment();
      if (change.askedNanos > nanos) {
        last = change.before;
        break;
      }
    }
    return new MomentRange(first, Math.max(first, last));
  }
}
