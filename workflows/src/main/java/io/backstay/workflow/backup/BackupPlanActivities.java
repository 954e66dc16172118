package io.backstay.workflow.backup;

import io.temporal.activity.ActivityInterface;

/**
 * Chooses the servers that take part in a backup or snapshot. The choice is recorded in the run's
 * history, so a replay does not repeat it.
 */
@ActivityInterface
public interface BackupPlanActivities {
  FullBackupPlan planFullBackup(FullBackupWorkflow.Input input);

  FullBackupPlan planHashBackup(HashBackupWorkflow.Input input);

  SnapshotPlan planSnapshot(SnapshotWorkflow.Input input);

  MultiVolumeSnapshotPlan planMultiVolumeSnapshot(MultiVolumeSnapshotWorkflow.Input input);

  CloseGapWorkflow.GapState checkGap(CloseGapWorkflow.Input input);
}
