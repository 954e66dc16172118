package io.backstay.workflow.backup;

import io.backstay.activity.OperationActivities.OperationRequest;
import io.backstay.model.Cut;
import io.backstay.model.OperationKind;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.workflow.core.AwaitPointSteps;
import io.backstay.workflow.core.RunSteps;
import java.util.Optional;

public final class SnapshotWorkflowImpl implements SnapshotWorkflow {
  private final RunSteps steps = new RunSteps(OperationKind.SNAPSHOT);

  @Override
  public Result run(Input input) {
    steps.beginRun(input);
    SnapshotPlan plan =
        steps.runPlanActivity(BackupPlanActivities.class, planner -> planner.planSnapshot(input));
    var work = new Work.Snapshot(Optional.ofNullable(input.label()));
    OperationRequest request = steps.newOperationRequest(plan.storage(), "snapshot", 0, work);
    String description = "taking a snapshot of %s on %s".formatted(plan.volume(), plan.storage());
    Cut cut = steps.executeOperation(request, description, WorkResult.SnapshotMade.class).cut();
    Optional<String> archive =
        input.await()
            ? Optional.of(new AwaitPointSteps(steps).awaitRestorable(plan.awaitedPoint(cut)))
            : Optional.empty();
    steps.progressLog().finish();
    return new Result(
        plan.volume(),
        cut.gid(),
        cut.time(),
        cut.label().orElse(null),
        archive.isPresent(),
        archive.orElse(null));
  }
}
