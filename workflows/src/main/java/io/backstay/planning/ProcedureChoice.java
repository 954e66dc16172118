package io.backstay.planning;

import io.backstay.diagnosis.Condition;
import io.backstay.diagnosis.Copy;
import io.backstay.diagnosis.Way;
import io.backstay.workflow.recovery.Procedure;
import io.backstay.workflow.recovery.RecoveryAction;

/**
 * Chooses the procedure for an unhealthy copy of a volume, once the remedy is known.
 *
 * @param isPrimary whether the copy is on the volume's primary archive
 * @param hasLostDiffs whether the archive itself has lost diffs that it had stored
 */
record ProcedureChoice(
    Copy.Kind copy, Condition condition, Way way, boolean isPrimary, boolean hasLostDiffs) {
  Procedure forAction(RecoveryAction action) {
    boolean isGap = copy == Copy.Kind.ARCHIVE && condition == Condition.DAMAGED;
    Procedure forGap = hasLostDiffs ? Procedure.DAMAGED_DATA : Procedure.PROXY_DATA_LOST;
    return switch (action) {
      case NONE, AWAIT_CHANGES, FAIL -> Procedure.NONE;
      case AWAIT_SERVER -> Procedure.SERVER_DOWN;
      case RESEND ->
          isGap || copy == Copy.Kind.SPOOL ? Procedure.PROXY_DATA_LOST : Procedure.SERVER_DOWN;
      case SWITCH_TARGET,
          AWAIT_PROXY,
          RESTORE_IN_PLACE,
          RESTORE_TO_FILE,
          ACCEPT_LOSS,
          CHANGE_STANDBY ->
          Procedure.STORAGE_DATA_LOST;
      case ADD_VOLUME ->
          way == Way.ADOPT ? Procedure.STORAGE_DATA_LOST : Procedure.ALL_ARCHIVES_LOST;
      case HASH_BACKUP -> {
        if (copy == Copy.Kind.LOG) yield Procedure.LOG_OVERFLOW;
        yield isGap ? forGap : Procedure.ALL_ARCHIVES_LOST;
      }
      case REPLICATE -> {
        if (way == Way.UNRECOVERABLE) yield Procedure.ALL_ARCHIVES_LOST;
        if (isGap) yield forGap;
        yield isPrimary ? Procedure.PRIMARY_DATA_LOST : Procedure.REPLICA_DATA_LOST;
      }
      case FULL_BACKUP ->
          way == Way.REPLICATE ? Procedure.DAMAGED_DATA : Procedure.ALL_ARCHIVES_LOST;
      case CHANGE_PRIMARY -> Procedure.PRIMARY_DATA_LOST;
      case STOP_SYNCHRONIZING -> Procedure.REPLICA_DATA_LOST;
      case HEAL -> Procedure.DAMAGED_DATA;
      case RESIZE -> Procedure.SOURCE_GROWN;
    };
  }
}
