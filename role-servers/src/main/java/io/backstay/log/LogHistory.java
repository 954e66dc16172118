package io.backstay.log;

import io.backstay.model.Cut;
import io.backstay.model.Session;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/**
 * The current session of a log and its cuts.
 *
 * @param cuts the newest of the kept cuts, oldest first; all of them unless there are hundreds
 * @param cutCount number of kept cuts
 * @param givenUp set if the log was full and was discarded (rule L6), or if it is an older copy
 *     (rule P3)
 */
public record LogHistory(Session session, List<Cut> cuts, int cutCount, Optional<GivenUp> givenUp) {
  /**
   * @param sentUpTo lsid; later cuts can never be restored
   * @param putBack the part of this log that others have and the storage lacks, in words: the
   *     storage was restored to an older state (rule P3)
   */
  public record GivenUp(long sentUpTo, Instant time, Optional<String> putBack) {}

  /** Whether cuts are made and log is kept for an archive. */
  public boolean isProtected() {
    return !session.isLocal() && givenUp.isEmpty();
  }

  /**
   * The log that others have and this storage lacks, if the storage was restored to an older state.
   */
  public Optional<String> putBack() {
    return givenUp.flatMap(GivenUp::putBack);
  }

  /** Whether the log of this cut was discarded before an archive had it. */
  public boolean isNeverRestorable(Cut cut) {
    return givenUp.isPresent() && cut.lsid() > givenUp.get().sentUpTo();
  }
}
