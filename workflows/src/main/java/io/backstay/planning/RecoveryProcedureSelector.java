package io.backstay.planning;

import io.backstay.diagnosis.CopyCondition;
import io.backstay.diagnosis.RemedyKind;
import io.backstay.diagnosis.VolumeCopy;
import io.backstay.workflow.recovery.ProcedureKind;
import io.backstay.workflow.recovery.RecoveryAction;

/**
 * Chooses the procedure for an unhealthy copy of a volume, once the remedy is known.
 *
 * @param isPrimary whether the copy is on the volume's primary archive
 * @param hasLostDiffs whether the archive itself has lost diffs that it had stored
 */
record RecoveryProcedureSelector(
    VolumeCopy.Kind copy,
    CopyCondition condition,
    RemedyKind remedyKind,
    boolean isPrimary,
    boolean hasLostDiffs) {
  ProcedureKind forAction(RecoveryAction action) {
    boolean isGap = copy == VolumeCopy.Kind.ARCHIVE && condition == CopyCondition.DAMAGED;
    ProcedureKind forGap =
        hasLostDiffs ? ProcedureKind.DAMAGED_DATA : ProcedureKind.PROXY_DATA_LOST;
    return switch (action) {
      case NONE, AWAIT_CHANGES, FAIL -> ProcedureKind.NONE;
      case AWAIT_SERVER -> ProcedureKind.SERVER_DOWN;
      case RESEND ->
          isGap || copy == VolumeCopy.Kind.SPOOL
              ? ProcedureKind.PROXY_DATA_LOST
              : ProcedureKind.SERVER_DOWN;
      case SWITCH_TARGET,
          AWAIT_PROXY,
          RESTORE_IN_PLACE,
          RESTORE_TO_FILE,
          ACCEPT_LOSS,
          CHANGE_STANDBY ->
          ProcedureKind.STORAGE_DATA_LOST;
      case ADD_VOLUME ->
          remedyKind == RemedyKind.ADOPT
              ? ProcedureKind.STORAGE_DATA_LOST
              : ProcedureKind.ALL_ARCHIVES_LOST;
      case HASH_BACKUP -> {
        if (copy == VolumeCopy.Kind.LOG) yield ProcedureKind.LOG_OVERFLOW;
        yield isGap ? forGap : ProcedureKind.ALL_ARCHIVES_LOST;
      }
      case REPLICATE -> {
        if (remedyKind == RemedyKind.UNRECOVERABLE) yield ProcedureKind.ALL_ARCHIVES_LOST;
        if (isGap) yield forGap;
        yield isPrimary ? ProcedureKind.PRIMARY_DATA_LOST : ProcedureKind.REPLICA_DATA_LOST;
      }
      case FULL_BACKUP ->
          remedyKind == RemedyKind.REPLICATE
              ? ProcedureKind.DAMAGED_DATA
              : ProcedureKind.ALL_ARCHIVES_LOST;
      case CHANGE_PRIMARY -> ProcedureKind.PRIMARY_DATA_LOST;
      case STOP_SYNCHRONIZING -> ProcedureKind.REPLICA_DATA_LOST;
      case HEAL -> ProcedureKind.DAMAGED_DATA;
      case RESIZE -> ProcedureKind.SOURCE_GROWN;
    };
  }
}
