package io.backstay.sim.log;

import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;

/** A volume's moments for each process: where the process started and where it may have ended. */
final class Lives {
  /**
   * @param base the volume's data when the process started
   * @param floor the promised moment when it ended
   * @param latest the latest moment that the next process could have found
   * @param end the moment after all requests; the next process starts from it
   */
  record Life(long begin, long[] base, long floor, long latest, long end) {}

  private final List<Life> past = new ArrayList<>();

  void ended(long begin, long[] base, long floor, long latest, long end) {
    past.add(new Life(begin, base, floor, latest, end));
  }

  /** The past process that this moment belongs to; empty for the current one. */
  Optional<Life> at(long moment) {
    return past.stream().filter(life -> life.begin <= moment && moment < life.end).findFirst();
  }

  /** The past processes that contain any moment in this range, inclusive. */
  List<Life> between(long first, long last) {
    return past.stream().filter(life -> life.begin <= last && life.latest >= first).toList();
  }

  /**
   * This moment, and the starting moments of later processes that may have resumed from it, that
   * is, those with no promised changes in between.
   */
  Set<Long> continuations(long moment) {
    Set<Long> all = new TreeSet<>(List.of(moment));
    long at = moment;
    for (Life life : past) {
      if (life.begin > at || at >= life.end) continue;
      if (at < life.floor) break;
      all.add(life.end);
      at = life.end;
    }
    return all;
  }
}
