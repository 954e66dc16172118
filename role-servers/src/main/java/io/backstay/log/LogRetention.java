package io.backstay.log;

import io.backstay.model.OnLogFull;
import io.backstay.seam.Time;
import java.io.IOException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Decides how much of the log is kept.
 *
 * <pre>
 *   local session      log that is not on the data device yet              (rule M2)
 *   protected session  also log that was not released yet                  (rules L4, M2)
 *   log is full        overflow: continue as in a local session; or
 *                      block: keep the log, and clients wait               (rule L6)
 * </pre>
 */
final class LogRetention {
  private static final Logger LOG = LoggerFactory.getLogger(LogRetention.class);

  /**
   * The log counts as full when only this fraction of its room is left, so that no client waits
   * while it is discarded.
   */
  private static final int RESERVE_PARTS = 32;

  private final String volume;
  private final Cuts cuts;
  private final Cutter cutter;
  private final Time time;
  private volatile OnLogFull onFull;
  private volatile long released;

  LogRetention(String volume, Cuts cuts, Cutter cutter, OnLogFull onFull, Time time) {
    this.volume = volume;
    this.cuts = cuts;
    this.cutter = cutter;
    this.onFull = onFull;
    this.time = time;
  }

  /** Changes the behaviour for a full log. */
  void onFull(OnLogFull now) {
    onFull = now;
  }

  /** Log below this lsid is not needed any more. */
  void release(long lsid) {
    released = Math.max(released, lsid);
  }

  /**
   * Computes the new value of oldest for this value of written. If log is discarded, this is
   * recorded durably before it returns.
   *
   * @param stored the current value of oldest
   * @param needed number of free blocks that waiting writers need
   */
  long oldest(long stored, long written, LogPosition now, long needed) {
    if (!cuts.isProtecting()) return written;
    long wanted = forgetCuts(stored, Math.max(stored, Math.min(released, written)));
    long free = now.capacityBlocks() - (now.latest() - wanted);
    boolean full = free < Math.max(needed, now.capacityBlocks() / RESERVE_PARTS);
    if (!full || wanted == written || onFull == OnLogFull.BLOCK) return wanted;
    return giveUp(wanted, written);
  }

  /** Returns where the log must begin: the log of each cut that is still kept has to stay. */
  private long forgetCuts(long stored, long wanted) {
    try {
      cuts.forgetBelow(wanted);
      return wanted;
    } catch (IOException e) {
      LOG.error(
          "volume {}: no log is released while its cuts cannot be read: {}", volume, e.toString());
      return stored;
    }
  }

  private long giveUp(long wanted, long written) {
    try {
      cutter.endWith(() -> cuts.overflow(wanted, time.now()));
      LOG.error(
          "volume {}: its log is full. {} blocks from lsid {} on were discarded before an archive"
              + " had them. The volume is not protected until the next hash or full backup",
          volume,
          written - wanted,
          wanted);
      return written;
    } catch (IOException e) {
      LOG.error("volume {}: its log is full, but this could not be recorded yet", volume, e);
      return wanted;
    }
  }
}
