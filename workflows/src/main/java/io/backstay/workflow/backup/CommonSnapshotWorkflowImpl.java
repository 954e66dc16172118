package io.backstay.workflow.backup;

import io.backstay.activity.CommonSnapshotActivities;
import io.backstay.activity.RefusalFailure;
import io.backstay.model.Cut;
import io.backstay.model.OperationKind;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.workflow.core.PointSteps;
import io.backstay.workflow.core.RunSteps;
import io.temporal.workflow.Workflow;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Collectors;

public final class CommonSnapshotWorkflowImpl implements CommonSnapshotWorkflow {
  /** Each attempt delays the clients, so a network that is too slow must not be tried forever. */
  private static final int ATTEMPTS_MAX = 5;

  private static final Duration PAUSE = Duration.ofMillis(250);

  private final RunSteps steps = new RunSteps(OperationKind.SNAPSHOT);

  @Override
  public Result run(Input input) {
    steps.begin(input);
    CommonSnapshotPlan plan =
        steps.plan(BackupPlanActivities.class, planner -> planner.planCommonSnapshot(input));
    Map<String, Cut> cuts = take(plan, input);
    List<SnapshotWorkflow.Result> snapshots = new ArrayList<>();
    for (SnapshotPlan part : plan.parts()) {
      Cut cut = cuts.get(part.volume());
      String archive =
          input.await() ? new PointSteps(steps).awaitRestorable(part.awaited(cut)) : null;
      snapshots.add(
          new SnapshotWorkflow.Result(
              part.volume(), cut.gid(), cut.time(), input.label(), archive != null, archive));
    }
    steps.notes().over();
    return new Result(snapshots.getFirst().time(), input.label(), snapshots);
  }

  private Map<String, Cut> take(CommonSnapshotPlan plan, Input input) {
    var together =
        new CommonSnapshotActivities.Together(
            plan.parts().stream()
                .collect(Collectors.toMap(SnapshotPlan::volume, SnapshotPlan::storage)),
            Optional.ofNullable(input.label()));
    String doing = "taking a common snapshot of " + input.volume();
    for (int number = 1; ; number++) {
      steps.notes().at(doing);
      CommonSnapshotActivities.Attempt attempt =
          steps.await(
              CommonSnapshotActivities.class,
              doing,
              snapshots -> snapshots.takeCommonSnapshot(together));
      if (attempt.missed().isEmpty()) return attempt.cuts();
      steps.notes().did("attempt %d failed: %s".formatted(number, attempt.missed().get()));
      if (number == ATTEMPTS_MAX)
        throw RefusalFailure.of(
            Refusal.of(
                    RefusalCode.WRONG_STATE,
                    "no common snapshot was taken in %d attempts".formatted(number))
                .attempted("hold the writes of %s at the same time".formatted(input.volume()))
                .found(attempt.missed().get())
                .next(
                    "look for overloaded hosts and slow links with 'backstay doctor', then take the snapshot again"));
      Workflow.sleep(PAUSE);
    }
  }
}
