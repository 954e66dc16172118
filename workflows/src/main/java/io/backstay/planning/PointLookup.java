package io.backstay.planning;

import io.backstay.activity.RefusalFailure;
import io.backstay.activity.ServerCalls;
import io.backstay.model.Point;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.policy.ChosenPoint;
import io.backstay.policy.PointChoice;
import io.backstay.policy.PointChoice.Wanted;
import io.backstay.policy.PointSource;
import io.backstay.wire.Command.ListPoints;
import io.backstay.wire.Reply;
import io.backstay.workflow.core.WhichPoint;
import io.temporal.failure.ApplicationFailure;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Finds a point at one of the archives of a volume. */
record PointLookup(ServerCalls calls) {
  private static final Logger LOG = LoggerFactory.getLogger(PointLookup.class);

  /**
   * @param newer a newer point at another archive, if the user explicitly chose {@code archive}
   * @param away the primary archive, if it is unreachable and may have a later point
   */
  record Found(
      String archive, ChosenPoint point, Optional<PointSource.Newer> newer, Optional<String> away) {
    Found(String archive, ChosenPoint point) {
      this(archive, point, Optional.empty(), Optional.empty());
    }
  }

  /** What to do if the primary archive is unreachable. */
  enum IfUnreachable {
    /** Use another archive's point, because no existing data will be overwritten. */
    ANOTHER_DOES,
    /**
     * Wait for the primary archive, which may have a newer point. Older data must not replace newer
     * data.
     */
    IS_WAITED_FOR
  }

  /**
   * Searches the archive {@code first}. Unless the user chose that archive, also searches the
   * others, which may have a newer point or be the only reachable ones with the point.
   */
  Found find(
      ProtectionRecord record,
      String first,
      boolean isNamed,
      WhichPoint which,
      IfUnreachable away) {
    String volume = record.volume();
    Wanted wanted = which.wanted(record);
    if (record.copiesBut(first).isEmpty()) return new Found(first, find(first, volume, wanted));
    Map<String, List<Point>> there = newest(volume, record.copies());
    if (which.isNewest()) {
      PointSource source = PointSource.newest(first, isNamed, there);
      String archive = away == IfUnreachable.IS_WAITED_FOR ? source.awaited() : source.archive();
      return new Found(
          archive,
          find(archive, volume, wanted),
          source.newer(),
          source.away().filter(it -> !it.equals(archive)));
    }
    if (isNamed) return new Found(first, find(first, volume, wanted));
    // A gid identifies the same point at every archive.
    boolean isReplaced = away == IfUnreachable.ANOTHER_DOES || which.gid() != null;
    if (!there.containsKey(first) && isReplaced)
      for (String other : there.keySet())
        try {
          return new Found(
              other, find(other, volume, wanted), Optional.empty(), Optional.of(first));
        } catch (ApplicationFailure e) {
          LOG.debug("{} does not have {} of {}", other, which, volume, e);
        }
    return atAny(there.keySet(), first, volume, wanted);
  }

  private Found atAny(Set<String> there, String first, String volume, Wanted wanted) {
    try {
      return new Found(first, find(first, volume, wanted));
    } catch (ApplicationFailure e) {
      if (!RefusalFailure.isOf(e, RefusalCode.POINT_NOT_FOUND)) throw e;
      for (String other : there)
        try {
          if (!other.equals(first)) return new Found(other, find(other, volume, wanted));
        } catch (ApplicationFailure alsoNot) {
          e.addSuppressed(alsoNot);
        }
      throw e;
    }
  }

  private Map<String, List<Point>> newest(String volume, List<String> archives) {
    ListPoints few = new ListPoints(volume, 0, 1);
    Map<String, List<Point>> newest = new TreeMap<>();
    calls
        .askThoseThere(archives, few, Reply.Points.class)
        .forEach((archive, page) -> newest.put(archive, page.points()));
    return newest;
  }

  /** If there is no such point, fails with {@code point-not-found} and lists nearby points. */
  ChosenPoint find(String archive, String volume, Wanted wanted) {
    try {
      return PointChoice.find(
          volume, wanted, which -> calls.ask(archive, which, Reply.Points.class).points());
    } catch (RefusedException e) {
      throw RefusalFailure.of(e.refusal());
    } catch (InterruptedException e) {
      throw new IllegalStateException(
          "unexpected interrupt: an activity's calls handle their own interrupts", e);
    }
  }
}
