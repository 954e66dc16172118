package io.backstay.model;

import com.fasterxml.jackson.annotation.JsonValue;
import java.util.Locale;

/**
 * Kinds of volume operations, such as a full backup: the rows and columns of {@link
 * ConcurrencyRules}.
 */
public enum OperationKind {
  ADD_VOLUME,
  DELETE_VOLUME,
  FULL_BACKUP,
  HASH_BACKUP,
  DELETE_POINT,
  RESIZE,
  SET_VOLUME,
  RESTORE,
  /** Restore a volume in place. */
  RESTORE_SOURCE,
  VERIFY,
  STOP_VOLUME,
  START_VOLUME,
  RESET_VOLUME,
  ACCEPT_LOSS,
  SNAPSHOT,
  APPLY,
  MERGE,
  REPLICATE,
  /** Reserves the volume only while changing its record, like {@link #SET_VOLUME}. */
  SYNCHRONIZE,
  SET_RETENTION,
  RETAIN,
  HEAL,
  /** Starts the same run for many volumes. The exclusion table applies to each of those runs. */
  FOR_EACH_VOLUME,
  /** Each step reserves the volume, like {@link #SET_VOLUME}. */
  DRAIN,
  /** Starts ordinary runs, which reserve the volume themselves. */
  RECOVER,
  /** Work on an archive's pool of disks, which belongs to no volume. */
  POOL,
  /** Work with a volume's copy in a bucket. The run's own kind says what the user asked for. */
  BUCKET;

  /**
   * Whether the operation always destroys data, and therefore needs a grant and a check with the
   * catalog.
   */
  public boolean isDestructive() {
    return switch (this) {
      case DELETE_VOLUME, RESTORE_SOURCE, DELETE_POINT, APPLY, MERGE -> true;
      default -> false;
    };
  }

  /** Whether repeating the operation is harmless: at worst, it creates an extra point. */
  public boolean isSafeToRepeat() {
    return this == SNAPSHOT
        || this == VERIFY
        || this == REPLICATE
        || this == RETAIN
        || this == BUCKET;
  }

  /**
   * Whether the operation is refused for a volume without a record. Deleting is exempt, because a
   * server that was unreachable must finish the deletion after the record is gone.
   */
  public boolean needsVolumeRecord() {
    return this != ADD_VOLUME && this != DELETE_VOLUME;
  }

  @JsonValue
  public String externalName() {
    return name().toLowerCase(Locale.ROOT).replace('_', '-');
  }
}
