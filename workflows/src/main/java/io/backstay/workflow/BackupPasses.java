package io.backstay.workflow;

import io.backstay.activity.OperationActivities.Order;
import io.backstay.activity.PointActivities.Awaited;
import io.backstay.activity.RefusalFailure;
import io.backstay.model.OperationKind;
import io.backstay.model.RefusalCode;
import io.backstay.model.VolumeKind;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.policy.FullBackupPlan;
import io.temporal.failure.ApplicationFailure;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;

/**
 * Reserves the volume, makes a plan, tells the storage server to send the data, then releases the
 * volume. The image of a logged volume becomes a point once the log written during the backup has
 * also arrived (rule X4). If that log was lost, the backup runs again (rule X5).
 *
 * @param kind kind of backup: full or hash
 */
record BackupPasses(RunSteps steps, OperationKind kind) {
  /** If log data is discarded repeatedly, an operator has to investigate. */
  private static final int PASSES_MAX = 3;

  record Sent(FullBackupPlan plan, WorkResult.BackedUp done) {}

  /**
   * @param planning makes a new plan for each pass
   */
  Sent run(Function<PlanActivities, FullBackupPlan> planning) {
    return run(planning, 1);
  }

  /**
   * @param first number of the first pass; each number is used once in a run
   */
  private Sent run(Function<PlanActivities, FullBackupPlan> planning, int first) {
    for (int pass = first; ; pass++) {
      int count = pass - first + 1;
      Optional<Sent> sent = attempt(planning, pass, count == PASSES_MAX);
      if (sent.isPresent()) return sent.get();
      steps.notes().did("pass %d of %d".formatted(count + 1, PASSES_MAX));
    }
  }

  /** Empty if this pass failed but another pass may succeed. */
  private Optional<Sent> attempt(
      Function<PlanActivities, FullBackupPlan> planning, int pass, boolean last) {
    try {
      Sent sent = pass(planning, pass);
      if (isRestorable(sent, last)) return Optional.of(sent);
      steps.notes().did("the volume's log was discarded during the backup");
    } catch (ApplicationFailure e) {
      if (last || !RefusalFailure.isOf(e, RefusalCode.SOURCE_GREW)) throw e;
      steps.notes().did("the volume's file grew during the backup");
    }
    return Optional.empty();
  }

  /** Runs the backup; empty if an earlier run already sent all the data (rule H3). */
  Optional<WorkResult.BackedUp> runIfNeeded(Function<PlanActivities, FullBackupPlan> planning) {
    return runIfNeeded(planning, 1);
  }

  /**
   * Called after a target switch. The previous target may have started a newer log before it became
   * the standby. In that case, the newest point comes from that log, so the new target must send
   * the differences (rule R8).
   */
  static void afterSwitch(RunSteps steps, Function<PlanActivities, FullBackupPlan> planning) {
    new BackupPasses(steps, OperationKind.HASH_BACKUP).runIfNeeded(planning, PASSES_MAX + 2);
  }

  private Optional<WorkResult.BackedUp> runIfNeeded(
      Function<PlanActivities, FullBackupPlan> planning, int first) {
    try {
      return Optional.of(run(planning, first).done());
    } catch (ApplicationFailure e) {
      if (!RefusalFailure.isOf(e, RefusalCode.LOG_UNBROKEN)) throw e;
      return Optional.empty();
    }
  }

  private Sent pass(Function<PlanActivities, FullBackupPlan> planning, int pass) {
    String step = pass == 1 ? kind.word() : kind.word() + "-" + pass;
    return steps.reserved(
        kind,
        epoch -> {
          FullBackupPlan plan = steps.plan(planning);
          plan.growth()
              .ifPresent(growth -> new ResizeSteps(steps).run(growth, "resize-" + pass, epoch));
          Order order = steps.order(plan.storage(), step, epoch, work(plan));
          String doing =
              "sending %s from %s to %s".formatted(plan.volume(), plan.storage(), plan.archive());
          return new Sent(plan, steps.carryOut(order, doing, WorkResult.BackedUp.class));
        });
  }

  private Work work(FullBackupPlan plan) {
    return kind == OperationKind.HASH_BACKUP
        ? new Work.HashBackup(plan.archive(), plan.archiveAddress(), plan.bytesPerSecondMax())
        : new Work.FullBackup(plan.archive(), plan.archiveAddress(), plan.bytesPerSecondMax());
  }

  /** Returns false if the point will never be restorable but another pass may succeed. */
  private boolean isRestorable(Sent sent, boolean last) {
    FullBackupPlan plan = sent.plan();
    if (plan.kind() == VolumeKind.PLAIN) return true;
    long gid = sent.done().gid();
    try {
      steps.untilRestorable(
          new Awaited(plan.volume(), gid, List.of(plan.archive()), Optional.of(plan.storage())));
      return true;
    } catch (ApplicationFailure e) {
      if (last || !RefusalFailure.isOf(e, RefusalCode.NEVER_RESTORABLE)) throw e;
      return false;
    }
  }
}
