package io.backstay.gateway.api;

import io.backstay.client.point.PointBrowser;
import io.backstay.client.point.PointClient;
import io.backstay.gateway.http.ApiCall;
import io.backstay.gateway.http.Route;
import io.backstay.gateway.http.Route.RequiredAccess;
import io.backstay.model.BackstayException;
import io.backstay.model.Timeline;
import io.backstay.wire.Command.ListPoints;
import io.backstay.workflow.core.PointSelector;
import java.io.IOException;
import java.util.List;
import java.util.Optional;

/** The restore points of volumes. */
final class PointRoutes {
  private static final int POINTS_DEFAULT = 100;
  private static final String ARCHIVE =
      "the archive to ask; by default the primary, or another one if the primary is unreachable";

  static final List<Route> ALL =
      List.of(
          Route.httpGet(
                  "/volumes/{volume}/timeline",
                  RequiredAccess.SEE,
                  "A summary of the restore points in a span of time, with gaps, locks, proofs and labels",
                  "api-timeline",
                  PointRoutes::timeline)
              .withOptionalParameter(
                  "from",
                  "start of the span, such as 2027-01-12T09:41:24Z; by default the oldest point")
              .withOptionalParameter("to", "end of the span, exclusive; by default now")
              .withOptionalParameter(
                  "steps", "the maximum number of steps, up to " + Timeline.STEPS_MAX)
              .withOptionalParameter("archive", ARCHIVE),
          Route.httpGet(
                  "/volumes/{volume}/points",
                  RequiredAccess.SEE,
                  "The same as 'backstay point list', one page at a time",
                  "point-list",
                  PointRoutes::list)
              .withOptionalParameter(
                  "before", "a gid: return the points just before it; by default the newest")
              .withOptionalParameter(
                  "after", "a gid: return the points just after it; -1 for the oldest")
              .withOptionalParameter(
                  "limit",
                  "the number of points, up to %d; by default %d"
                      .formatted(ListPoints.POINTS_MAX, POINTS_DEFAULT))
              .withOptionalParameter("archive", ARCHIVE),
          Route.httpGet(
                  "/volumes/{volume}/point",
                  RequiredAccess.SEE,
                  "The point that a restore would use, and its neighbours; by default the newest",
                  "api-point",
                  PointRoutes::point)
              .withOptionalParameter("at", "a time, as for --at")
              .withOptionalParameter(
                  "maxGap", "longest period of missing writes before 'at', as for --max-gap")
              .withOptionalParameter("gid", "a gid, as for --gid")
              .withOptionalParameter("label", "a label, as for --label")
              .withOptionalParameter(
                  "archive", "the archive to ask; by default the one that a restore would use"),
          Route.httpGet(
                  "/history",
                  RequiredAccess.SEE,
                  "An outline of each volume's last 48 hours; up to a minute old",
                  "api-history",
                  call ->
                      call.sendJson(
                          call.surveyPoller()
                              .recentPointCoverage()
                              .filterVolumes(call.accessToken()::coversVolume)))
              .withScopedTokensAllowed());

  private PointRoutes() {}

  private static void timeline(ApiCall call)
      throws BackstayException, IOException, InterruptedException {
    int steps = count(call, "steps", Timeline.STEPS_MAX).orElse(Timeline.STEPS_MAX);
    call.sendJson(
        points(call)
            .timeline(
                call.volume(),
                call.instantParameter("from"),
                call.instantParameter("to"),
                steps,
                archive(call)));
  }

  private static void list(ApiCall call)
      throws BackstayException, IOException, InterruptedException {
    int limit = count(call, "limit", ListPoints.POINTS_MAX).orElse(POINTS_DEFAULT);
    long before = call.longParameter("before").orElse(Long.MAX_VALUE);
    Optional<Long> after = call.longParameter("after");
    PointBrowser archive = points(call).browseReachableArchive(call.volume(), archive(call));
    call.sendJson(
        after.isEmpty()
            ? archive.listBefore(before, limit)
            : archive.listAfter(after.get(), limit).stream()
                .filter(point -> point.gid() < before)
                .toList());
  }

  private static void point(ApiCall call)
      throws BackstayException, IOException, InterruptedException {
    PointSelector selector =
        new PointSelector(
            call.longParameter("gid").orElse(null),
            call.instantParameter("at").orElse(null),
            call.textParameter("label").orElse(null),
            call.textParameter("maxGap").orElse(null));
    call.sendJson(points(call).resolveWithNeighbours(call.volume(), selector, archive(call)));
  }

  private static PointClient points(ApiCall call) {
    return new PointClient(call.surveyPoller().failFastRpc(), call.env());
  }

  private static String archive(ApiCall call) {
    return call.textParameter("archive").orElse(null);
  }

  private static Optional<Integer> count(ApiCall call, String name, int max) {
    Optional<Long> count = call.longParameter(name);
    if (count.filter(value -> value < 1 || value > max).isPresent())
      throw new IllegalArgumentException(
          "the parameter '%s' must be between 1 and %d".formatted(name, max));
    return count.map(Long::intValue);
  }
}
