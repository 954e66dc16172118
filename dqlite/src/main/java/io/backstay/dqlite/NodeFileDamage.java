package io.backstay.dqlite;

import java.util.Objects;

/**
 * A problem found in the copy of a node's directory.
 *
 * @param file name of the damaged file
 * @param found human-readable description
 */
public record NodeFileDamage(Kind kind, String file, String found) {
  /** What the damage means for a recovery. */
  public enum Kind {
    /**
     * The node was stopped during a write: an entry was not acknowledged, or a snapshot lacks its
     * second file. This is normal after a crash, and nothing is missing.
     */
    INTERRUPTED_WRITE,
    /** Log entries that the node had stored are missing or unreadable. */
    LOG_ENTRIES_LOST,
    /** Entries are readable, but do not continue the node's log. */
    ENTRIES_UNUSABLE,

    /** A snapshot cannot be used. */
    SNAPSHOT_UNUSABLE,
    /** The files that store the node's identity or votes are damaged. */
    IDENTITY_UNCLEAR;
  }

  public NodeFileDamage {
    Objects.requireNonNull(kind, "kind");
    Objects.requireNonNull(file, "file");
    Objects.requireNonNull(found, "found");
  }

  @Override
  public String toString() {
    return file + ": " + found;
  }
}
