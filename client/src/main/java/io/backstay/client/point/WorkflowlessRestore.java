package io.backstay.client.point;

import io.backstay.client.connection.ClientConnection;
import io.backstay.client.connection.VolumeLookup;
import io.backstay.client.run.GrantIssuer;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.OperationReport;
import io.backstay.model.PathPermission;
import io.backstay.model.SignedContent;
import io.backstay.model.VolumeRecord;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.platform.Env;
import io.backstay.policy.Plan;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Cbor;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.ServerRpc;
import io.backstay.wire.UnreachableException;
import io.backstay.workflow.core.HostPath;
import io.backstay.workflow.core.RateParser;
import io.backstay.workflow.restore.RestorePlan;
import io.backstay.workflow.restore.RestoreWorkflow;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;

/**
 * A restore that needs neither Temporal nor the catalog. The caller takes the place of the run: it
 * plans, starts the operation at the archive, and watches it. If the caller dies, the archive
 * carries on for a while and then parks the operation. Repeating the restore resumes it.
 */
public final class WorkflowlessRestore {

  private static final Duration POLL_INTERVAL = Duration.ofMillis(250);

  /** The same as a run's hold. */
  private static final Duration HOLD_DURATION = Duration.ofHours(24);

  /** How long the archive may be unreachable, for example while it restarts. */
  private static final Duration UNREACHABLE_TIMEOUT = Duration.ofMinutes(2);

  private final ClientConnection connection;
  private final ServerRpc servers;
  private final Env env;

  public WorkflowlessRestore(ClientConnection connection) {
    this.connection = connection;
    this.servers = connection.serverRpc();
    this.env = connection.env();
  }

  /**
   * Restores to an empty target. Overwriting data needs the catalog's consent.
   *
   * @param progress receives each report of the archive
   */
  public RestoreWorkflow.Result run(RestoreWorkflow.Input input, Consumer<OperationReport> progress)
      throws BackstayException, IOException, InterruptedException {
    CatalogView view = servers.fetchCatalog();
    VolumeRecord record = VolumeLookup.require(servers, input.volume());
    LocatedPoint point = LocatedPoint.of(servers, record, input.pointSelector(), input.archive());
    HostPath to = HostPath.parse("target", input.to());
    RestorePlan plan =
        RestorePlan.choose(
                new Plan.Head(false),
                view,
                record,
                point.archive(),
                point.chosen(),
                to.host(),
                to.path(),
                RateParser.parse(input.rateLimit()))
            .withSourceWarnings(point.source().newer(), point.source().unreachable());
    SignedContent permission =
        new GrantIssuer(connection)
            .signPathPermission(
                input.volume(), List.of(PathPermission.formatHostPath(plan.host(), plan.path())));
    Work work =
        new Work.Restore(
            plan.gid(),
            plan.host(),
            plan.receiver(),
            plan.path(),
            Work.OverwriteMode.ONLY_EMPTY,
            plan.bytesPerSecondMax(),
            Optional.of(permission));
    String operation = operationId(plan);
    servers.callExpectingSuccess(
        plan.archive(), new Command.TakeHold(operation, plan.volume(), plan.gid(), HOLD_DURATION));
    OperationReport last =
        watch(plan, new Command.StartOperation(operation, plan.volume(), 0, work), progress);
    servers.callExpectingSuccess(plan.archive(), new Command.ReleaseHold(operation, plan.volume()));
    if (last.result().orElse(null) instanceof WorkResult.Restored done)
      return RestoreWorkflow.Result.of(input, plan, done);
    throw new BackstayException(
        last.error().orElse(ErrorInfo.of(ErrorCode.CANCELLED, "the restore was cancelled")));
  }

  /**
   * A new operation id. An earlier direct restore to the same target is cancelled first, because
   * nobody watches it. The data that it has written is kept.
   */
  private String operationId(RestorePlan plan)
      throws BackstayException, IOException, InterruptedException {
    String step = "/restore-" + Cbor.hash(List.of(plan.host(), plan.path())).substring(0, 16);
    for (OperationReport earlier :
        servers
            .query(
                plan.archive(),
                new Command.ListOperations(Optional.of(plan.volume())),
                Reply.Operations.class)
            .reports()) {
      boolean isOpen =
          earlier.state() == OperationReport.State.RUNNING
              || earlier.state() == OperationReport.State.PARKED;
      if (!isOpen || !earlier.operation().endsWith(step)) continue;
      servers.callExpectingSuccess(
          plan.archive(), new Command.CancelOperation(earlier.operation(), plan.volume()));
      servers.callExpectingSuccess(
          plan.archive(), new Command.ReleaseHold(earlier.operation(), plan.volume()));
    }
    return "direct-%016x%s".formatted(env.random().nextLong(), step);
  }

  /**
   * Repeating the start attaches to the operation, and resumes it after a restart of the archive.
   */
  private OperationReport watch(
      RestorePlan plan, Command.StartOperation start, Consumer<OperationReport> progress)
      throws BackstayException, IOException, InterruptedException {
    long answeredNanos = env.nanoTime();
    while (true) {
      try {
        OperationReport report =
            servers.query(plan.archive(), start, Reply.Operation.class).report();
        answeredNanos = env.nanoTime();
        progress.accept(report);
        if (report.state() != OperationReport.State.RUNNING
            && report.state() != OperationReport.State.PARKED) return report;
      } catch (UnreachableException e) {
        if (env.nanoTime() - answeredNanos > UNREACHABLE_TIMEOUT.toNanos()) throw e;
      } catch (BackstayException e) {
        if (e.error().code() == ErrorCode.STARTING) answeredNanos = env.nanoTime();
        else {
          servers.call(plan.archive(), new Command.ReleaseHold(start.operation(), plan.volume()));
          throw e;
        }
      }
      env.sleep(POLL_INTERVAL);
    }
  }
}
