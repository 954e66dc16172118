package io.backstay.diagnosis;

import java.util.Locale;

/** The condition of a copy (rule P5). */
public enum Condition {
  FINE,
  /** The server is unreachable. The copy's state is unknown; it never counts as lost (rule P2). */
  AWAY,
  /** The copy is older than the state known to other servers. */
  OLD,
  /** The copy's server is reachable, but the data is gone or was replaced by something else. */
  LOST,
  /** Part of the copy is missing. */
  DAMAGED,
  /** An operation that fills the copy was interrupted, and nothing will resume it. */
  HALF_WAY;

  /** The name in output, such as "half-way". */
  public String word() {
    return name().toLowerCase(Locale.ROOT).replace('_', '-');
  }

  /** Whether any point of the volume can be restored from an archive in this condition. */
  boolean hasPoints() {
    return this == FINE || this == OLD || this == DAMAGED;
  }
}
