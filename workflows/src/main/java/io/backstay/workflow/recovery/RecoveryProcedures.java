package io.backstay.workflow.recovery;

import static io.backstay.workflow.recovery.RecoveryAction.ACCEPT_LOSS;
import static io.backstay.workflow.recovery.RecoveryAction.ADD_VOLUME;
import static io.backstay.workflow.recovery.RecoveryAction.AWAIT_CHANGES;
import static io.backstay.workflow.recovery.RecoveryAction.AWAIT_PROXY;
import static io.backstay.workflow.recovery.RecoveryAction.AWAIT_SERVER;
import static io.backstay.workflow.recovery.RecoveryAction.CHANGE_PRIMARY;
import static io.backstay.workflow.recovery.RecoveryAction.CHANGE_STANDBY;
import static io.backstay.workflow.recovery.RecoveryAction.FULL_BACKUP;
import static io.backstay.workflow.recovery.RecoveryAction.HASH_BACKUP;
import static io.backstay.workflow.recovery.RecoveryAction.HEAL;
import static io.backstay.workflow.recovery.RecoveryAction.REPLICATE;
import static io.backstay.workflow.recovery.RecoveryAction.RESEND;
import static io.backstay.workflow.recovery.RecoveryAction.RESIZE;
import static io.backstay.workflow.recovery.RecoveryAction.RESTORE_IN_PLACE;
import static io.backstay.workflow.recovery.RecoveryAction.RESTORE_TO_FILE;
import static io.backstay.workflow.recovery.RecoveryAction.STOP_SYNCHRONIZING;
import static io.backstay.workflow.recovery.RecoveryAction.SWITCH_TARGET;

import java.util.function.Consumer;

/**
 * The procedures that recover one volume. Section names refer to walb-tools' "Recover from errors
 * or failures".
 *
 * <p>The volume is diagnosed again after each step, and a step is skipped unless that diagnosis
 * calls for it. So an interrupted procedure resumes where it stopped, and a second failure cannot
 * lead to a wrong step.
 */
public final class RecoveryProcedures {
  private final Consumer<RecoveryAction> ifNeeded;

  /**
   * @param ifNeeded takes a step, if the current diagnosis calls for it
   */
  public RecoveryProcedures(Consumer<RecoveryAction> ifNeeded) {
    this.ifNeeded = ifNeeded;
  }

  public void run(ProcedureKind procedure) {
    switch (procedure) {
      case SERVER_DOWN -> serverDown();
      case LOG_OVERFLOW -> logOverflow();
      case STORAGE_DATA_LOST -> storageDataLost();
      case PROXY_DATA_LOST -> proxyDataLost();
      case REPLICA_DATA_LOST -> replicaDataLost();
      case PRIMARY_DATA_LOST -> primaryDataLost();
      case ALL_ARCHIVES_LOST -> allArchivesLost();
      case DAMAGED_DATA -> damagedData();
      case SOURCE_GROWN -> step(RESIZE);
      case NONE -> step(AWAIT_CHANGES);
      case FAILED_DISK -> throw new IllegalArgumentException("a disk belongs to no volume");
    }
  }

  /** "Storage server/host down", "Proxy server/host down" and "Archive server/host down". */
  private void serverDown() {
    step(AWAIT_SERVER);
    step(RESEND); // walb-tools calls this "kick"
  }

  /**
   * "Storage server/host down", second part: the log was discarded before it reached an archive.
   */
  private void logOverflow() {
    step(HASH_BACKUP);
  }

  /** "Data lost at storage server". An operator must approve each step that may lose writes. */
  private void storageDataLost() {
    // The data is lost: continue from the standby, or else from the newest restore point.
    step(SWITCH_TARGET);
    step(AWAIT_PROXY);
    step(RESTORE_IN_PLACE);
    step(RESTORE_TO_FILE); // if the server itself is gone
    // The data has survived, but its newest writes or its metadata have not.
    step(ACCEPT_LOSS);
    step(ADD_VOLUME);
    // Resume the backups, and restore the second copy.
    step(HASH_BACKUP);
    step(CHANGE_STANDBY);
  }

  /** "Data lost at proxy server": an archive lacks changes that the log no longer has. */
  private void proxyDataLost() {
    step(RESEND); // if another proxy has them
    step(REPLICATE); // if another archive has them
    step(HASH_BACKUP);
  }

  /** "Data lost at archive server", case 1: the archive is not the primary. */
  private void replicaDataLost() {
    step(STOP_SYNCHRONIZING); // if it stays down, so that the proxies do not fill up
    step(REPLICATE); // if it is back
  }

  /** "Data lost at archive server", case 2: it is the primary, and another archive has the data. */
  private void primaryDataLost() {
    step(CHANGE_PRIMARY); // if it stays down
    step(STOP_SYNCHRONIZING);
    step(REPLICATE); // if it is back
  }

  /** "Data lost at archive server", case 3: no other archive has the data. */
  private void allArchivesLost() {
    step(REPLICATE); // from a bucket, if the source is lost too
    step(ADD_VOLUME);
    step(HASH_BACKUP); // if older restore points have survived
    step(FULL_BACKUP);
  }

  /** "Data Corruption" in ObjectIO's "Failure Recovery": stored data is damaged or missing. */
  private void damagedData() {
    // Another archive can repair the existing restore points.
    step(HEAL);
    step(REPLICATE);
    // The source can only provide new ones.
    step(HASH_BACKUP);
    step(FULL_BACKUP);
  }

  private void step(RecoveryAction action) {
    ifNeeded.accept(action);
  }
}
