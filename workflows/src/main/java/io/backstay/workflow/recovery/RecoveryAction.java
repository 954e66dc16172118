package io.backstay.workflow.recovery;

import io.backstay.workflow.backup.FullBackupWorkflow;
import io.backstay.workflow.backup.HashBackupWorkflow;
import io.backstay.workflow.core.RunInput;
import io.backstay.workflow.placement.ChangePrimaryWorkflow;
import io.backstay.workflow.replication.ReplicateWorkflow;
import io.backstay.workflow.replication.SynchronizeWorkflow;
import io.backstay.workflow.restore.RestoreSourceWorkflow;
import io.backstay.workflow.restore.RestoreWorkflow;
import io.backstay.workflow.standby.ChangeStandbyWorkflow;
import io.backstay.workflow.standby.SwitchTargetWorkflow;
import io.backstay.workflow.volume.AddVolumeWorkflow;
import io.backstay.workflow.volume.ResizeWorkflow;

/** One step of a recovery procedure. Most actions start a child workflow. */
public enum RecoveryAction {
  /** The volume is healthy. */
  NONE,
  /**
   * Wait to see whether changes in transit reach the archive. If they existed only on a lost proxy,
   * they never will.
   */
  AWAIT_CHANGES,
  /** Wait for an unreachable server, because the best remedy needs it. */
  AWAIT_SERVER,
  /** Wait while a proxy sends the newest changes to an archive, because a restore needs them. */
  AWAIT_PROXY,
  /** Tell the storage server and the proxies to retry their failed transfers now. */
  RESEND,
  /** Serve the volume without its newest writes. */
  ACCEPT_LOSS,
  ADD_VOLUME,
  CHANGE_STANDBY,
  SWITCH_TARGET,
  RESTORE_IN_PLACE,
  RESTORE_TO_FILE,
  REPLICATE,
  CHANGE_PRIMARY,
  STOP_SYNCHRONIZING,
  HASH_BACKUP,
  FULL_BACKUP,
  HEAL,
  RESIZE,
  /** There is no copy from which the volume could be recovered. */
  FAIL;

  /** The action that starts this run. */
  public static RecoveryAction forRunInput(RunInput<?> run) {
    return switch (run) {
      case AddVolumeWorkflow.Input _ -> ADD_VOLUME;
      case ChangeStandbyWorkflow.Input _ -> CHANGE_STANDBY;
      case SwitchTargetWorkflow.Input _ -> SWITCH_TARGET;
      case RestoreSourceWorkflow.Input _ -> RESTORE_IN_PLACE;
      case RestoreWorkflow.Input _ -> RESTORE_TO_FILE;
      case ReplicateWorkflow.Input _ -> REPLICATE;
      case ChangePrimaryWorkflow.Input _ -> CHANGE_PRIMARY;
      case SynchronizeWorkflow.Input _ -> STOP_SYNCHRONIZING;
      case HashBackupWorkflow.Input _ -> HASH_BACKUP;
      case FullBackupWorkflow.Input _ -> FULL_BACKUP;
      case HealWorkflow.Input _ -> HEAL;
      case ResizeWorkflow.Input _ -> RESIZE;
      default ->
          throw new IllegalArgumentException(run.workflowType() + " is not part of a recovery");
    };
  }

  /**
   * How often a recovery runs this action for the same finding before it concludes that it does not
   * help. A busy volume may fall behind again during an incremental copy.
   */
  int attemptsMax() {
    return this == HASH_BACKUP || this == REPLICATE ? 3 : 1;
  }
}
