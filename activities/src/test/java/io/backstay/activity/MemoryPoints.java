package io.backstay.activity;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.HealRequest;
import io.backstay.model.Point;
import io.backstay.model.RestoreDrillRequest;
import io.backstay.model.RestoreInPlaceRequest;
import io.backstay.model.ScrubRequest;
import io.backstay.model.VerifySourceRequest;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.stream.Stream;

/** The points of a {@link MemoryServer}'s volumes, including those that will arrive later. */
final class MemoryPoints {
  /** Small, so that tests with more points need several answers. */
  static final int POINTS_MAX = 3;

  private final Map<String, List<Point>> points = new HashMap<>();
  private final Map<String, Deque<Point>> coming = new HashMap<>();

  List<Point> of(String volume) {
    return List.copyOf(its(volume));
  }

  private List<Point> its(String volume) {
    return points.computeIfAbsent(volume, _ -> new ArrayList<>());
  }

  private Deque<Point> comingTo(String volume) {
    return coming.computeIfAbsent(volume, _ -> new ArrayDeque<>());
  }

  long nextGid(String volume) {
    return Stream.concat(its(volume).stream(), comingTo(volume).stream())
        .mapToLong(point -> point.gid() + 1)
        .max()
        .orElse(0);
  }

  void add(String volume, Point point) {
    its(volume).add(point);
  }

  WorkResult integrityResult(Work.IntegrityWork work, String volume, long bytes) {
    return switch (work) {
      case HealRequest heal -> new WorkResult.Healed(heal.from(), 1, bytes, 1.5);
      case ScrubRequest _ -> new WorkResult.Scrubbed(bytes, 0, 0, List.of(), false);
      case RestoreDrillRequest drill ->
          new WorkResult.Drilled(drill.gid(), "n0", "test", 5, bytes, 1.5);
      case VerifySourceRequest _ -> verified(volume, bytes);
    };
  }

  private WorkResult verified(String volume, long bytes) {
    Point newest = of(volume).getLast();
    return new WorkResult.SourceVerified(
        newest.gid(), true, bytes, newest.time(), Optional.empty(), 1.5);
  }

  /** Copies the points that are missing here. */
  void copy(String volume, MemoryPoints from) {
    for (Point point : from.of(volume)) if (!its(volume).contains(point)) add(volume, point);
  }

  /** The point arrives only after a first request has failed to find it. */
  void send(String volume, Point point) {
    comingTo(volume).add(point);
  }

  void deliverNext(String volume) {
    if (!comingTo(volume).isEmpty()) add(volume, comingTo(volume).remove());
  }

  void lose(String volume) {
    coming.remove(volume);
  }

  void removeIf(String volume, Predicate<Point> gone) {
    its(volume).removeIf(gone);
  }

  void forget(String volume) {
    points.remove(volume);
    coming.remove(volume);
  }

  Reply.Points page(Command.ListPoints list) {
    List<Point> asked = its(list.volume()).stream().filter(list::matchesPoint).toList();
    if (list.around().isPresent()) {
      int next =
          (int)
              asked.stream()
                  .filter(point -> !point.latestPossibleTime().isAfter(list.around().get()))
                  .count();
      asked = asked.subList(Math.max(0, next - 1), asked.size());
    }
    if (list.newest() > 0) {
      int count = Math.min(asked.size(), Math.min(POINTS_MAX, list.newest()));
      return new Reply.Points(
          List.copyOf(asked.subList(asked.size() - count, asked.size())),
          count < asked.size(),
          Optional.of(its(list.volume()).size()));
    }
    return new Reply.Points(asked.stream().limit(POINTS_MAX).toList(), asked.size() > POINTS_MAX);
  }

  Point find(String volume, long gid) throws BackstayException {
    return its(volume).stream()
        .filter(point -> point.gid() == gid)
        .findFirst()
        .orElseThrow(() -> ErrorCode.POINT_NOT_FOUND.exception("no gid " + gid));
  }

  void keep(Command.SetMergeProtection keep) throws BackstayException {
    Point point = find(keep.volume(), keep.gid());
    its(keep.volume())
        .replaceAll(existing -> existing.equals(point) ? marked(point, keep.kept()) : existing);
  }

  private static Point marked(Point point, boolean explicit) {
    return new Point(
        point.gid(),
        point.time(),
        point.label(),
        point.clean(),
        point.sizeBytes(),
        point.storedBytes(),
        point.proof(),
        explicit,
        point.quietUntil());
  }

  /** The result of an in-place restore: the volume has the same data as the point. */
  static WorkResult inPlaceRestoreResult(RestoreInPlaceRequest restore, long bytes) {
    return new WorkResult.SourceRestored(
        restore.gid().orElse(1L), Optional.empty(), Optional.empty(), bytes, 1.5, Optional.empty());
  }
}
