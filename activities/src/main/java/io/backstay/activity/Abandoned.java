package io.backstay.activity;

import io.backstay.activity.OperationActivities.Order;
import io.backstay.model.OperationReport;
import io.backstay.model.OperationReport.State;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Stops the operations of runs that were terminated in Temporal. If such a run had reserved its
 * volume, the next run's higher epoch stops its operations (rule K2). Restores and verifications
 * make no reservation. Without this class, an abandoned restore or verification would block its
 * target and hold its point until the server parks it after 30 minutes.
 */
record Abandoned(Holders holders) {
  private static final Logger LOG = LoggerFactory.getLogger(Abandoned.class);

  /** Sends a command to the server named in the order. */
  interface Question {
    Reply ask(Command command) throws InterruptedException;
  }

  /** Called before starting an operation, to stop any abandoned operation that would block it. */
  void endBefore(Order order, Question question) throws InterruptedException {
    if (order.epoch() > 0 && !order.work().destroys()) return;
    Reply reply = question.ask(new Command.ListOperations(Optional.of(order.volume())));
    if (!(reply instanceof Reply.Operations operations)) return;
    for (OperationReport one : operations.reports()) {
      if (!isAbandoned(one, Command.Start.runOf(order.operation()))) continue;
      LOG.info(
          "{} has ended: stopping its {} operation", one.asker().workflowId(), one.kind().word());
      question.ask(new Command.Cancel(one.operation(), one.volume()));
      question.ask(new Command.ReleaseHold(one.operation(), one.volume()));
    }
  }

  private boolean isAbandoned(OperationReport report, String ownRun) {
    String run = Command.Start.runOf(report.operation());
    String workflow = report.asker().workflowId();
    return (report.state() == State.RUNNING || report.state() == State.PARKED)
        && !workflow.isEmpty()
        && !run.equals(ownRun)
        && !holders.isOpen(workflow, run);
  }
}
