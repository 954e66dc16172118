package io.backstay.operation;

import io.backstay.model.BucketWork;
import io.backstay.model.OperationKind;
import io.backstay.model.OperationReport.State;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * A server's operations on one volume, newest first.
 *
 * @param epoch the highest epoch so far; commands with a lower epoch are fenced
 * @param nonces nonces of used grants, each with the time after which it may be forgotten
 * @param neverStarted operations that were cancelled before their start command arrived, newest
 *     first
 */
public record OperationLedger(
    long epoch,
    List<LedgerEntry> entries,
    List<UsedGrant> nonces,
    List<EarlyCancellation> neverStarted) {
  /** How long results are kept, so that a repeated start command can return them. */
  static final Duration RETENTION = Duration.ofDays(30);

  /**
   * Maximum number of entries for operations that are safe to repeat. Each change rewrites the
   * whole ledger, which would be slow with 30 days of once-a-minute snapshots.
   */
  static final int REPEATABLE_MAX = 100;

  /**
   * Maximum number of entries for full and hash backups; 30 days of hourly backups would need 720.
   * If a dropped backup's start command is repeated, it is fenced by its old epoch.
   */
  static final int BACKUPS_MAX = 50;

  /**
   * How many backup entries and how many repeatable entries survive a deletion, because their runs
   * may still request the result. A deleted volume's ledger is kept forever.
   */
  static final int DELETED_MAX = 5;

  /** Minimum number of entries to keep regardless of age, in case the clock was changed. */
  static final int RETAINED_MIN = 50;

  /** Number of restore drills kept regardless of age: over a year of weekly drills. */
  static final int DRILLS_MAX = 60;

  /** More cancellations of unknown operations than this within 30 days indicates a bug. */
  static final int TOMBSTONES_MAX = 256;

  public static final OperationLedger EMPTY =
      new OperationLedger(0, List.of(), List.of(), List.of());

  /** A used grant. */
  public record UsedGrant(String nonce, Instant expiry) {}

  /** An operation cancelled before its start command arrived. A late command must not start it. */
  public record EarlyCancellation(String operation, Instant cancelled) {}

  public OperationLedger {
    entries = List.copyOf(entries);
    nonces = List.copyOf(nonces);
    neverStarted = List.copyOf(neverStarted);
  }

  Optional<LedgerEntry> find(String operation) {
    return entries.stream().filter(entry -> entry.operation().equals(operation)).findFirst();
  }

  /**
   * Replaces the entry, or adds it as the newest one. Removes entries that ended more than 30 days
   * ago, as well as excess backups and repeatable operations. The last successful verification is
   * always kept, because it shows whether a schedule is late.
   */
  OperationLedger withEntry(LedgerEntry entry, Instant now) {
    List<LedgerEntry> next = new ArrayList<>();
    boolean known = find(entry.operation()).isPresent();
    if (!known) next.add(entry);
    boolean isDeleted = entry.work() instanceof Work.DeleteVolume && entry.state() == State.DONE;
    int repeatable = 0;
    int backups = 0;
    int drills = 0;
    int others = 0;
    int verifications = 0;
    for (LedgerEntry old : entries) {
      if (old.operation().equals(entry.operation())) next.add(entry);
      else if (isLive(old)) next.add(old);
      else if (isDrill(old) && ++drills > DRILLS_MAX) continue;
      else if (isDrill(old)) next.add(old);
      else if (isVerification(old) && ++verifications == 1) next.add(old);
      else if (old.work().kind().isSafeToRepeat()
          && ++repeatable > (isDeleted ? DELETED_MAX : REPEATABLE_MAX)) continue;
      else if (isBackup(old) && ++backups > (isDeleted ? DELETED_MAX : BACKUPS_MAX)) continue;
      else if (++others <= RETAINED_MIN || old.changed().plus(RETENTION).isAfter(now))
        next.add(old);
    }
    return new OperationLedger(Math.max(epoch, entry.epoch()), next, nonces, neverStarted);
  }

  private static boolean isBackup(LedgerEntry entry) {
    return entry.work() instanceof Work.FullBackup || entry.work() instanceof Work.HashBackup;
  }

  /** The kinds of operations currently running. */
  public List<OperationKind> runningKinds() {
    return entries.stream()
        .filter(entry -> entry.state() == State.RUNNING)
        .map(entry -> entry.work().kind())
        .toList();
  }

  private static boolean isVerification(LedgerEntry entry) {
    if (entry.work() instanceof BucketWork) return false;
    WorkResult result = entry.result().orElse(null);
    return result instanceof WorkResult.Verified
        || result instanceof WorkResult.SourceVerified verified && verified.proven();
  }

  private static boolean isDrill(LedgerEntry entry) {
    return entry.result().orElse(null) instanceof WorkResult.Drilled;
  }

  private static boolean isLive(LedgerEntry entry) {
    return entry.state() == State.RUNNING || entry.state() == State.PARKED;
  }

  /** A copy of this ledger whose epoch is raised to at least the given value. */
  public OperationLedger withEpochAtLeast(long atLeast) {
    return new OperationLedger(Math.max(epoch, atLeast), entries, nonces, neverStarted);
  }

  /** A copy of this ledger without the running or resumable operations. */
  public OperationLedger withoutUnfinished() {
    return new OperationLedger(
        epoch, entries.stream().filter(entry -> !isLive(entry)).toList(), nonces, neverStarted);
  }

  /**
   * The ledger for a volume recovered after deletion: its own operations, plus the epochs and used
   * grants recorded while it was deleted.
   *
   * @param since the ledger kept under the same name since the volume was deleted
   */
  public OperationLedger mergeAfterUndelete(OperationLedger since) {
    return new OperationLedger(
        Math.max(epoch, since.epoch),
        Stream.concat(since.entries.stream().filter(OperationLedger::isLive), entries.stream())
            .toList(),
        Stream.concat(nonces.stream(), since.nonces.stream()).distinct().toList(),
        Stream.concat(since.neverStarted.stream(), neverStarted.stream()).distinct().toList());
  }

  /** Whether a grant with this nonce was used here. */
  public boolean isGrantUsed(String nonce) {
    return nonces.stream().anyMatch(used -> used.nonce().equals(nonce));
  }

  /**
   * Marks a grant as used. Expired grants are refused anyway, so their nonces are removed. The
   * newest nonces are always kept, in case the clock is ahead and is later set back.
   */
  public OperationLedger withUsedGrant(String nonce, Instant expiry, Instant now) {
    int sure = nonces.size() - RETAINED_MIN;
    List<UsedGrant> next = new ArrayList<>();
    for (int i = 0; i < nonces.size(); i++)
      if (i >= sure || !nonces.get(i).expiry().isBefore(now)) next.add(nonces.get(i));
    next.add(new UsedGrant(nonce, expiry));
    return new OperationLedger(epoch, entries, next, neverStarted);
  }

  /** Whether the operation was cancelled before its start command arrived. */
  boolean hasTombstone(String operation) {
    return neverStarted.stream().anyMatch(tombstones -> tombstones.operation().equals(operation));
  }

  /**
   * Blocks an operation from ever starting. Removes tombstones older than 30 days, except the most
   * recent ones.
   */
  OperationLedger withTombstone(String operation, Instant now) {
    if (hasTombstone(operation)) return this;
    List<EarlyCancellation> next = new ArrayList<>(List.of(new EarlyCancellation(operation, now)));
    for (EarlyCancellation old : neverStarted)
      if (next.size() < RETAINED_MIN
          || next.size() < TOMBSTONES_MAX && old.cancelled().plus(RETENTION).isAfter(now))
        next.add(old);
    return new OperationLedger(epoch, entries, nonces, next);
  }
}
