package io.backstay.workflow;

import io.backstay.activity.OperationActivities.Order;
import io.backstay.model.OperationKind;
import io.backstay.model.RestoreInPlace;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.policy.RestoreSourcePlan;
import java.util.Optional;

/**
 * Reserves the volume and tells the storage server to restore it. A separate run then makes a hash
 * backup, which closes the gap between the newest point and the volume's new log.
 */
public final class RestoreSourceWorkflow extends StepwiseRun implements RestoreSource {
  public RestoreSourceWorkflow() {
    super(OperationKind.RESTORE_SOURCE);
  }

  @Override
  public Result run(Input input) {
    steps.begin(input);
    steps.awaitGrant();
    Result result = steps.reserved(epoch -> restore(input, epoch));
    boolean begun = LaterRun.begin(new HashBackup.Input(input.volume(), null, null));
    steps
        .notes()
        .did(begun ? "started a backup of the volume" : "the volume is already being backed up");
    steps.notes().over();
    return result;
  }

  private Result restore(Input input, long epoch) {
    RestoreSourcePlan plan = steps.plan(choices -> choices.restoreSource(input));
    Work work =
        new RestoreInPlace(
            plan.wanted(),
            plan.archive(),
            plan.archiveAddress(),
            Optional.empty(),
            Boolean.TRUE.equals(input.discard()),
            plan.signed());
    Order order = steps.order(plan.server(), "restore-source", epoch, work);
    String doing = "restoring %s in place on %s".formatted(plan.volume(), plan.server());
    var done = steps.carryOut(order, doing, WorkResult.SourceRestored.class);
    // The storage server serves the volume as soon as its record names the right device.
    plan.recordAfter(done)
        .ifPresent(next -> steps.tell(plan.server(), epoch, steps.writeRecord(epoch, next)));
    return new Result(
        plan.volume(),
        done.gid(),
        plan.archive(),
        done.bytesWritten(),
        done.seconds(),
        done.former().orElse(null),
        done.copy().orElse(null));
  }
}
