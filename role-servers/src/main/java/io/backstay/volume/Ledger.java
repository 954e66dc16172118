package io.backstay.volume;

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
 * The operations of a server for one volume, newest first.
 *
 * @param epoch the highest epoch so far; commands with a lower one are fenced (rule K2)
 * @param nonces nonces of used grants (rule K5), with the time after which they may be forgotten
 * @param neverStarted operations that were cancelled before their start arrived, newest first
 */
public record Ledger(
    long epoch, List<LedgerEntry> entries, List<UsedGrant> nonces, List<Tombstone> neverStarted) {
  /** Results are kept for this time, to answer a repeated start (rule K3). */
  static final Duration KEPT = Duration.ofDays(30);

  /**
   * Maximum number of entries for operations that may be repeated without harm. Each change writes
   * the whole ledger, so 30 days of a snapshot every minute would make each change slow.
   */
  static final int REPEATABLE_MAX = 100;

  /**
   * Maximum number of entries for full and hash backups; 30 days of hourly ones would be 720. The
   * start of an older backup is fenced by its epoch (rule K2).
   */
  static final int BACKUPS_MAX = 50;

  /**
   * Number of entries for backups, and for repeatable operations, that stay when a volume is
   * cleared, because their runs may still ask for the result. The ledger of a cleared volume stays
   * for ever.
   */
  static final int CLEARED_MAX = 5;

  /**
   * This number of entries is kept even if they look old, because the clock may have been changed.
   */
  static final int KEPT_MIN = 50;

  /**
   * This number of restore drills is kept, however old: more than a year of weekly ones (rule P17).
   */
  static final int DRILLS_MAX = 60;

  /** More cancels of unknown operations than this within 30 days must be the error of a program. */
  static final int TOMBSTONES_MAX = 256;

  public static final Ledger EMPTY = new Ledger(0, List.of(), List.of(), List.of());

  /** A used grant. */
  public record UsedGrant(String nonce, Instant expiry) {}

  /** An operation that was cancelled before its start arrived. The late start must not begin it. */
  public record Tombstone(String operation, Instant cancelled) {}

  public Ledger {
    entries = List.copyOf(entries);
    nonces = List.copyOf(nonces);
    neverStarted = neverStarted == null ? List.of() : List.copyOf(neverStarted);
  }

  Optional<LedgerEntry> find(String operation) {
    return entries.stream().filter(entry -> entry.operation().equals(operation)).findFirst();
  }

  /**
   * Replaces the entry, or adds it as the newest one. Removes entries that ended more than 30 days
   * ago, and the oldest backups and operations that may be repeated. The last successful
   * verification always stays, because it shows whether a schedule is late (rule S3).
   */
  Ledger with(LedgerEntry entry, Instant now) {
    List<LedgerEntry> next = new ArrayList<>();
    boolean known = find(entry.operation()).isPresent();
    if (!known) next.add(entry);
    boolean isCleared = entry.work() instanceof Work.ClearVolume && entry.state() == State.DONE;
    int repeatable = 0;
    int backups = 0;
    int drills = 0;
    int others = 0;
    int proofs = 0;
    for (LedgerEntry old : entries) {
      if (old.operation().equals(entry.operation())) next.add(entry);
      else if (isLive(old)) next.add(old);
      else if (isDrill(old) && ++drills > DRILLS_MAX) continue;
      else if (isDrill(old)) next.add(old);
      else if (isProof(old) && ++proofs == 1) next.add(old);
      else if (old.work().kind().isRepeatable()
          && ++repeatable > (isCleared ? CLEARED_MAX : REPEATABLE_MAX)) continue;
      else if (isBackup(old) && ++backups > (isCleared ? CLEARED_MAX : BACKUPS_MAX)) continue;
      else if (++others <= KEPT_MIN || old.changed().plus(KEPT).isAfter(now)) next.add(old);
    }
    return new Ledger(Math.max(epoch, entry.epoch()), next, nonces, neverStarted);
  }

  private static boolean isBackup(LedgerEntry entry) {
    return entry.work() instanceof Work.FullBackup || entry.work() instanceof Work.HashBackup;
  }

  /** The kinds of the operations that are running. */
  public List<OperationKind> kindsRunning() {
    return entries.stream()
        .filter(entry -> entry.state() == State.RUNNING)
        .map(entry -> entry.work().kind())
        .toList();
  }

  private static boolean isProof(LedgerEntry entry) {
    WorkResult result = entry.result().orElse(null);
    return result instanceof WorkResult.Verified
        || result instanceof WorkResult.SourceVerified its && its.proven();
  }

  private static boolean isDrill(LedgerEntry entry) {
    return entry.result().orElse(null) instanceof WorkResult.Drilled;
  }

  private static boolean isLive(LedgerEntry entry) {
    return entry.state() == State.RUNNING || entry.state() == State.PARKED;
  }

  /** The same ledger with at least this epoch. */
  public Ledger raised(long atLeast) {
    return new Ledger(Math.max(epoch, atLeast), entries, nonces, neverStarted);
  }

  /** Without operations that run, or could continue. */
  public Ledger ended() {
    return new Ledger(
        epoch, entries.stream().filter(entry -> !isLive(entry)).toList(), nonces, neverStarted);
  }

  /**
   * The ledger of a volume that is brought back. Its own operations count again, with the epochs
   * and used grants of the time in between.
   *
   * @param since ledger of the same name since the volume was cleared
   */
  public Ledger broughtBack(Ledger since) {
    return new Ledger(
        Math.max(epoch, since.epoch),
        Stream.concat(since.entries.stream().filter(Ledger::isLive), entries.stream()).toList(),
        Stream.concat(nonces.stream(), since.nonces.stream()).distinct().toList(),
        Stream.concat(since.neverStarted.stream(), neverStarted.stream()).distinct().toList());
  }

  /** Whether a grant with this nonce was used here. */
  public boolean hasUsed(String nonce) {
    return nonces.stream().anyMatch(used -> used.nonce().equals(nonce));
  }

  /**
   * Marks a grant as used. Expired grants are refused anyway, so their nonces are removed, except
   * the newest ones: a clock that was ahead may be set back.
   */
  public Ledger using(String nonce, Instant expiry, Instant now) {
    int sure = nonces.size() - KEPT_MIN;
    List<UsedGrant> next = new ArrayList<>();
    for (int i = 0; i < nonces.size(); i++)
      if (i >= sure || !nonces.get(i).expiry().isBefore(now)) next.add(nonces.get(i));
    next.add(new UsedGrant(nonce, expiry));
    return new Ledger(epoch, entries, next, neverStarted);
  }

  /** Whether the operation was cancelled before its start arrived. */
  boolean isBuried(String operation) {
    return neverStarted.stream().anyMatch(buried -> buried.operation().equals(operation));
  }

  /**
   * Marks an operation so that it never begins. Removes marks that are older than 30 days, except
   * the newest ones.
   */
  Ledger burying(String operation, Instant now) {
    if (isBuried(operation)) return this;
    List<Tombstone> next = new ArrayList<>(List.of(new Tombstone(operation, now)));
    for (Tombstone old : neverStarted)
      if (next.size() < KEPT_MIN
          || next.size() < TOMBSTONES_MAX && old.cancelled().plus(KEPT).isAfter(now)) next.add(old);
    return new Ledger(epoch, entries, nonces, next);
  }
}
