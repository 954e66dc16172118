package io.backstay.gateway.api;

import io.backstay.client.point.ArchivePoints;
import io.backstay.client.point.PointClient;
import io.backstay.gateway.http.Call;
import io.backstay.gateway.http.Route;
import io.backstay.gateway.http.Route.Access;
import io.backstay.model.RefusedException;
import io.backstay.model.Timeline;
import io.backstay.wire.Command.ListPoints;
import io.backstay.workflow.core.WhichPoint;
import java.io.IOException;
import java.util.List;
import java.util.Optional;

/** The restore points of volumes (rule W8). */
final class PointRoutes {
  private static final int POINTS_DEFAULT = 100;
  private static final String ARCHIVE =
      "the archive to ask; by default the primary, or another one if the primary is unreachable";

  static final List<Route> ALL =
      List.of(
          Route.get(
                  "/volumes/{volume}/timeline",
                  Access.SEE,
                  "A summary of the restore points in a span of time, with gaps, locks, proofs and labels",
                  "api-timeline",
                  PointRoutes::timeline)
              .optional(
                  "from",
                  "start of the span, such as 2027-01-12T09:41:24Z; by default the oldest point")
              .optional("to", "end of the span, exclusive; by default now")
              .optional("steps", "the maximum number of steps, up to " + Timeline.STEPS_MAX)
              .optional("archive", ARCHIVE),
          Route.get(
                  "/volumes/{volume}/points",
                  Access.SEE,
                  "The same as 'backstay point list', one page at a time",
                  "point-list",
                  PointRoutes::list)
              .optional("before", "a gid: return the points just before it; by default the newest")
              .optional("after", "a gid: return the points just after it; -1 for the oldest")
              .optional(
                  "limit",
                  "the number of points, up to %d; by default %d"
                      .formatted(ListPoints.POINTS_MAX, POINTS_DEFAULT))
              .optional("archive", ARCHIVE),
          Route.get(
                  "/volumes/{volume}/point",
                  Access.SEE,
                  "The point that a restore would use, and its neighbours; by default the newest",
                  "api-point",
                  PointRoutes::point)
              .optional("at", "a time, as for --at")
              .optional("maxGap", "how much older than 'at' the point may be, as for --max-gap")
              .optional("gid", "a gid, as for --gid")
              .optional("label", "a label, as for --label")
              .optional(
                  "archive", "the archive to ask; by default the one that a restore would use"),
          Route.get(
                  "/history",
                  Access.SEE,
                  "An outline of each volume's last 48 hours; up to a minute old",
                  "api-history",
                  call -> call.json(call.surveys().history().only(call.pass()::covers)))
              .filteringVolumes());

  private PointRoutes() {}

  private static void timeline(Call call)
      throws RefusedException, IOException, InterruptedException {
    int steps = count(call, "steps", Timeline.STEPS_MAX).orElse(Timeline.STEPS_MAX);
    call.json(
        points(call)
            .timeline(
                call.volume(), call.instant("from"), call.instant("to"), steps, archive(call)));
  }

  private static void list(Call call) throws RefusedException, IOException, InterruptedException {
    int limit = count(call, "limit", ListPoints.POINTS_MAX).orElse(POINTS_DEFAULT);
    long before = call.number("before").orElse(Long.MAX_VALUE);
    Optional<Long> after = call.number("after");
    ArchivePoints archive = points(call).reachable(call.volume(), archive(call));
    call.json(
        after.isEmpty()
            ? archive.before(before, limit)
            : archive.after(after.get(), limit).stream()
                .filter(point -> point.gid() < before)
                .toList());
  }

  private static void point(Call call) throws RefusedException, IOException, InterruptedException {
    WhichPoint which =
        new WhichPoint(
            call.number("gid").orElse(null),
            call.instant("at").orElse(null),
            call.text("label").orElse(null),
            call.text("maxGap").orElse(null));
    call.json(points(call).findInContext(call.volume(), which, archive(call)));
  }

  private static PointClient points(Call call) {
    return new PointClient(call.surveys().responsiveServers(), call.time());
  }

  private static String archive(Call call) {
    return call.text("archive").orElse(null);
  }

  private static Optional<Integer> count(Call call, String name, int max) {
    Optional<Long> count = call.number(name);
    if (count.filter(one -> one < 1 || one > max).isPresent())
      throw new IllegalArgumentException(
          "the parameter '%s' must be between 1 and %d".formatted(name, max));
    return count.map(Long::intValue);
  }
}
