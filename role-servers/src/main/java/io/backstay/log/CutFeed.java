package io.backstay.log;

import io.backstay.model.Cut;
import io.backstay.model.Session;
import io.backstay.seam.Gate;
import java.io.IOException;
import java.time.Instant;
import java.util.Optional;

/**
 * The cuts of a volume in order, for the sender of its log (rule X1).
 *
 * <p>Log is released only up to a cut that was sent. So after a restart, all log up to the oldest
 * stored cut counts as sent.
 */
public final class CutFeed {
  private final Cuts cuts;
  private final Cutter cutter;
  private final Tail tail;

  CutFeed(Cuts cuts, Cutter cutter, Tail tail) {
    this.cuts = cuts;
    this.cutter = cutter;
    this.tail = tail;
  }

  /** Empty if no log is kept for an archive. */
  public Optional<Session> session() {
    return cuts.isProtecting() ? Optional.of(cuts.session()) : Optional.empty();
  }

  /** The first cut to send. The log before it was sent or belongs to another session. */
  public Optional<Cut> oldest() {
    return cuts.oldest();
  }

  /** The next cut. Empty if there is none yet, or if {@code cut} belongs to another session. */
  public Optional<Cut> after(Cut cut) throws IOException {
    return cuts.after(cut);
  }

  /** Greatest gid that was ever issued for this volume. */
  public Optional<Long> lastGid() {
    return cuts.lastGid();
  }

  /**
   * Whether another server has a cut that this log lacks: a newer one, or a different one with the
   * same gid.
   */
  public boolean lacks(Cut known) throws IOException {
    return cuts.lacks(known);
  }

  /**
   * Called if the storage was restored to an older state (rule P3). From now on, no cuts are made
   * and no log is sent. Durable when this returns.
   *
   * @param found the part of this session's log that others have, in words
   */
  public void putBack(int session, String found) throws IOException {
    cutter.endWith(() -> cuts.putBack(session, found, tail.mark().time()));
  }

  /** Opened when there are new cuts. */
  public Gate recorded() {
    return cutter.recorded();
  }

  /**
   * Evidence that nothing was written after a cut (rule M4).
   *
   * @return the end of the time without writes, by the clock of the cut; empty if there were writes
   */
  public Optional<Instant> quietSince(Cut cut) {
    if (tail.position().latest() != cut.lsid()) return Optional.empty();
    Mark mark = tail.mark();
    return mark.lsid() == cut.lsid() ? Optional.of(cut.shown(mark.time())) : Optional.empty();
  }
}
