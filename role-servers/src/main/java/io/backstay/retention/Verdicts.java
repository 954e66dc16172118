package io.backstay.retention;

import io.backstay.model.RemovalDecision;
import java.util.Map;
import java.util.TreeMap;

/**
 * The result of a retention policy in little memory: the ranges of gids in which all points stay.
 * There is one range for each isolated point that stays, however many points there are.
 */
final class Verdicts {
  /** The last gid of each range, by its first one. */
  private final TreeMap<Long, Long> ranges = new TreeMap<>();

  private int staying;
  private int going;
  private int goingFirst;
  private long newest;

  /**
   * @param fates sorted by gids; read once
   */
  Verdicts(Iterable<RemovalDecision> fates) {
    long first = -1;
    for (RemovalDecision fate : fates) {
      newest = fate.gid();
      if (fate.stays()) {
        staying++;
        if (first < 0) first = fate.gid();
        ranges.put(first, fate.gid());
      } else {
        going++;
        if (staying == 0) goingFirst++;
        first = -1;
      }
    }
  }

  boolean stays(long gid) {
    Map.Entry<Long, Long> range = ranges.floorEntry(gid);
    return range != null && gid <= range.getValue();
  }

  /** False also for a point that arrived after the decision. */
  boolean goes(long gid) {
    return gid <= newest && !stays(gid);
  }

  int staying() {
    return staying;
  }

  int going() {
    return going;
  }

  /** The number of points before the oldest one that stays. */
  int goingFirst() {
    return goingFirst;
  }

  long oldestStaying() {
    return ranges.firstKey();
  }

  long newest() {
    return newest;
  }
}
