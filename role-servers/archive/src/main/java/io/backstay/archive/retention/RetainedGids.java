package io.backstay.archive.retention;

import io.backstay.model.PointRemovalDecision;
import java.util.Map;
import java.util.TreeMap;

/**
 * A compact form of a retention policy's result: the gid ranges in which all points are kept.
 * Memory use is one range per isolated kept point, regardless of the total number of points.
 */
final class RetainedGids {
  /** Maps the first gid of each range to its last. */
  private final TreeMap<Long, Long> ranges = new TreeMap<>();

  private int retainedCount;
  private int removedCount;
  private int leadingRemovedCount;
  private long newest;

  /**
   * @param decisions sorted by gid; read once
   */
  RetainedGids(Iterable<PointRemovalDecision> decisions) {
    long first = -1;
    for (PointRemovalDecision decision : decisions) {
      newest = decision.gid();
      if (decision.isRetained()) {
        retainedCount++;
        if (first < 0) first = decision.gid();
        ranges.put(first, decision.gid());
      } else {
        removedCount++;
        if (retainedCount == 0) leadingRemovedCount++;
        first = -1;
      }
    }
  }

  boolean isRetained(long gid) {
    Map.Entry<Long, Long> range = ranges.floorEntry(gid);
    return range != null && gid <= range.getValue();
  }

  /** Whether the point is to be removed. False for a point that arrived after the decision. */
  boolean isRemoved(long gid) {
    return gid <= newest && !isRetained(gid);
  }

  int retainedCount() {
    return retainedCount;
  }

  int removedCount() {
    return removedCount;
  }

  /** The number of points before the oldest kept point. */
  int leadingRemovedCount() {
    return leadingRemovedCount;
  }

  long oldestRetained() {
    return ranges.firstKey();
  }

  long newest() {
    return newest;
  }
}
