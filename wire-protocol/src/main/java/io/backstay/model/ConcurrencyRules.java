package io.backstay.model;

import static io.backstay.model.OperationKind.*;

import java.util.EnumMap;
import java.util.EnumSet;
import java.util.Map;
import java.util.Set;

/**
 * A symmetric table of the operations that may run concurrently on one volume. Operations that only
 * take a hold (restore, verify) do not reserve the volume, so they work without the catalog.
 * Instead, the archive checks its holds before it deletes anything.
 */
public final class ConcurrencyRules {
  private static final Set<OperationKind> WITHOUT_RESERVATION =
      EnumSet.of(
          RESTORE,
          VERIFY,
          SNAPSHOT,
          REPLICATE,
          SYNCHRONIZE,
          SET_RETENTION,
          RETAIN,
          HEAL,
          FOR_EACH_VOLUME,
          DRAIN,
          RECOVER,
          POOL,
          BUCKET);

  private static final Map<OperationKind, Set<OperationKind>> COMPATIBLE =
      new EnumMap<>(OperationKind.class);

  static {
    for (OperationKind kind : OperationKind.values())
      COMPATIBLE.put(kind, EnumSet.noneOf(OperationKind.class));
    allow(RESTORE, FULL_BACKUP, HASH_BACKUP, DELETE_POINT, RESIZE, SET_VOLUME, RESTORE, VERIFY);
    allow(VERIFY, FULL_BACKUP, HASH_BACKUP, DELETE_POINT, RESIZE, SET_VOLUME, VERIFY);
    // A restore or verification protects its points with a hold. New diffs may arrive during any of
    // these operations.
    allow(APPLY, RESTORE, VERIFY);
    allow(MERGE, RESTORE, VERIFY);
    // Retention combines diffs and removes the oldest ones, like merge and apply.
    allow(RETAIN, RESTORE, VERIFY, SET_VOLUME);
    // Healing replaces files with equivalent ones, so other operations must not change those files
    // meanwhile.
    allow(HEAL, RESTORE, VERIFY, FULL_BACKUP, HASH_BACKUP, RESIZE, SET_VOLUME);
    // Replication reads held points, like a restore. The other archive protects its own data.
    for (OperationKind kind : OperationKind.values())
      if (kind != DELETE_VOLUME && kind != ADD_VOLUME) {
        allow(REPLICATE, kind);
        allow(BUCKET, kind);
      }
    // These kinds of operation never change the same data as another operation.
    for (OperationKind kind : OperationKind.values()) {
      allow(SNAPSHOT, kind);
      allow(FOR_EACH_VOLUME, kind);
      allow(DRAIN, kind);
      allow(RECOVER, kind);
      allow(POOL, kind);
      allow(SYNCHRONIZE, kind);
      allow(SET_RETENTION, kind);
    }
  }

  private ConcurrencyRules() {}

  private static void allow(OperationKind kind, OperationKind... others) {
    for (OperationKind other : others) {
      COMPATIBLE.get(kind).add(other);
      COMPATIBLE.get(other).add(kind);
    }
  }

  public static boolean canRunConcurrently(OperationKind kind, OperationKind other) {
    return COMPATIBLE.get(kind).contains(other);
  }

  /**
   * Whether an operation of this kind reserves the volume at the catalog. Other kinds take only a
   * hold at the archive, or nothing at all.
   */
  public static boolean needsReservation(OperationKind kind) {
    return !WITHOUT_RESERVATION.contains(kind);
  }
}
