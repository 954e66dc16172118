package io.backstay.wire;

/**
 * A problem of one volume, as a server reports it.
 *
 * @param kind used for decisions of programs
 * @param found details for people, without advice, because the diagnosis adds the remedy
 */
public record ReportedProblem(Kind kind, String found) {
  /** Storages use the first ones, archives those from {@link #DAMAGED} on. */
  public enum Kind {
    /** A restore in place is running. */
    RESTORING,
    /** A restore in place ended before the volume was complete (rule P12). */
    RESTORE_UNFINISHED,
    /** Nothing is at the path of the data. */
    DEVICE_GONE,
    /** Another file or device is at the path of the data. */
    OTHER_DEVICE,
    /** The device of a plain volume is longer than the volume. */
    DEVICE_LONGER,
    /** The device of a plain volume is shorter than the volume. */
    DEVICE_SHORTER,
    /** The device cannot be examined, or writes to it fail. */
    DEVICE_FAILS,
    /** A file of the volume was deleted, and exists only until the storage closes it. */
    FILE_DELETED,
    /** Nothing is at the path of the log. */
    LOG_GONE,
    /** Acknowledged writes may be lost, and nobody has accepted that yet (rule L2). */
    WRITES_MISSING,
    /** The storage's disk is an older copy (rule P3). */
    PUT_BACK,
    /** A part of the log was discarded before an archive had it (rule L6). */
    LOG_DISCARDED,
    /** No archive receives the log any more. */
    NOT_FOLLOWED,
    /** After a start, the storage is still replaying the log or examining the devices. */
    OPENING,
    /** The volume is not served for another reason. */
    NOT_SERVED,

    /** Stored data do not match their checksums. */
    DAMAGED,
    /** Stored data do not match their checksums, and no other archive could repair them. */
    NOT_HEALED,
    /** Stored data match their checksums, but differ from the source. */
    DIFFERS,
    /** Diffs are missing or damaged, and no point contains their changes. */
    DIFFS_MISSING,
    /** The files of the volume cannot be read now. */
    UNREADABLE,
    /** After a start, the archive is still listing or indexing the points of the volume. */
    INDEXING,
    /** Most of the volume was rewritten with data that do not compress (rule U14). */
    REWRITTEN,
    /** An export of a point does not work. */
    EXPORT_FAILS
  }
}
