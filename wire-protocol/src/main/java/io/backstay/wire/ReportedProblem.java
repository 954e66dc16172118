package io.backstay.wire;

/**
 * A problem with one volume, as reported by a server.
 *
 * @param kind machine-readable category
 * @param found human-readable details, without advice, because the diagnosis adds the remedy
 */
public record ReportedProblem(Kind kind, String found) {
  /**
   * Whether a heal can only help. Once new points are good again, a heal that fails would put them
   * in doubt.
   */
  public boolean isHealRecommended() {
    return kind == Kind.DAMAGED || kind == Kind.NOT_HEALED;
  }

  /** Storage servers report the kinds before {@link #DAMAGED}; archives report the rest. */
  public enum Kind {
    /** An in-place restore is running. */
    RESTORING,
    /** An in-place restore stopped before the volume was complete. */
    RESTORE_UNFINISHED,
    /** Nothing exists at the data path. */
    DEVICE_GONE,
    /** A different file or device is at the data path. */
    OTHER_DEVICE,
    /** The disk was detached from its VM or excluded. Its points are kept; none are expected. */
    DETACHED,
    /** A plain volume's device is larger than the volume. */
    DEVICE_LONGER,
    /** A plain volume's device is smaller than the volume. */
    DEVICE_SHORTER,
    /** The device cannot be examined, or writes to it fail. */
    DEVICE_FAILS,
    /** A volume file was deleted; its data will be lost when the storage server closes the file. */
    FILE_DELETED,
    /** Nothing exists at the log path. */
    LOG_GONE,
    /** Acknowledged writes may be lost, and no operator has accepted the loss yet. */
    WRITES_MISSING,
    /** The storage server's disk was rolled back to an older copy. */
    ROLLED_BACK,
    /** Part of the log was discarded before an archive received it. */
    LOG_DISCARDED,
    /** No archive receives the log any more. */
    NOT_FOLLOWED,
    /** The storage server has just started and is still replaying the log or examining devices. */
    OPENING,
    /** The volume is not being served, for a reason not listed above. */
    NOT_SERVED,

    /** Stored data does not match its checksums. */
    DAMAGED,
    /** Stored data does not match its checksums, and no other archive could repair it. */
    NOT_HEALED,
    /** Stored data matches its checksums but differs from the source. */
    DIFFERS,
    /** Diffs are missing or damaged, and no point contains their changes. */
    DIFFS_MISSING,
    /** The volume's files are currently unreadable. */
    UNREADABLE,
    /** The archive has just started and is still listing or indexing the points of the volume. */
    INDEXING,
    /** Most of the volume was rewritten with incompressible data. */
    REWRITTEN,
    /** An export of a point does not work. */
    EXPORT_FAILING
  }
}
