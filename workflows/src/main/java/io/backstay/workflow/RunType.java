package io.backstay.workflow;

import io.backstay.workflow.backup.CloseGapWorkflow;
import io.backstay.workflow.backup.CloseGapWorkflowImpl;
import io.backstay.workflow.backup.FullBackupWorkflow;
import io.backstay.workflow.backup.FullBackupWorkflowImpl;
import io.backstay.workflow.backup.HashBackupWorkflow;
import io.backstay.workflow.backup.HashBackupWorkflowImpl;
import io.backstay.workflow.backup.MultiVolumeSnapshotWorkflow;
import io.backstay.workflow.backup.MultiVolumeSnapshotWorkflowImpl;
import io.backstay.workflow.backup.SnapshotWorkflow;
import io.backstay.workflow.backup.SnapshotWorkflowImpl;
import io.backstay.workflow.batch.ForEachVolumeWorkflow;
import io.backstay.workflow.batch.ForEachVolumeWorkflowImpl;
import io.backstay.workflow.core.RunInput;
import io.backstay.workflow.dqlite.RecoverDqliteWorkflow;
import io.backstay.workflow.dqlite.RecoverDqliteWorkflowImpl;
import io.backstay.workflow.placement.ChangePrimaryWorkflow;
import io.backstay.workflow.placement.ChangePrimaryWorkflowImpl;
import io.backstay.workflow.placement.DrainVolumeWorkflow;
import io.backstay.workflow.placement.DrainVolumeWorkflowImpl;
import io.backstay.workflow.placement.DrainWorkflow;
import io.backstay.workflow.placement.DrainWorkflowImpl;
import io.backstay.workflow.placement.NewCopiesWorkflow;
import io.backstay.workflow.placement.NewCopiesWorkflowImpl;
import io.backstay.workflow.placement.NewCopyWorkflow;
import io.backstay.workflow.placement.NewCopyWorkflowImpl;
import io.backstay.workflow.pool.ChangeDiskWorkflow;
import io.backstay.workflow.pool.ChangeDiskWorkflowImpl;
import io.backstay.workflow.pool.CheckObjectsWorkflow;
import io.backstay.workflow.pool.CheckObjectsWorkflowImpl;
import io.backstay.workflow.recovery.HealWorkflow;
import io.backstay.workflow.recovery.HealWorkflowImpl;
import io.backstay.workflow.recovery.RecoverGroupWorkflow;
import io.backstay.workflow.recovery.RecoverGroupWorkflowImpl;
import io.backstay.workflow.recovery.RecoverWorkflow;
import io.backstay.workflow.recovery.RecoverWorkflowImpl;
import io.backstay.workflow.recovery.RepairDamageWorkflow;
import io.backstay.workflow.recovery.RepairDamageWorkflowImpl;
import io.backstay.workflow.replication.ReplicateWorkflow;
import io.backstay.workflow.replication.ReplicateWorkflowImpl;
import io.backstay.workflow.replication.SynchronizeWorkflow;
import io.backstay.workflow.replication.SynchronizeWorkflowImpl;
import io.backstay.workflow.restore.RestoreDrillWorkflow;
import io.backstay.workflow.restore.RestoreDrillWorkflowImpl;
import io.backstay.workflow.restore.RestoreSourceWorkflow;
import io.backstay.workflow.restore.RestoreSourceWorkflowImpl;
import io.backstay.workflow.restore.RestoreWorkflow;
import io.backstay.workflow.restore.RestoreWorkflowImpl;
import io.backstay.workflow.retention.ApplyWorkflow;
import io.backstay.workflow.retention.ApplyWorkflowImpl;
import io.backstay.workflow.retention.DeletePointWorkflow;
import io.backstay.workflow.retention.DeletePointWorkflowImpl;
import io.backstay.workflow.retention.MergeWorkflow;
import io.backstay.workflow.retention.MergeWorkflowImpl;
import io.backstay.workflow.retention.RetainWorkflow;
import io.backstay.workflow.retention.RetainWorkflowImpl;
import io.backstay.workflow.retention.SetRetentionWorkflow;
import io.backstay.workflow.retention.SetRetentionWorkflowImpl;
import io.backstay.workflow.standby.ChangeStandbyWorkflow;
import io.backstay.workflow.standby.ChangeStandbyWorkflowImpl;
import io.backstay.workflow.standby.SwitchTargetWorkflow;
import io.backstay.workflow.standby.SwitchTargetWorkflowImpl;
import io.backstay.workflow.verification.VerifyAllWorkflow;
import io.backstay.workflow.verification.VerifyAllWorkflowImpl;
import io.backstay.workflow.verification.VerifyRestoreWorkflow;
import io.backstay.workflow.verification.VerifyRestoreWorkflowImpl;
import io.backstay.workflow.verification.VerifySourceWorkflow;
import io.backstay.workflow.verification.VerifySourceWorkflowImpl;
import io.backstay.workflow.vm.RestoreVmWorkflow;
import io.backstay.workflow.vm.RestoreVmWorkflowImpl;
import io.backstay.workflow.vm.VmDrillWorkflow;
import io.backstay.workflow.vm.VmDrillWorkflowImpl;
import io.backstay.workflow.volume.AddVolumeWorkflow;
import io.backstay.workflow.volume.AddVolumeWorkflowImpl;
import io.backstay.workflow.volume.DeleteVolumeWorkflow;
import io.backstay.workflow.volume.DeleteVolumeWorkflowImpl;
import io.backstay.workflow.volume.ResizeWorkflow;
import io.backstay.workflow.volume.ResizeWorkflowImpl;
import io.backstay.workflow.volume.SetVolumeWorkflow;
import io.backstay.workflow.volume.SetVolumeWorkflowImpl;
import io.backstay.workflow.volume.UndeleteWorkflow;
import io.backstay.workflow.volume.UndeleteWorkflowImpl;
import java.util.List;
import java.util.Optional;

