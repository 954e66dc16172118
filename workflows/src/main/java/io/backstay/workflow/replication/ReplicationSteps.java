package io.backstay.workflow.replication;

import io.backstay.activity.OperationActivities.OperationRequest;
import io.backstay.model.BucketWork;
import io.backstay.model.OperationKind;
import io.backstay.model.SignedContent;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.workflow.core.HostPath;
import io.backstay.workflow.core.RunSteps;

/**
 * Plans a replication and starts it at the source archive. The volume is reserved only to add a new
 * replica. If that step is interrupted, a rerun completes it.
 */
public final class ReplicationSteps {
  private final RunSteps steps;
  private final ReplicateWorkflow.Input input;

  public ReplicationSteps(RunSteps steps, ReplicateWorkflow.Input input) {
    this.steps = steps;
    this.input = input;
  }

  /**
   * All steps, as a part of another workflow.
   *
   * @param step unique name among the operations of this run
   */
  public ReplicateWorkflow.Result run(String step) {
    ReplicatePlan plan = plan();
    return transfer(plan.known() ? plan : addReplica(), step);
  }

  ReplicatePlan plan() {
    return steps.runPlanActivity(
        ReplicationPlanActivities.class, planner -> planner.planReplicate(input));
  }

  /**
   * Reserves the volume while it adds the destination to the volume's record. Returns the new plan.
   */
  ReplicatePlan addReplica() {
    return steps.withReservation(OperationKind.SET_VOLUME, this::addReplica);
  }

  /**
   * Tells the source archive to send the points, and waits until the destination can restore them.
   */
  ReplicateWorkflow.Result transfer(ReplicatePlan plan, String step) {
    OperationRequest request = steps.newOperationRequest(plan.archive(), step, 0, work(plan));
    var done = steps.executeOperation(request, plan.description(), WorkResult.Replicated.class);
    return new ReplicateWorkflow.Result(
        plan.volume(),
        plan.source(),
        plan.to(),
        done.method(),
        done.gid(),
        done.points(),
        done.bytesSent(),
        done.seconds());
  }

  private Work work(ReplicatePlan plan) {
    long rate = plan.bytesPerSecondMax();
    if (plan.forBucketDownload().isPresent())
      return new BucketWork.FetchPoint(plan.source(), plan.forBucketDownload().get().gid(), rate);
    if (Boolean.TRUE.equals(plan.isUpload()))
      return new BucketWork.UploadPoints(plan.to(), rate, input.isNewestOnly());
    return new Work.Replicate(
        plan.to(),
        rate,
        input.isNewestOnly(),
        input.seedPath().map(HostPath::path),
        input.shouldMerge());
  }

  /** Adds both archives to the record. Replans after reserving, in case the record has changed. */
  private ReplicatePlan addReplica(long epoch) {
    ReplicatePlan plan = plan();
    if (plan.known()) return plan;
    SignedContent signed = steps.writeVolumeRecord(epoch, plan.record());
    String volume = plan.volume();
    if (!plan.existsAtDestination())
      steps.executeOperation(
          steps.newOperationRequest(
              plan.to(), "add/" + plan.to(), epoch, new Work.AddVolume(signed)),
          "adding %s at %s".formatted(volume, plan.to()),
          WorkResult.VolumeAdded.class);
    for (String server : plan.serversNeedingRecord()) steps.sendVolumeRecord(server, epoch, signed);
    return plan;
  }
}
