package io.backstay.workflow.replication;

import io.backstay.model.OperationKind;
import io.backstay.model.SignedContent;
import io.backstay.workflow.core.AwaitPointSteps;
import io.backstay.workflow.core.RunSteps;
import java.util.List;
import java.util.Objects;

/** Starts or stops sending a volume's log to an archive. */
public final class LogShippingChangeSteps {
  private final RunSteps steps;
  private final SynchronizeWorkflow.Input input;
  private final String from;

  /**
   * @param from an archive that receives the log, and supplies the earlier points; null for the
   *     primary archive
   */
  public LogShippingChangeSteps(RunSteps steps, SynchronizeWorkflow.Input input, String from) {
    this.steps = steps;
    this.input = input;
    this.from = from;
  }

  SynchronizeWorkflow.Result stop() {
    SynchronizePlan plan = updateRecord();
    return new SynchronizeWorkflow.Result(
        plan.volume(), plan.archive(), false, plan.record().version(), null, 0);
  }

  /**
   * Copies the existing points, makes the archive a target of new diffs, and closes the gap between
   * the two with a snapshot.
   */
  public SynchronizeWorkflow.Result startLogShipping() {
    var copy =
        new ReplicateWorkflow.Input(input.volume(), input.archive(), from, input.rateLimit(), null);
    ReplicationSteps replicating = new ReplicationSteps(steps, copy);
    long before = replicating.run("replicate").bytesSent();
    SynchronizePlan plan = updateRecord();
    new AwaitPointSteps(steps)
        .snapshotAndAwaitRestorable(plan.record(), List.of(source(plan)), "snapshot");
    ReplicateWorkflow.Result last = replicating.run("replicate-again");
    return new SynchronizeWorkflow.Result(
        plan.volume(),
        plan.archive(),
        true,
        plan.record().version(),
        last.gid(),
        before + last.bytesSent());
  }

  private String source(SynchronizePlan plan) {
    return Objects.requireNonNullElse(from, plan.primaryArchive());
  }

  private SynchronizePlan updateRecord() {
    return steps.withReservation(
        OperationKind.SET_VOLUME,
        epoch -> {
          SynchronizePlan plan =
              steps.runPlanActivity(
                  ReplicationPlanActivities.class, planner -> planner.planSynchronize(input));
          SignedContent signed = steps.writeVolumeRecord(epoch, plan.record());
          for (String server : List.of(source(plan), plan.storageServer()))
            steps.sendVolumeRecord(
                server,
                "copies/" + server,
                epoch,
                signed,
                "which archives receive the log of " + plan.volume());
          return plan;
        });
  }
}
