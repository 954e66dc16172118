package io.backstay.diagnosis;

import java.util.Locale;

/** The condition of a copy. */
public enum CopyCondition {
  HEALTHY,
  /** The server is unreachable. The copy's state is unknown; it never counts as lost. */
  UNREACHABLE,
  /** The copy is older than the state known to other servers. */
  OUTDATED,
  /** The copy's server is reachable, but the data is gone or was replaced by something else. */
  LOST,
  /** Part of the copy is missing. */
  DAMAGED,
  /** An operation that fills the copy was interrupted, and nothing will resume it. */
  INCOMPLETE;

  /** The name in output, such as "half-way". */
  public String externalName() {
    return name().toLowerCase(Locale.ROOT).replace('_', '-');
  }

  /** Whether any point of the volume can be restored from an archive in this condition. */
  boolean hasPoints() {
    return this == HEALTHY || this == OUTDATED || this == DAMAGED;
  }
}
