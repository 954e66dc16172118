package io.backstay.storage.log;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.backstay.model.Cut;
import io.backstay.model.LogSession;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * One change to a volume's sessions and cuts: a session starts (with its first cut, unless it is
 * local), cuts are made, or the session's log is discarded.
 *
 * @param further additional cuts made together with the first; after a power loss, either all of
 *     them exist or none
 */
record CutsFileEntry(
    Optional<LogSession> session,
    Optional<Cut> cut,
    Optional<LogDiscarded> overflow,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) List<Cut> further) {
  /** Maximum number of cuts, including their labels, that fit into one entry. */
  static final int CUTS_MAX = 32;

  /**
   * Records that no more of this session's log will be sent.
   *
   * @param keptUpTo lsid up to which cuts were sent
   * @param rolledBack as in {@link LogSessionStatus.DiscardedLog}
   */
  record LogDiscarded(
      int session,
      long keptUpTo,
      Instant time,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<String> rolledBack) {}

  CutsFileEntry {
    further = further == null ? List.of() : List.copyOf(further);
    if (session.isEmpty() && cut.isEmpty() && overflow.isEmpty())
      throw new IllegalArgumentException("the entry is empty");
  }

  List<Cut> allCuts() {
    return Stream.concat(cut.stream(), further.stream()).toList();
  }

  static CutsFileEntry ofSessionStart(LogSession session, Optional<Cut> cut) {
    return new CutsFileEntry(Optional.of(session), cut, Optional.empty(), List.of());
  }

  static CutsFileEntry cut(Cut cut) {
    return ofCuts(List.of(cut));
  }

  /**
   * @param made at least one, at most {@link #CUTS_MAX}
   */
  static CutsFileEntry ofCuts(List<Cut> made) {
    return new CutsFileEntry(
        Optional.empty(),
        Optional.of(made.getFirst()),
        Optional.empty(),
        made.subList(1, made.size()));
  }

  static CutsFileEntry overflow(LogDiscarded logDiscarded) {
    return new CutsFileEntry(
        Optional.empty(), Optional.empty(), Optional.of(logDiscarded), List.of());
  }
}
