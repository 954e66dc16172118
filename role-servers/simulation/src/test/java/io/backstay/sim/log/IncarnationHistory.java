package io.backstay.sim.log;

import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;

/** A volume's moments for each process: where the process started and where it may have ended. */
final class IncarnationHistory {
  /**
   * @param base the volume's data when the process started
   * @param floor the promised moment when it ended
   * @param latest the latest moment that the next process could have found
   * @param end the moment after all requests; the next process starts from it
   */
  record Incarnation(long begin, long[] base, long floor, long latest, long end) {}

  private final List<Incarnation> past = new ArrayList<>();

  void recordExit(long begin, long[] base, long floor, long latest, long end) {
    past.add(new Incarnation(begin, base, floor, latest, end));
  }

  /** The past process that this moment belongs to; empty for the current one. */
  Optional<Incarnation> incarnationAt(long moment) {
    return past.stream()
        .filter(incarnation -> incarnation.begin <= moment && moment < incarnation.end)
        .findFirst();
  }

  /** The past processes that contain any moment in this range, inclusive. */
  List<Incarnation> incarnationsBetween(long first, long last) {
    return past.stream()
        .filter(incarnation -> incarnation.begin <= last && incarnation.latest >= first)
        .toList();
  }

  /**
   * This moment, and the starting moments of later processes that may have resumed from it, that
   * is, those with no promised changes in between.
   */
  Set<Long> continuations(long moment) {
    Set<Long> all = new TreeSet<>(List.of(moment));
    long at = moment;
    for (Incarnation incarnation : past) {
      if (incarnation.begin > at || at >= incarnation.end) continue;
      if (at < incarnation.floor) break;
      all.add(incarnation.end);
      at = incarnation.end;
    }
    return all;
  }
}
