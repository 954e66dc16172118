package io.backstay.storage.log;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.backstay.model.Cut;
import io.backstay.model.Session;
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
record CutsEntry(
    Optional<Session> session,
    Optional<Cut> cut,
    Optional<Overflow> overflow,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) List<Cut> further) {
  /** Maximum number of cuts, including their labels, that fit into one entry. */
  static final int CUTS_MAX = 32;

  /**
   * Records that no more of this session's log will be sent (rule L6).
   *
   * @param keptUpTo lsid up to which cuts were sent
   * @param putBack as in {@link LogHistory.GivenUp}
   */
  record Overflow(
      int session,
      long keptUpTo,
      Instant time,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<String> putBack) {}

  CutsEntry {
    further = further == null ? List.of() : List.copyOf(further);
    if (session.isEmpty() && cut.isEmpty() && overflow.isEmpty())
      throw new IllegalArgumentException("the entry is empty");
  }

  List<Cut> allCuts() {
    return Stream.concat(cut.stream(), further.stream()).toList();
  }

  static CutsEntry begin(Session session, Optional<Cut> cut) {
    return new CutsEntry(Optional.of(session), cut, Optional.empty(), List.of());
  }

  static CutsEntry cut(Cut cut) {
    return cuts(List.of(cut));
  }

  /**
   * @param made at least one, at most {@link #CUTS_MAX}
   */
  static CutsEntry cuts(List<Cut> made) {
    return new CutsEntry(
        Optional.empty(),
        Optional.of(made.getFirst()),
        Optional.empty(),
        made.subList(1, made.size()));
  }

  static CutsEntry overflow(Overflow overflow) {
    return new CutsEntry(Optional.empty(), Optional.empty(), Optional.of(overflow), List.of());
  }
}
