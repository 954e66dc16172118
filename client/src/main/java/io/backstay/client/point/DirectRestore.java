package io.backstay.client.point;

import io.backstay.client.connection.Connection;
import io.backstay.client.connection.VolumeRecords;
import io.backstay.client.run.Approval;
import io.backstay.model.OperationReport;
import io.backstay.model.PathPermission;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Signed;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.policy.Plan;
import io.backstay.seam.Time;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Cbor;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.Servers;
import io.backstay.wire.UnreachableException;
import io.backstay.workflow.core.Place;
import io.backstay.workflow.core.Rate;
import io.backstay.workflow.restore.RestorePlan;
import io.backstay.workflow.restore.RestoreWorkflow;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;

/**
 * A restore that needs neither Temporal nor the catalog (rule C18). The caller takes the place of
 * the run: it plans, starts the operation at the archive, and watches it. If the caller dies, the
 * archive carries on for a while and then parks the operation. Repeating the restore resumes it.
 */
public final class DirectRestore {

  private static final Duration WATCH_EVERY = Duration.ofMillis(250);

  /** The same as a run's hold (rule X10). */
  private static final Duration HOLD_FOR = Duration.ofHours(24);

  /** How long the archive may be unreachable, for example while it restarts. */
  private static final Duration SILENCE_MAX = Duration.ofMinutes(2);

  private final Connection connection;
  private final Servers servers;
  private final Time time;

  public DirectRestore(Connection connection) {
    this.connection = connection;
    this.servers = connection.servers();
    this.time = connection.time();
  }

  /**
   * Restores to an empty target. Overwriting data needs the catalog's consent (rule K11).
   *
   * @param progress receives each report of the archive
   */
  public RestoreWorkflow.Result run(RestoreWorkflow.Input input, Consumer<OperationReport> progress)
      throws RefusedException, IOException, InterruptedException {
    CatalogView view = servers.catalog();
    ProtectionRecord record = VolumeRecords.find(servers, input.volume());
    FoundPoint point = FoundPoint.of(servers, record, input.which(), input.archive());
    Place to = Place.parse("target", input.to());
    RestorePlan plan =
        RestorePlan.choose(
                new Plan.Head(false),
                view,
                record,
                point.archive(),
                point.chosen(),
                to.node(),
                to.path(),
                Rate.bytesPerSecond(input.rateLimit()))
            .with(point.source().newer(), point.source().away());
    Signed permission =
        new Approval(connection)
            .sign(input.volume(), List.of(PathPermission.place(plan.node(), plan.path())));
    Work work =
        new Work.Restore(
            plan.gid(),
            plan.node(),
            plan.receiver(),
            plan.path(),
            Work.Overwrite.ONLY_EMPTY,
            plan.bytesPerSecondMax(),
            Optional.of(permission));
    String operation = operation(plan);
    servers.tell(
        plan.archive(), new Command.TakeHold(operation, plan.volume(), plan.gid(), HOLD_FOR));
    OperationReport last =
        watch(plan, new Command.Start(operation, plan.volume(), 0, work), progress);
    servers.tell(plan.archive(), new Command.ReleaseHold(operation, plan.volume()));
    if (last.result().orElse(null) instanceof WorkResult.Restored done)
      return RestoreWorkflow.Result.of(input, plan, done);
    throw new RefusedException(
        last.refusal().orElse(Refusal.of(RefusalCode.CANCELLED, "the restore was cancelled")));
  }

  /**
   * A new operation id. An earlier direct restore to the same target is cancelled first, because
   * nobody watches it. The data that it has written is kept.
   */
  private String operation(RestorePlan plan)
      throws RefusedException, IOException, InterruptedException {
    String step = "/restore-" + Cbor.hash(List.of(plan.node(), plan.path())).substring(0, 16);
    for (OperationReport earlier :
        servers
            .ask(
                plan.archive(),
                new Command.ListOperations(Optional.of(plan.volume())),
                Reply.Operations.class)
            .reports()) {
      boolean isOpen =
          earlier.state() == OperationReport.State.RUNNING
              || earlier.state() == OperationReport.State.PARKED;
      if (!isOpen || !earlier.operation().endsWith(step)) continue;
      servers.tell(plan.archive(), new Command.Cancel(earlier.operation(), plan.volume()));
      servers.tell(plan.archive(), new Command.ReleaseHold(earlier.operation(), plan.volume()));
    }
    return "direct-%016x%s".formatted(time.random().nextLong(), step);
  }

  /**
   * Repeating the start attaches to the operation, and resumes it after a restart of the archive.
   */
  private OperationReport watch(
      RestorePlan plan, Command.Start start, Consumer<OperationReport> progress)
      throws RefusedException, IOException, InterruptedException {
    long answeredNanos = time.nanos();
    while (true) {
      try {
        OperationReport report = servers.ask(plan.archive(), start, Reply.Operation.class).report();
        answeredNanos = time.nanos();
        progress.accept(report);
        if (report.state() != OperationReport.State.RUNNING
            && report.state() != OperationReport.State.PARKED) return report;
      } catch (UnreachableException e) {
        if (time.nanos() - answeredNanos > SILENCE_MAX.toNanos()) throw e;
      } catch (RefusedException e) {
        if (e.refusal().code() == RefusalCode.STARTING) answeredNanos = time.nanos();
        else {
          servers.call(plan.archive(), new Command.ReleaseHold(start.operation(), plan.volume()));
          throw e;
        }
      }
      time.sleep(WATCH_EVERY);
    }
  }
}
