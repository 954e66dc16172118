package io.backstay.model;

import com.fasterxml.jackson.annotation.JsonIgnore;
import java.time.Instant;
import java.util.Objects;

/**
 * Prevents a point from being deleted, merged or replaced while an operation needs it.
 *
 * @param operation id of the owning operation; also used as the id of the hold
 */
public record Hold(String operation, long gid, Instant expiry) {
  private static final String LOCK = "lock/";
  private static final String REPLICA = "replica/";

  /** Creates the hold for a retention lock. Such a hold cannot be released. */
  public static Hold forRetentionLock(long gid, Instant expiry) {
    return new Hold(LOCK + gid, gid, expiry);
  }

  @JsonIgnore
  public boolean isRetentionLock() {
    return operation.equals(LOCK + gid);
  }

  /** Whether the id has the form used for retention locks. */
  public static boolean isRetentionLockId(String id) {
    return id.startsWith(LOCK);
  }

  /** Id of the hold on the point from which the next replication to this archive starts. */
  public static String replicaHoldId(String archive) {
    return REPLICA + archive;
  }

  /** Id of the hold on an old point that was fetched from a bucket. */
  public static String holdIdForFetchedPoint(long gid) {
    return "fetch/" + gid;
  }

  @JsonIgnore
  public boolean isReplicaHoldId() {
    return isReplicaHoldId(operation);
  }

  /**
   * @param id as returned by {@link #replicaHoldId}
   */
  public static boolean isReplicaHoldId(String id) {
    return id.startsWith(REPLICA);
  }

  public Hold {
    Objects.requireNonNull(operation, "operation");
    Objects.requireNonNull(expiry, "expiry");
  }
}
