package io.backstay.storage.log;

import io.backstay.model.Cut;
import io.backstay.model.LogSession;
import io.backstay.platform.WakeSignal;
import java.io.IOException;
import java.time.Instant;
import java.util.Optional;

/**
 * Supplies a volume's cuts, in order, to the log sender.
 *
 * <p>Log is released only up to a cut that was sent. So after a restart, all log up to the oldest
 * stored cut counts as sent.
 */
public final class CutFeed {
  private final CutStore cuts;
  private final CutScheduler cutScheduler;
  private final LogTail tail;

  CutFeed(CutStore cuts, CutScheduler cutScheduler, LogTail tail) {
    this.cuts = cuts;
    this.cutScheduler = cutScheduler;
    this.tail = tail;
  }

  /** The current session. Empty if no log is kept for an archive. */
  public Optional<LogSession> session() {
    return cuts.isRetainingLog() ? Optional.of(cuts.session()) : Optional.empty();
  }

  /** The first cut to send. Earlier log was already sent or belongs to an earlier session. */
  public Optional<Cut> oldestUnsent() {
    return cuts.oldest();
  }

  /** The next cut. Empty if there is none yet, or if {@code cut} is not in the current session. */
  public Optional<Cut> nextAfter(Cut cut) throws IOException {
    return cuts.nextAfter(cut);
  }

  /** The highest gid ever issued for this volume. */
  public Optional<Long> highestIssuedGid() {
    return cuts.lastGid();
  }

  /** Whether another server's cut is newer than ours, or differs from our cut with that gid. */
  public boolean isNewerOrDivergent(Cut known) throws IOException {
    return cuts.isNewerOrDivergent(known);
  }

  /**
   * Called if this server was rolled back to an older state. From now on, no cuts are made and no
   * log is sent. Durable on return.
   *
   * @param found describes how much of this session's log exists on other servers
   */
  public void markServerRolledBack(int session, String found) throws IOException {
    cutScheduler.endSessionWith(
        () -> cuts.markRolledBack(session, found, tail.markBoundary().time()));
  }

  /** Returns the object to wait on for a new {@link Cut}. */
  public WakeSignal newCutSignal() {
    return cutScheduler.newCutSignal();
  }

  /**
   * Evidence that nothing was written after a cut.
   *
   * @return the end of the idle period, measured by the same clock as the cut; empty if there were
   *     writes
   */
  public Optional<Instant> idlePeriodEndAfter(Cut cut) {
    if (tail.position().latest() != cut.lsid()) return Optional.empty();
    PackBoundary packBoundary = tail.markBoundary();
    return packBoundary.lsid() == cut.lsid()
        ? Optional.of(cut.addClockCorrections(packBoundary.time()))
        : Optional.empty();
  }
}
