package io.backstay.workflow;

import io.backstay.model.OperationKind;
import io.backstay.policy.FullBackupPlan;
import java.util.function.Function;

/** Makes a backup, then copies the new point to the replicas (rule H7). */
abstract class BackupRun extends StepwiseRun {
  private final OperationKind kind;

  BackupRun(OperationKind kind) {
    super(kind);
    this.kind = kind;
  }

  final BackupPasses.Sent backUp(
      RunInput<?> input, Function<PlanActivities, FullBackupPlan> planning) {
    steps.begin(input);
    BackupPasses.Sent sent = new BackupPasses(steps, kind).run(planning);
    FullBackupPlan plan = sent.plan();
    ReplicaRuns.renew(plan.volume(), plan.archive(), plan.replicas(), steps.notes());
    steps.notes().over();
    return sent;
  }
}
