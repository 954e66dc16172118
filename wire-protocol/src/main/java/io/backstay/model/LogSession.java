package io.backstay.model;

import io.backstay.wlog.SessionUuid;
import java.util.Objects;
import java.util.Optional;

/**
 * A period in which a volume's log has no gap. A new session starts after a gap.
 *
 * @param number increases with each session of a volume; a new volume starts at 0
 * @param uuid the log's uuid, stored in its super sector and in each wlog
 * @param firstGid gid of the session's first cut; empty for a local session, which has no cuts and
 *     sends no log to archives
 * @param firstLsid the session's first position in the log
 */
public record LogSession(int number, SessionUuid uuid, Optional<Long> firstGid, long firstLsid) {
  public LogSession {
    Objects.requireNonNull(uuid, "uuid");
    Objects.requireNonNull(firstGid, "firstGid");
    if (number < 0
        || firstLsid < 0
        || number == 0 && firstGid.isPresent()
        || firstGid.orElse(0L) < 0)
      throw new IllegalArgumentException(
          "invalid session %d from lsid %d with first gid %s"
              .formatted(number, firstLsid, firstGid));
  }

  /** A local session has no cuts, and its log is released as soon as it is applied. */
  @com.fasterxml.jackson.annotation.JsonIgnore
  public boolean isLocal() {
    return firstGid.isEmpty();
  }

  @Override
  public String toString() {
    return "session %d (%s, from lsid %d)".formatted(number, uuid, firstLsid);
  }
}
