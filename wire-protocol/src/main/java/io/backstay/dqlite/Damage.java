package io.backstay.dqlite;

import java.util.Objects;

/**
 * A damage in the copy of a node's directory.
 *
 * @param file name of the damaged file
 * @param found description for people
 */
public record Damage(Kind kind, String file, String found) {
  /** The consequence for a recovery. */
  public enum Kind {
    /**
     * The node was stopped during a write: an entry was not acknowledged, or a snapshot lacks its
     * second file. This is usual after a crash, and nothing is missing.
     */
    INTERRUPTED_WRITE,
    /** Entries of the log that the node had stored are missing or unreadable. */
    LOG_ENTRIES_LOST,
    /** Entries are readable, but do not continue the log that the node has. */
    ENTRIES_UNUSABLE,

    /** A snapshot cannot be used. */
    SNAPSHOT_UNUSABLE,
    /** Files with the identity or the votes of the node are damaged. */
    IDENTITY_UNCLEAR;
  }

  public Damage {
    Objects.requireNonNull(kind, "kind");
    Objects.requireNonNull(file, "file");
    Objects.requireNonNull(found, "found");
  }

  @Override
  public String toString() {
    return file + ": " + found;
  }
}
