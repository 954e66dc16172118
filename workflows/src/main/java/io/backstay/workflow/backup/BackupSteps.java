package io.backstay.workflow.backup;

import io.backstay.activity.ApplicationFailures;
import io.backstay.activity.OperationActivities.OperationRequest;
import io.backstay.activity.PointActivities.AwaitedPoint;
import io.backstay.model.ErrorCode;
import io.backstay.model.OperationKind;
import io.backstay.model.VolumeKind;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.workflow.core.AwaitPointSteps;
import io.backstay.workflow.core.DetachedRunStarter;
import io.backstay.workflow.core.RunSteps;
import io.backstay.workflow.replication.ReplicateWorkflow;
import io.backstay.workflow.volume.ResizeSteps;
import io.temporal.failure.ApplicationFailure;
import java.util.List;
import java.util.Optional;
import java.util.function.Supplier;

/** The steps that full and hash backups share. For workflow code only. */
public final class BackupSteps {
  /** If the log is discarded again and again, an operator has to investigate. */
  private static final int ATTEMPTS_MAX = 3;

  private final RunSteps steps;
  private final OperationKind kind;

  /** Numbers the attempts of the whole run, because each needs its own operation id. */
  private int attempt;

  /** The data that an attempt has sent. */
  public record TransferResult(FullBackupPlan plan, WorkResult.BackedUp result) {}

  /**
   * @param kind a full or a hash backup
   */
  public BackupSteps(RunSteps steps, OperationKind kind) {
    this(steps, kind, 0);
  }

  private BackupSteps(RunSteps steps, OperationKind kind, int attempt) {
    this.steps = steps;
    this.kind = kind;
    this.attempt = attempt;
  }

  /** The steps of another hash backup in the same run. */
  public BackupSteps forNextHashBackup() {
    return new BackupSteps(steps, OperationKind.HASH_BACKUP, ATTEMPTS_MAX + 1);
  }

  /** Starts the backup over if the source grew, or if the log written meanwhile was discarded. */
  public TransferResult runWithRestarts(Supplier<TransferResult> backup) {
    for (int count = 1; ; count++) {
      attempt++;
      try {
        return backup.get();
      } catch (ApplicationFailure e) {
        boolean hasGrown = ApplicationFailures.hasCode(e, ErrorCode.SOURCE_GREW);
        if (count == ATTEMPTS_MAX
            || !hasGrown && !ApplicationFailures.hasCode(e, ErrorCode.NEVER_RESTORABLE)) throw e;
        steps
            .progressLog()
            .recordCompletedStep(
                hasGrown
                    ? "the volume's file grew during the backup"
                    : "the volume's log was discarded during the backup");
        steps.progressLog().recordCompletedStep("pass %d of %d".formatted(count + 1, ATTEMPTS_MAX));
      }
    }
  }

  /** Enlarges the volume if its source has grown. */
  public void growToSourceSize(FullBackupPlan plan, long epoch) {
    plan.growth()
        .ifPresent(growth -> new ResizeSteps(steps).run(growth, "resize-" + attempt, epoch));
  }

  /** Tells the storage server to send the data to the archive, and waits until it has. */
  public TransferResult transfer(FullBackupPlan plan, long epoch) {
    Work work =
        kind == OperationKind.HASH_BACKUP
            ? new Work.HashBackup(plan.archive(), plan.archiveAddress(), plan.bytesPerSecondMax())
            : new Work.FullBackup(plan.archive(), plan.archiveAddress(), plan.bytesPerSecondMax());
    OperationRequest request =
        steps.newOperationRequest(
            plan.storage(),
            attempt == 1 ? kind.externalName() : kind.externalName() + "-" + attempt,
            epoch,
            work);
    String description =
        "sending %s from %s to %s".formatted(plan.volume(), plan.storage(), plan.archive());
    return new TransferResult(
        plan, steps.executeOperation(request, description, WorkResult.BackedUp.class));
  }

  /**
   * The image of a logged volume is restorable only once the log written during the transfer has
   * arrived too.
   */
  public TransferResult awaitRestorable(TransferResult transfer) {
    FullBackupPlan plan = transfer.plan();
    if (plan.kind() == VolumeKind.LOGGED)
      new AwaitPointSteps(steps)
          .awaitRestorable(
              new AwaitedPoint(
                  plan.volume(),
                  transfer.result().gid(),
                  List.of(plan.archive()),
                  Optional.of(plan.storage())));
    return transfer;
  }

  /**
   * Starts a replication to each replica, without waiting for it. One that is already running
   * continues until it has copied the newest point.
   *
   * @param archive the archive with the new point
   */
  public void startReplications(String volume, String archive, List<String> replicas) {
    for (String replica : replicas) {
      boolean isStarted =
          DetachedRunStarter.start(
              new ReplicateWorkflow.Input(volume, replica, archive, null, null));
      steps
          .progressLog()
          .recordCompletedStep(
              (isStarted
                      ? "started replicating the volume to "
                      : "the volume is already being replicated to ")
                  + replica);
    }
  }
}
