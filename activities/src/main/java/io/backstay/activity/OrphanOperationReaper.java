package io.backstay.activity;

import io.backstay.activity.OperationActivities.OperationRequest;
import io.backstay.model.OperationReport;
import io.backstay.model.OperationReport.State;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Stops the operations of runs that were terminated in Temporal. If such a run had reserved its
 * volume, the next run's higher epoch stops its operations. Restores and verifications make no
 * reservation. Without this class, an abandoned restore or verification would block its target and
 * hold its point until the server parks it after 30 minutes.
 */
final class OrphanOperationReaper {
  private static final Logger LOG = LoggerFactory.getLogger(OrphanOperationReaper.class);

  private final RunLiveness liveness;

  OrphanOperationReaper(RunLiveness liveness) {
    this.liveness = liveness;
  }

  /** Sends a command to the server named in the order. */
  interface CommandSender {
    Reply call(Command command) throws InterruptedException;
  }

  /** Called before starting an operation, to stop any abandoned operation that would block it. */
  void cancelBlockers(OperationRequest request, CommandSender sender) throws InterruptedException {
    if (request.epoch() > 0 && !request.work().isDestructive()) return;
    Reply reply = sender.call(new Command.ListOperations(Optional.of(request.volume())));
    if (!(reply instanceof Reply.Operations operations)) return;
    for (OperationReport report : operations.reports()) {
      if (!isAbandoned(report, Command.StartOperation.runIdOf(request.operation()))) continue;
      LOG.info(
          "{} has ended: stopping its {} operation",
          report.requester().workflowId(),
          report.kind().externalName());
      sender.call(new Command.CancelOperation(report.operation(), report.volume()));
      sender.call(new Command.ReleaseHold(report.operation(), report.volume()));
    }
  }

  private boolean isAbandoned(OperationReport report, String ownRun) {
    String run = Command.StartOperation.runIdOf(report.operation());
    String workflow = report.requester().workflowId();
    return (report.state() == State.RUNNING || report.state() == State.PARKED)
        && !workflow.isEmpty()
        && !run.equals(ownRun)
        && !liveness.isOpen(workflow, run);
  }
}
