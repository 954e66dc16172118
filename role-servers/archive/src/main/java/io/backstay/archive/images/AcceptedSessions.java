package io.backstay.archive.images;

import io.backstay.model.LogSession;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * The log sessions that an archive knows for one volume, ordered by number.
 *
 * @param current the session of the newest image
 * @param pending later sessions, whose diffs are accepted even though there is no complete image
 *     yet
 */
public record AcceptedSessions(Optional<LogSession> current, List<LogSession> pending) {
  public static final AcceptedSessions NONE = new AcceptedSessions(Optional.empty(), List.of());

  public AcceptedSessions {
    pending = List.copyOf(pending);
  }

  /** The session with this number, if its diffs are accepted. */
  public Optional<LogSession> find(int number) {
    return current
        .filter(session -> session.number() == number)
        .or(() -> pending.stream().filter(session -> session.number() == number).findFirst());
  }

  /** Whether the session has ended because a later session is now the current one. */
  public boolean isSessionSuperseded(LogSession session) {
    return current.map(LogSession::number).orElse(-1) > session.number();
  }

  /**
   * Starts accepting the session's diffs, unless it has ended. The session replaces any other with
   * the same uuid or number.
   */
  AcceptedSessions withPending(LogSession session) {
    if (isSessionSuperseded(session)) return this;
    if (find(session.number()).equals(Optional.of(session))) return this;
    List<LogSession> next = new ArrayList<>(pending);
    next.removeIf(logSession ->
        logSession.uuid().equals(session.uuid()) || logSession.number() == session.number());
    next.add(session);
    return new AcceptedSessions(current, next);
  }

  /** Called when the session's image is complete. This ends all older sessions. */
  AcceptedSessions withCurrent(LogSession session) {
    if (current.isPresent() && current.get().number() >= session.number()) return this;
    return new AcceptedSessions(
        Optional.of(session),
        pending.stream().filter(logSession -> logSession.number() > session.number()).toList());
  }

  /** A number greater than that of every known session. */
  public int nextNumber() {
    int highest = current.map(LogSession::number).orElse(0);
    for (LogSession session : pending) highest = Math.max(highest, session.number());
    return highest + 1;
  }
}
