package io.backstay.workflow;

import io.backstay.policy.AddVolumePlan;
import io.backstay.policy.ArchivePlan;
import io.backstay.policy.ChangePrimaryPlan;
import io.backstay.policy.ClearVolumePlan;
import io.backstay.policy.CommonSnapshotPlan;
import io.backstay.policy.DrainPlan;
import io.backstay.policy.ForEachPlan;
import io.backstay.policy.FullBackupPlan;
import io.backstay.policy.HealPlan;
import io.backstay.policy.MachinePlan;
import io.backstay.policy.NewCopiesPlan;
import io.backstay.policy.NewCopyPlan;
import io.backstay.policy.PointPlan;
import io.backstay.policy.RaftPlan;
import io.backstay.policy.RecoveryPlan;
import io.backstay.policy.ReplicatePlan;
import io.backstay.policy.ResizePlan;
import io.backstay.policy.RestorePlan;
import io.backstay.policy.RestoreSourcePlan;
import io.backstay.policy.ScrubPlan;
import io.backstay.policy.SetVolumePlan;
import io.backstay.policy.SnapshotPlan;
import io.backstay.policy.StandbyPlan;
import io.backstay.policy.SwitchTargetPlan;
import io.backstay.policy.SynchronizePlan;
import io.backstay.policy.UndeletePlan;
import io.temporal.activity.ActivityInterface;
import io.temporal.activity.ActivityMethod;
import java.time.Duration;

/**
 * Reads the state of the group and decides what a run will do. The result is recorded in the
 * history (rule F1). The parameter {@code run} is the original run id, which is the prefix of the
 * operation ids.
 */
@ActivityInterface
public interface PlanActivities {
  /**
   * @param archive server name; null for the volume's primary archive
   */
  @ActivityMethod(name = "PlanArchive")
  ArchivePlan archive(String volume, String archive);

  /**
   * @param archive server name; null for the volume's primary archive
   */
  @ActivityMethod(name = "PlanPoint")
  PointPlan point(String volume, String archive, WhichPoint which);

  @ActivityMethod(name = "PlanForEachVolume")
  ForEachPlan forEachVolume(ForEachVolume.Input input);

  /**
   * @param volume the volume of a VM's definition
   * @param storage server name; null for the one that backs up the VM
   */
  @ActivityMethod(name = "PlanMachine")
  MachinePlan machine(String volume, String storage);

  @ActivityMethod(name = "PlanDrain")
  ForEachPlan drain(Drain.Input input);

  @ActivityMethod(name = "PlanDrainVolume")
  DrainPlan drainVolume(DrainVolume.Input input);

  @ActivityMethod(name = "PlanNewCopies")
  NewCopiesPlan newCopies(NewCopies.Input input);

  @ActivityMethod(name = "PlanNewCopy")
  NewCopyPlan newCopy(NewCopy.Input input);

  /**
   * @param hasWaited whether the run has waited long enough for unreachable servers (rule P7)
   */
  @ActivityMethod(name = "PlanRecover")
  RecoveryPlan recover(Recover.Input input, boolean hasWaited);

  /**
   * Replans every 20 s until the recovery's next step changes or the timeout expires. This is a
   * single step in the run's history, regardless of its duration.
   *
   * @return duration of the wait
   */
  @ActivityMethod(name = "AwaitRecovery")
  Duration awaitRecovery(Recover.Input input, RecoveryPlan plan, Duration atMost);

  @ActivityMethod(name = "PlanFullBackup")
  FullBackupPlan fullBackup(FullBackup.Input input);

  @ActivityMethod(name = "PlanHashBackup")
  FullBackupPlan hashBackup(HashBackup.Input input);

  @ActivityMethod(name = "PlanReplicate")
  ReplicatePlan replicate(Replicate.Input input);

  @ActivityMethod(name = "PlanSynchronize")
  SynchronizePlan synchronize(Synchronize.Input input);

  @ActivityMethod(name = "PlanChangePrimary")
  ChangePrimaryPlan changePrimary(ChangePrimary.Input input);

  @ActivityMethod(name = "PlanStandby")
  StandbyPlan standby(ChangeStandby.Input input);

  @ActivityMethod(name = "PlanSwitchTarget")
  SwitchTargetPlan switchTarget(SwitchTarget.Input input, SwitchTargetPlan.Step step);

  /** Plans a backup from the standby that will become the target. */
  @ActivityMethod(name = "PlanSuccessorBackup")
  FullBackupPlan successorBackup(SwitchTarget.Input input);

  @ActivityMethod(name = "PlanRestore")
  RestorePlan restore(Restore.Input input);

  @ActivityMethod(name = "PlanRestoreSource")
  RestoreSourcePlan restoreSource(RestoreSource.Input input);

  @ActivityMethod(name = "PlanHeal")
  HealPlan heal(Heal.Input input);

  @ActivityMethod(name = "PlanScrub")
  ScrubPlan scrub(VerifyAll.Input input);

  @ActivityMethod(name = "PlanAddVolume")
  AddVolumePlan addVolume(AddVolume.Input input, String run);

  @ActivityMethod(name = "PlanClearVolume")
  ClearVolumePlan clearVolume(ClearVolume.Input input);

  @ActivityMethod(name = "PlanUndelete")
  UndeletePlan undelete(Undelete.Input input);

  @ActivityMethod(name = "PlanResize")
  ResizePlan resize(Resize.Input input);

  @ActivityMethod(name = "PlanSetVolume")
  SetVolumePlan setVolume(SetVolume.Input input);

  @ActivityMethod(name = "PlanSnapshot")
  SnapshotPlan snapshot(Snapshot.Input input);

  @ActivityMethod(name = "PlanCommonSnapshot")
  CommonSnapshotPlan commonSnapshot(CommonSnapshot.Input input);

  @ActivityMethod(name = "PlanRecoverRaft")
  RaftPlan recoverRaft(RecoverRaft.Input input);
}
