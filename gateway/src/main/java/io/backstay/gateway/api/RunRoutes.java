package io.backstay.gateway.api;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.backstay.client.connection.PartialResult;
import io.backstay.client.console.RunView;
import io.backstay.client.console.WorkerClient;
import io.backstay.gateway.http.ApiCall;
import io.backstay.gateway.http.Route;
import io.backstay.gateway.http.Route.RequiredAccess;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.TokenPermittedRun;
import io.backstay.wire.Command;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import org.eclipse.jetty.http.HttpStatus;

/** Runs and schedules, which a worker reads and starts for the gateway. */
public final class RunRoutes {
  private static final int LIMIT_DEFAULT = 100;

  static final List<Route> ALL =
      List.of(
          Route.httpGet(
                  "/runs",
                  RequiredAccess.SEE,
                  "The same as 'backstay run list'",
                  "run-list",
                  RunRoutes::list)
              .withOptionalParameter("volume", "only the runs of this volume")
              .withOptionalParameter("open", "true for only the runs in progress")
              .withOptionalParameter("limit", "maximum number of runs, up to 1000; default: 100")
              .withScopedTokensAllowed(),
          Route.httpGet(
                  "/run",
                  RequiredAccess.SEE,
                  "Like 'backstay run show', with speed and remaining time",
                  "api-run",
                  RunRoutes::show)
              .withRequiredParameter("id", "the workflow id")
              .withOptionalParameter("runId", "default: the latest run with this workflow id")
              .withScopedTokensAllowed(),
          Route.httpGet(
                  "/schedules",
                  RequiredAccess.SEE,
                  "The same as 'backstay schedule list'",
                  "schedule-list",
                  RunRoutes::schedules)
              .withScopedTokensAllowed(),
          Route.of(
                  "POST",
                  "/volumes/{volume}/runs",
                  RequiredAccess.RUN,
                  "Start a run; each action at most once per volume in 10 minutes",
                  "api-run-started",
                  RunRoutes::start)
              .withBody("api-run-start"),
          Route.of(
                  "POST",
                  "/schedule/runs",
                  RequiredAccess.RUN,
                  "Run a backup or verification schedule now; each at most once in 10 minutes",
                  "api-run-started",
                  RunRoutes::runSchedule)
              .withBody("api-schedule-run")
              .withScopedTokensAllowed());

  private RunRoutes() {}

  /**
   * @param action a backup of a virtual machine's disk covers the whole VM, and requires a token
   *     for all its volumes
   * @param gid the point to verify or restore; default: the newest
   */
  public record StartRequest(
      TokenPermittedRun action, @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<Long> gid) {}

  /**
   * @param schedule its name. The token must cover all of its volumes
   */
  public record RunScheduleRequest(String schedule) {}

  private static void list(ApiCall call)
      throws BackstayException, IOException, InterruptedException {
    String open = call.textParameter("open").orElse("false");
    if (!List.of("true", "false").contains(open))
      throw new IllegalArgumentException("the parameter 'open' must be true or false");
    int limit =
        Math.clamp(call.longParameter("limit").orElse((long) LIMIT_DEFAULT), 0, Integer.MAX_VALUE);
    var wanted = new Command.ListRuns(call.textParameter("volume"), open.equals("true"), limit);
    if (wanted.volume().isPresent()) call.accessToken().requireCoversVolume(wanted.volume().get());
    if (call.accessToken().coversAllVolumes()) {
      call.sendPartialResult(workers(call).listRuns(wanted));
      return;
    }
    RunAccessFilter visible = accessFilter(call);
    var all =
        workers(call)
            .listRuns(
                new Command.ListRuns(wanted.volume(), wanted.open(), Command.ListRuns.LIMIT_MAX));
    call.sendPartialResult(
        new PartialResult<>(
            all.value().stream()
                .filter(run -> visible.covers(run.type(), run.volume()))
                .limit(limit)
                .toList(),
            all.missing()));
  }

  private static void show(ApiCall call)
      throws BackstayException, IOException, InterruptedException {
    var wanted =
        new Command.ShowRun(
            call.textParameter("id").orElseThrow(),
            call.textParameter("runId").filter(id -> !id.isEmpty()));
    if (call.accessToken().coversAllVolumes()) {
      call.sendJson(workers(call).describeRun(wanted));
      return;
    }
    RunAccessFilter visible = accessFilter(call);
    try {
      RunView shown = workers(call).describeRun(wanted);
      if (visible.covers(shown.run().workflowType(), shown.run().volume())) {
        call.sendJson(visible.restrict(shown));
        return;
      }
    } catch (BackstayException e) {
      if (e.error().code() != ErrorCode.NOT_FOUND) throw e;
    }
    // The same answer whether or not the run exists.
    throw ErrorCode.NOT_FOUND.exception("there is no such run for the volumes of this token");
  }

  private static void schedules(ApiCall call)
      throws BackstayException, IOException, InterruptedException {
    var all = workers(call).listSchedules();
    if (call.accessToken().coversAllVolumes()) {
      call.sendPartialResult(all);
      return;
    }
    RunAccessFilter visible = accessFilter(call);
    call.sendPartialResult(
        new PartialResult<>(
            all.value().stream().flatMap(schedule -> visible.restrict(schedule).stream()).toList(),
            all.missing()));
  }

  private static void start(ApiCall call)
      throws BackstayException, IOException, InterruptedException {
    StartRequest start = call.readBody(StartRequest.class);
    var request =
        new Command.StartRun(
            call.verifiedToken().signed(), call.volume(), start.action(), start.gid());
    call.sendJson(HttpStatus.ACCEPTED_202, workers(call).startRun(request));
  }

  private static void runSchedule(ApiCall call)
      throws BackstayException, IOException, InterruptedException {
    var request =
        new Command.RunSchedule(
            call.verifiedToken().signed(), call.readBody(RunScheduleRequest.class).schedule());
    call.sendJson(HttpStatus.ACCEPTED_202, workers(call).runSchedule(request));
  }

  private static WorkerClient workers(ApiCall call) {
    return new WorkerClient(call.groupClient().connection());
  }

  private static RunAccessFilter accessFilter(ApiCall call)
      throws IOException, InterruptedException {
    return new RunAccessFilter(
        call.accessToken(),
        call.groupClient().connection().serverRpc().fetchCatalog().volumes().keySet());
  }
}
