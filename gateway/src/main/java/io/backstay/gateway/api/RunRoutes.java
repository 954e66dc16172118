package io.backstay.gateway.api;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.backstay.client.connection.Partial;
import io.backstay.client.console.ShownRun;
import io.backstay.client.console.WorkerClient;
import io.backstay.gateway.http.Call;
import io.backstay.gateway.http.Route;
import io.backstay.gateway.http.Route.Access;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.RunAction;
import io.backstay.wire.Command;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import org.eclipse.jetty.http.HttpStatus;

/** Runs and schedules, which a worker reads and starts for the gateway (rules W10, W11). */
public final class RunRoutes {
  private static final int LIMIT_DEFAULT = 100;

  static final List<Route> ALL =
      List.of(
          Route.get(
                  "/runs",
                  Access.SEE,
                  "The same as 'backstay run list'",
                  "run-list",
                  RunRoutes::list)
              .optional("volume", "only the runs of this volume")
              .optional("open", "true for only the runs in progress")
              .optional("limit", "maximum number of runs, up to 1000; default: 100")
              .filteringVolumes(),
          Route.get(
                  "/run",
                  Access.SEE,
                  "Like 'backstay run show', with speed and remaining time",
                  "api-run",
                  RunRoutes::show)
              .required("id", "the workflow id")
              .optional("runId", "default: the latest run with this workflow id")
              .filteringVolumes(),
          Route.get(
                  "/schedules",
                  Access.SEE,
                  "The same as 'backstay schedule list'",
                  "schedule-list",
                  RunRoutes::schedules)
              .filteringVolumes(),
          Route.of(
                  "POST",
                  "/volumes/{volume}/runs",
                  Access.RUN,
                  "Start a run; each action at most once per volume in 10 minutes",
                  "api-run-started",
                  RunRoutes::start)
              .withBody("api-run-start"));

  private RunRoutes() {}

  /**
   * @param action a backup of a virtual machine's disk covers the whole machine, and requires a
   *     pass for all its volumes
   * @param gid the point to verify or restore; default: the newest
   */
  public record Start(
      RunAction action, @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<Long> gid) {}

  private static void list(Call call) throws RefusedException, IOException, InterruptedException {
    String open = call.text("open").orElse("false");
    if (!List.of("true", "false").contains(open))
      throw new IllegalArgumentException("the parameter 'open' must be true or false");
    int limit = Math.clamp(call.number("limit").orElse((long) LIMIT_DEFAULT), 0, Integer.MAX_VALUE);
    var wanted = new Command.ListRuns(call.text("volume"), open.equals("true"), limit);
    if (wanted.volume().isPresent()) call.pass().require(wanted.volume().get());
    if (call.pass().coversAll()) {
      call.partial(workers(call).list(wanted));
      return;
    }
    VisibleRuns visible = visible(call);
    var all =
        workers(call)
            .list(new Command.ListRuns(wanted.volume(), wanted.open(), Command.ListRuns.LIMIT_MAX));
    call.partial(
        new Partial<>(
            all.value().stream()
                .filter(run -> visible.covers(run.type(), run.volume()))
                .limit(limit)
                .toList(),
            all.missing()));
  }

  private static void show(Call call) throws RefusedException, IOException, InterruptedException {
    var wanted =
        new Command.ShowRun(
            call.text("id").orElseThrow(), call.text("runId").filter(id -> !id.isEmpty()));
    if (call.pass().coversAll()) {
      call.json(workers(call).show(wanted));
      return;
    }
    VisibleRuns visible = visible(call);
    try {
      ShownRun shown = workers(call).show(wanted);
      if (visible.covers(shown.run().workflowType(), shown.run().volume())) {
        call.json(visible.limited(shown));
        return;
      }
    } catch (RefusedException e) {
      if (e.refusal().code() != RefusalCode.NOT_FOUND) throw e;
    }
    // The same answer whether or not the run exists.
    throw new RefusedException(
        RefusalCode.NOT_FOUND, "there is no such run for the volumes of this pass");
  }

  private static void schedules(Call call)
      throws RefusedException, IOException, InterruptedException {
    var all = workers(call).schedules();
    if (call.pass().coversAll()) {
      call.partial(all);
      return;
    }
    VisibleRuns visible = visible(call);
    call.partial(
        new Partial<>(
            all.value().stream().flatMap(one -> visible.limited(one).stream()).toList(),
            all.missing()));
  }

  private static void start(Call call) throws RefusedException, IOException, InterruptedException {
    Start start = call.body(Start.class);
    var request =
        new Command.StartRun(call.holder().signed(), call.volume(), start.action(), start.gid());
    call.json(HttpStatus.ACCEPTED_202, workers(call).start(request));
  }

  private static WorkerClient workers(Call call) {
    return new WorkerClient(call.client().connection());
  }

  private static VisibleRuns visible(Call call) throws IOException, InterruptedException {
    return new VisibleRuns(
        call.pass(), call.client().connection().servers().catalog().volumes().keySet());
  }
}
