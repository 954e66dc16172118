package io.backstay.planning;

import io.backstay.activity.ActivityRpcClient;
import io.backstay.activity.ApplicationFailures;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.Point;
import io.backstay.model.VolumeRecord;
import io.backstay.policy.ChosenPoint;
import io.backstay.policy.PointFinder;
import io.backstay.policy.PointFinder.Query;
import io.backstay.policy.RestoreArchiveChoice;
import io.backstay.wire.Command.ListPoints;
import io.backstay.wire.Reply;
import io.backstay.workflow.core.PointSelector;
import io.temporal.failure.ApplicationFailure;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Finds a point at one of the archives of a volume. */
final class PointLookup {
  private static final Logger LOG = LoggerFactory.getLogger(PointLookup.class);

  private final ActivityRpcClient calls;

  PointLookup(ActivityRpcClient calls) {
    this.calls = calls;
  }

  /**
   * @param newer a newer point at another archive, if the user explicitly chose {@code archive}
   * @param unreachable the primary archive, if it is unreachable and may have a later point
   */
  record Result(
      String archive,
      ChosenPoint point,
      Optional<RestoreArchiveChoice.NewerPoint> newer,
      Optional<String> unreachable) {
    Result(String archive, ChosenPoint point) {
      this(archive, point, Optional.empty(), Optional.empty());
    }
  }

  /** What to do if the primary archive is unreachable. */
  enum UnreachablePolicy {
    /** Use another archive's point, because no existing data will be overwritten. */
    USE_ANOTHER,
    /**
     * Wait for the primary archive, which may have a newer point. Older data must not replace newer
     * data.
     */
    WAIT
  }

  /**
   * Searches the archive {@code first}. Unless the user chose that archive, also searches the
   * others, which may have a newer point or be the only reachable ones with the point.
   */
  Result resolve(
      VolumeRecord record,
      String first,
      boolean isNamed,
      PointSelector which,
      UnreachablePolicy unreachable) {
    String volume = record.volume();
    Query query = which.toQuery(record);
    if (record.allArchivesExcept(first).isEmpty())
      return new Result(first, resolve(first, volume, query));
    Map<String, List<Point>> there = newest(volume, record.allArchives());
    if (which.isNewest()) {
      RestoreArchiveChoice source = RestoreArchiveChoice.newest(first, isNamed, there);
      String archive =
          unreachable == UnreachablePolicy.WAIT ? source.archiveForOverwrite() : source.archive();
      return new Result(
          archive,
          resolve(archive, volume, query),
          source.newer(),
          source.unreachable().filter(candidate -> !candidate.equals(archive)));
    }
    if (isNamed) return new Result(first, resolve(first, volume, query));
    // A gid identifies the same point at every archive.
    boolean isReplaced = unreachable == UnreachablePolicy.USE_ANOTHER || which.gid() != null;
    if (!there.containsKey(first) && isReplaced)
      for (String other : there.keySet())
        try {
          return new Result(
              other, resolve(other, volume, query), Optional.empty(), Optional.of(first));
        } catch (ApplicationFailure e) {
          LOG.debug("{} does not have {} of {}", other, which, volume, e);
        }
    return findInAnyArchive(there.keySet(), first, volume, query);
  }

  private Result findInAnyArchive(Set<String> there, String first, String volume, Query query) {
    try {
      return new Result(first, resolve(first, volume, query));
    } catch (ApplicationFailure e) {
      if (!ApplicationFailures.hasCode(e, ErrorCode.POINT_NOT_FOUND)) throw e;
      for (String other : there)
        try {
          if (!other.equals(first)) return new Result(other, resolve(other, volume, query));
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
        .callAllReachable(archives, few, Reply.Points.class)
        .forEach((archive, page) -> newest.put(archive, page.points()));
    return newest;
  }

  /** If there is no such point, fails with {@code point-not-found} and lists nearby points. */
  ChosenPoint resolve(String archive, String volume, Query query) {
    try {
      return PointFinder.resolve(
          volume, query, which -> calls.call(archive, which, Reply.Points.class).points());
    } catch (BackstayException e) {
      throw ApplicationFailures.of(e.error());
    } catch (InterruptedException e) {
      throw new IllegalStateException(
          "unexpected interrupt: an activity's calls handle their own interrupts", e);
    }
  }
}
