package io.backstay.storage.log;

import io.backstay.model.LogFullPolicy;
import io.backstay.platform.Env;
import java.io.IOException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Decides how much of the log is kept.
 *
 * <pre>
 *   local session      log that is not on the data device yet
 *   protected session  also log that was not released yet
 *   log is full        overflow: continue as in a local session; or
 *                      block: keep the log, and clients wait
 * </pre>
 */
final class LogRetention {
  private static final Logger LOG = LoggerFactory.getLogger(LogRetention.class);

  /** The log counts as full when less than 1/n is free, so it is discarded before clients block. */
  private static final int RESERVE_DIVISOR = 32;

  private final String volume;
  private final CutStore cuts;
  private final CutScheduler cutScheduler;
  private final Env env;
  private volatile LogFullPolicy onFull;
  private volatile long released;

  LogRetention(
      String volume, CutStore cuts, CutScheduler cutScheduler, LogFullPolicy onFull, Env env) {
    this.volume = volume;
    this.cuts = cuts;
    this.cutScheduler = cutScheduler;
    this.onFull = onFull;
    this.env = env;
  }

  void onFull(LogFullPolicy now) {
    onFull = now;
  }

  /** Log below this lsid is not needed any more. */
  void release(long lsid) {
    released = Math.max(released, lsid);
  }

  /**
   * Computes the new {@code oldest} for the given {@code written}. If log is discarded, the loss is
   * recorded durably before this method returns.
   *
   * @param stored the current {@code oldest}
   * @param needed number of free blocks needed by waiting writers
   */
  long computeOldest(long stored, long written, LogWatermarks now, long needed) {
    if (!cuts.isRetainingLog()) return written;
    long wanted = pruneCuts(stored, Math.max(stored, Math.min(released, written)));
    long free = now.capacityBlocks() - (now.latest() - wanted);
    boolean full = free < Math.max(needed, now.capacityBlocks() / RESERVE_DIVISOR);
    if (!full || wanted == written || onFull == LogFullPolicy.BLOCK) return wanted;
    return discardLog(wanted, written);
  }

  /** Drops the cuts below {@code wanted} and returns that lsid, or {@code stored} on failure. */
  private long pruneCuts(long stored, long wanted) {
    try {
      cuts.removeBelow(wanted);
      return wanted;
    } catch (IOException e) {
      LOG.error(
          "volume {}: no log space can be freed until the cuts are readable again: {}",
          volume,
          e.toString());
      return stored;
    }
  }

  private long discardLog(long wanted, long written) {
    try {
      cutScheduler.endSessionWith(() -> cuts.recordOverflow(wanted, env.now()));
      LOG.error(
          "volume {}: its log is full. {} blocks starting at lsid {} were discarded before"
              + " they reached an archive. The volume is not protected until the next hash or full"
              + " backup",
          volume,
          written - wanted,
          wanted);
      return written;
    } catch (IOException e) {
      LOG.error(
          "volume {}: its log is full, and the overflow could not be recorded yet", volume, e);
      return wanted;
    }
  }
}
