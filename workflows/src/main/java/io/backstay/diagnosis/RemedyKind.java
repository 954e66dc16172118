package io.backstay.diagnosis;

import java.util.Locale;

/** The possible remedies for a finding, in the order tried: lossless ones first. */
public enum RemedyKind {
  /** Restore the catalog's directory. */
  RECOVER_CATALOG,
  /** Restart a server. */
  RESTART,
  /** Resend the missing data, which the log or a proxy still has. */
  RESEND,
  /** Re-add the volume with its existing data and log. */
  ADOPT,
  /** Make the standby the target; clients have written the same data to it. */
  SWITCH_TARGET,
  /** Copy the points from another archive, or make that archive the primary. */
  REPLICATE,
  /** Repeat the interrupted operation. */
  FINISH,
  /** Start a server that may have the missing data. */
  WAIT,
  /** Compare an archive with the source and send the differences. */
  HASH_BACKUP,
  /** Make a full backup, because no archive has points to continue from. */
  FULL_BACKUP,
  /** Accept the loss of the newest writes, so that the volume can be served. */
  ACCEPT_LOSS,
  /** The source is lost: restore the newest point. */
  RESTORE,
  UNRECOVERABLE,

  // The following do not apply to a copy of a volume:
  /** Start a server without its previous files. */
  REPLACE,
  /** Rebuild the missing shards in a pool of disks. */
  REBUILD,
  /** An operator must do something that cannot be automated. */
  MANUAL;

  /** The name in output, such as "hash-backup". */
  public String externalName() {
    return name().toLowerCase(Locale.ROOT).replace('_', '-');
  }

  /** Whether this remedy may lose data permanently, and so needs an operator's approval. */
  public boolean needsApproval() {
    return switch (this) {
      case SWITCH_TARGET, ACCEPT_LOSS, RESTORE, UNRECOVERABLE, REPLACE -> true;
      case RECOVER_CATALOG,
          RESTART,
          RESEND,
          ADOPT,
          REPLICATE,
          FINISH,
          WAIT,
          HASH_BACKUP,
          FULL_BACKUP,
          REBUILD,
          MANUAL ->
          false;
    };
  }
}