/**
 * A workflow type that users and schedules can start.
 *
 * @param input type of its input
 * @param workflow class that a worker runs
 */
public record RunType(Class<? extends RunInput<?>> input, Class<?> workflow) {
  /** The single, authoritative list of run types. */
  public static final List<RunType> ALL =
      List.of(
          new RunType(AddVolumeWorkflow.Input.class, AddVolumeWorkflowImpl.class),
          new RunType(ApplyWorkflow.Input.class, ApplyWorkflowImpl.class),
          new RunType(ChangeDiskWorkflow.Input.class, ChangeDiskWorkflowImpl.class),
          new RunType(ChangePrimaryWorkflow.Input.class, ChangePrimaryWorkflowImpl.class),
          new RunType(ChangeStandbyWorkflow.Input.class, ChangeStandbyWorkflowImpl.class),
          new RunType(CheckObjectsWorkflow.Input.class, CheckObjectsWorkflowImpl.class),
          new RunType(DeleteVolumeWorkflow.Input.class, DeleteVolumeWorkflowImpl.class),
          new RunType(CloseGapWorkflow.Input.class, CloseGapWorkflowImpl.class),
          new RunType(
              MultiVolumeSnapshotWorkflow.Input.class, MultiVolumeSnapshotWorkflowImpl.class),
          new RunType(DeletePointWorkflow.Input.class, DeletePointWorkflowImpl.class),
          new RunType(DrainWorkflow.Input.class, DrainWorkflowImpl.class),
          new RunType(DrainVolumeWorkflow.Input.class, DrainVolumeWorkflowImpl.class),
          new RunType(ForEachVolumeWorkflow.Input.class, ForEachVolumeWorkflowImpl.class),
          new RunType(FullBackupWorkflow.Input.class, FullBackupWorkflowImpl.class),
          new RunType(HashBackupWorkflow.Input.class, HashBackupWorkflowImpl.class),
          new RunType(HealWorkflow.Input.class, HealWorkflowImpl.class),
          new RunType(VmDrillWorkflow.Input.class, VmDrillWorkflowImpl.class),
          new RunType(MergeWorkflow.Input.class, MergeWorkflowImpl.class),
          new RunType(NewCopiesWorkflow.Input.class, NewCopiesWorkflowImpl.class),
          new RunType(NewCopyWorkflow.Input.class, NewCopyWorkflowImpl.class),
          new RunType(RecoverGroupWorkflow.Input.class, RecoverGroupWorkflowImpl.class),
          new RunType(RecoverWorkflow.Input.class, RecoverWorkflowImpl.class),
          new RunType(RecoverDqliteWorkflow.Input.class, RecoverDqliteWorkflowImpl.class),
          new RunType(RepairDamageWorkflow.Input.class, RepairDamageWorkflowImpl.class),
          new RunType(ReplicateWorkflow.Input.class, ReplicateWorkflowImpl.class),
          new RunType(ResizeWorkflow.Input.class, ResizeWorkflowImpl.class),
          new RunType(RestoreWorkflow.Input.class, RestoreWorkflowImpl.class),
          new RunType(RestoreDrillWorkflow.Input.class, RestoreDrillWorkflowImpl.class),
          new RunType(RestoreVmWorkflow.Input.class, RestoreVmWorkflowImpl.class),
          new RunType(RestoreSourceWorkflow.Input.class, RestoreSourceWorkflowImpl.class),
          new RunType(RetainWorkflow.Input.class, RetainWorkflowImpl.class),
          new RunType(SetRetentionWorkflow.Input.class, SetRetentionWorkflowImpl.class),
          new RunType(SetVolumeWorkflow.Input.class, SetVolumeWorkflowImpl.class),
          new RunType(SnapshotWorkflow.Input.class, SnapshotWorkflowImpl.class),
          new RunType(SwitchTargetWorkflow.Input.class, SwitchTargetWorkflowImpl.class),
          new RunType(SynchronizeWorkflow.Input.class, SynchronizeWorkflowImpl.class),
          new RunType(UndeleteWorkflow.Input.class, UndeleteWorkflowImpl.class),
          new RunType(VerifyAllWorkflow.Input.class, VerifyAllWorkflowImpl.class),
          new RunType(VerifyRestoreWorkflow.Input.class, VerifyRestoreWorkflowImpl.class),
          new RunType(VerifySourceWorkflow.Input.class, VerifySourceWorkflowImpl.class));

  /** The same as {@link RunInput#workflowType}. */
  public String name() {
    return RunInput.workflowType(input);
  }

  public static Optional<RunType> byName(String workflowType) {
    return ALL.stream().filter(type -> type.name().equals(workflowType)).findFirst();
  }

  /** The names of all types, sorted. */
  public static List<String> names() {
    return ALL.stream().map(RunType::name).sorted().toList();
  }

  /** The record that a completed run returns. */
  public Class<?> resultType() {
    return RunInput.resultType(input);
  }
}
