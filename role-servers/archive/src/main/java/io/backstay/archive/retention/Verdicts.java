package io.backstay.archive.retention;

import io.backstay.model.RemovalDecision;
import java.util.Map;
import java.util.TreeMap;

/**
 * A compact form of a retention policy's result: the gid ranges in which all points are kept.
 * Memory use is one range per isolated kept point, regardless of the total number of points.
 */
final class Verdicts {
  /** Maps the first gid of each range to its last. */
  private final TreeMap<Long, Long> ranges = new TreeMap<>();

  private int staying;
  private int going;
  private int goingFirst;
  private long newest;

  /**
   * @param fates sorted by gid; read once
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

  /** Whether the point is to be removed. False for a point that arrived after the decision. */
  boolean goes(long gid) {
    return gid <= newest && !stays(gid);
  }

  int staying() {
    return staying;
  }

  int going() {
    return going;
  }

  /** The number of points before the oldest kept point. */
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
