package io.backstay.workflow;

import io.backstay.activity.OperationActivities.Order;
import io.backstay.model.BucketWork;
import io.backstay.model.OperationKind;
import io.backstay.model.Signed;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.policy.ReplicatePlan;

/**
 * Plans a replication and starts it at the source archive (rule R1). The volume is reserved only to
 * add a new replica. If that step is interrupted, a rerun completes it.
 */
record Replicating(RunSteps steps, Replicate.Input input) {

  /**
   * @param step unique name among the operations of this run
   */
  Replicate.Result run(String step) {
    ReplicatePlan plan = steps.plan(choices -> choices.replicate(input));
    if (!plan.known()) plan = steps.reserved(OperationKind.SET_VOLUME, this::introduced);
    Order order = steps.order(plan.archive(), step, 0, work(plan));
    var done = steps.carryOut(order, plan.words(), WorkResult.Replicated.class);
    return new Replicate.Result(
        plan.volume(),
        plan.source(),
        plan.to(),
        done.way(),
        done.gid(),
        done.points(),
        done.bytesSent(),
        done.seconds());
  }

  private Work work(ReplicatePlan plan) {
    long rate = plan.bytesPerSecondMax();
    if (plan.fetch().isPresent())
      return new BucketWork.FetchPoint(plan.source(), plan.fetch().get().gid(), rate);
    if (Boolean.TRUE.equals(plan.isUpload()))
      return new BucketWork.UploadPoints(plan.to(), rate, input.newestOnly());
    return new Work.Replicate(
        plan.to(), rate, input.newestOnly(), input.seedPlace().map(Place::path), input.merges());
  }

  /** Adds both archives to the record. Replans after reserving, in case the record has changed. */
  private ReplicatePlan introduced(long epoch) {
    ReplicatePlan plan = steps.plan(choices -> choices.replicate(input));
    if (plan.known()) return plan;
    Signed signed = steps.writeRecord(epoch, plan.record());
    String volume = plan.volume();
    if (!plan.there())
      steps.carryOut(
          steps.order(plan.to(), "add/" + plan.to(), epoch, new Work.AddVolume(signed)),
          "adding %s at %s".formatted(volume, plan.to()),
          WorkResult.VolumeAdded.class);
    for (String server : plan.told()) steps.tell(server, epoch, signed);
    return plan;
  }
}
