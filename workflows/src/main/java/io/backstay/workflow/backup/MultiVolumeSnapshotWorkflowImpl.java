package io.backstay.workflow.backup;

import io.backstay.activity.ApplicationFailures;
import io.backstay.activity.MultiVolumeSnapshotActivities;
import io.backstay.model.Cut;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.OperationKind;
import io.backstay.workflow.core.AwaitPointSteps;
import io.backstay.workflow.core.RunSteps;
import io.temporal.workflow.Workflow;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Collectors;

public final class MultiVolumeSnapshotWorkflowImpl implements MultiVolumeSnapshotWorkflow {
  /** Each attempt delays the clients, so a network that is too slow must not be tried forever. */
  private static final int ATTEMPTS_MAX = 5;

  private static final Duration PAUSE = Duration.ofMillis(250);

  private final RunSteps steps = new RunSteps(OperationKind.SNAPSHOT);

  @Override
  public Result run(Input input) {
    steps.beginRun(input);
    MultiVolumeSnapshotPlan plan =
        steps.runPlanActivity(
            BackupPlanActivities.class, planner -> planner.planMultiVolumeSnapshot(input));
    Map<String, Cut> cuts = take(plan, input);
    List<SnapshotWorkflow.Result> snapshots = new ArrayList<>();
    for (SnapshotPlan part : plan.parts()) {
      Cut cut = cuts.get(part.volume());
      String archive =
          input.await() ? new AwaitPointSteps(steps).awaitRestorable(part.awaitedPoint(cut)) : null;
      snapshots.add(
          new SnapshotWorkflow.Result(
              part.volume(), cut.gid(), cut.time(), input.label(), archive != null, archive));
    }
    steps.progressLog().finish();
    return new Result(snapshots.getFirst().time(), input.label(), snapshots);
  }

  private Map<String, Cut> take(MultiVolumeSnapshotPlan plan, Input input) {
    var request =
        new MultiVolumeSnapshotActivities.SnapshotRequest(
            plan.parts().stream()
                .collect(Collectors.toMap(SnapshotPlan::volume, SnapshotPlan::storage)),
            Optional.ofNullable(input.label()));
    String description = "taking a multi-volume snapshot of " + input.volume();
    for (int number = 1; ; number++) {
      steps.progressLog().beginStep(description);
      MultiVolumeSnapshotActivities.AttemptResult attempt =
          steps.callWithHeartbeats(
              MultiVolumeSnapshotActivities.class,
              description,
              snapshots -> snapshots.takeMultiVolumeSnapshot(request));
      if (attempt.missed().isEmpty()) return attempt.cuts();
      steps
          .progressLog()
          .recordCompletedStep("attempt %d failed: %s".formatted(number, attempt.missed().get()));
      if (number == ATTEMPTS_MAX)
        throw ApplicationFailures.of(
            ErrorInfo.of(
                    ErrorCode.WRONG_STATE,
                    "no multi-volume snapshot was taken in %d attempts".formatted(number))
                .attempted("hold the writes of %s at the same time".formatted(input.volume()))
                .found(attempt.missed().get())
                .next(
                    "look for overloaded hosts and slow links with 'backstay doctor', then take the snapshot again"));
      Workflow.sleep(PAUSE);
    }
  }
}
