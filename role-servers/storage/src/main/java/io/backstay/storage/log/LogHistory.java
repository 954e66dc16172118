package io.backstay.storage.log;

import io.backstay.model.Cut;
import io.backstay.model.Session;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/**
 * The current session of a log and its cuts.
 *
 * @param cuts the kept cuts, oldest first; only the newest ones if there are hundreds
 * @param cutCount number of kept cuts
 * @param givenUp set if the log was full and was discarded (rule L6), or was rolled back (rule P3)
 */
public record LogHistory(Session session, List<Cut> cuts, int cutCount, Optional<GivenUp> givenUp) {
  /**
   * @param sentUpTo lsid; later cuts can never be restored
   * @param rolledBack if this server was rolled back (rule P3), describes the log that now exists
   *     only on other servers
   */
  public record GivenUp(long sentUpTo, Instant time, Optional<String> rolledBack) {}

  /** Whether cuts are made and log is kept for an archive. */
  public boolean isProtected() {
    return !session.isLocal() && givenUp.isEmpty();
  }

  /** If this server was rolled back, describes the log that now exists only on other servers. */
  public Optional<String> rolledBack() {
    return givenUp.flatMap(GivenUp::rolledBack);
  }

  /** Whether the log of this cut was discarded before it reached an archive. */
  public boolean isNeverRestorable(Cut cut) {
    return givenUp.isPresent() && cut.lsid() > givenUp.get().sentUpTo();
  }
}
