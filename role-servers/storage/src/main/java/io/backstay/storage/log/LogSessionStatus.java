package io.backstay.storage.log;

import io.backstay.model.Cut;
import io.backstay.model.LogSession;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/**
 * The current session of a log and its cuts.
 *
 * @param cuts the kept cuts, oldest first; only the newest ones if there are hundreds
 * @param cutCount number of kept cuts
 * @param discarded set if the log was full and was discarded, or was rolled back
 */
public record LogSessionStatus(
    LogSession session, List<Cut> cuts, int cutCount, Optional<DiscardedLog> discarded) {
  /**
   * @param sentUpTo lsid; later cuts can never be restored
   * @param rolledBack if this server was rolled back, describes the log that now exists only on
   *     other servers
   */
  public record DiscardedLog(long sentUpTo, Instant time, Optional<String> rolledBack) {}

  /** Whether cuts are made and log is kept for an archive. */
  public boolean isRetainingLog() {
    return !session.isLocal() && discarded.isEmpty();
  }

  /** If this server was rolled back, describes the log that now exists only on other servers. */
  public Optional<String> rollbackDescription() {
    return discarded.flatMap(DiscardedLog::rolledBack);
  }

  /** Whether the log of this cut was discarded before it reached an archive. */
  public boolean isCutDiscardedUnsent(Cut cut) {
    return discarded.isPresent() && cut.lsid() > discarded.get().sentUpTo();
  }
}
