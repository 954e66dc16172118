package io.backstay.model;

import com.fasterxml.jackson.annotation.JsonCreator;
import com.fasterxml.jackson.annotation.JsonEnumDefaultValue;
import com.fasterxml.jackson.annotation.JsonValue;
import java.util.Arrays;
import java.util.Locale;

/**
 * The reasons for a refusal. Each has a stable word for scripts and workflows (rule K4), tells the
 * caller whether to retry, and has an exit code of the command line
 * (docs/reference/command-line.md).
 */
public enum RefusalCode {
  ALREADY_RUNNING(Advice.REFUSE, 7),
  /** The same operation id or workflow id was used before with another input (rule K3). */
  DIFFERENT_INPUT(Advice.REFUSE, 7),
  /** The command has a lower epoch than one that the server has seen (rule K2). */
  FENCED(Advice.FENCED, 7),
  /** Another run has taken over the reservation; this run undoes nothing (rule K2). */
  SUPERSEDED(Advice.FENCED, 7),
  /** Retention and another operation exclude each other; the later one waits (rule G4). */
  BUSY(Advice.RETRY, 7),
  HELD(Advice.REFUSE, 7),
  /** The point is locked until a later time (rule T1). */
  LOCKED(Advice.REFUSE, 7),
  /** Something else on this machine uses the file or device. Each path has only one user. */
  IN_USE(Advice.REFUSE, 7),
  /** The clocks of two servers differ too much to remove old data (rule T3). */
  CLOCK_DOUBT(Advice.REFUSE, 7),
  /** Somebody else has changed the record since it was read. */
  VERSION_CONFLICT(Advice.REFUSE, 7),
  NEWER_RECORD(Advice.RETRY, 7),
  /**
   * Other servers have another log with the same session number, or no longer follow that session.
   * The storage begins a new one (rule M2).
   */
  OTHER_LOG(Advice.REFUSE, 4),
  /**
   * The storage has an older copy of its disk: other servers have newer writes of the volume. A
   * person has to choose which data to keep (rule P3).
   */
  SOURCE_OLD(Advice.REFUSE, 4),
  /**
   * The two servers belong to different histories of the group, or the catalog has an older copy of
   * its files. A person has to decide which one is right (rule J3).
   */
  OTHER_HISTORY(Advice.RETRY, 4),
  CANCELLED(Advice.REFUSE, 5),
  UNKNOWN_VOLUME(Advice.REFUSE, 6),
  UNKNOWN_SERVER(Advice.REFUSE, 6),
  UNKNOWN_OPERATION(Advice.REFUSE, 6),
  UNKNOWN_WORKFLOW(Advice.REFUSE, 6),
  NOT_FOUND(Advice.REFUSE, 6),
  POINT_NOT_REACHABLE(Advice.REFUSE, 13),
  /** The log up to the point was discarded, and no server has it (rule L6). */
  NEVER_RESTORABLE(Advice.REFUSE, 13),
  ALREADY_EXISTS(Advice.REFUSE, 4),
  /** The state of the volume, or a running operation, does not allow this. */
  WRONG_STATE(Advice.REFUSE, 4),
  NOT_EMPTY(Advice.REFUSE, 4),
  TOO_SMALL(Advice.REFUSE, 4),
  /** There are not enough archives in different places for the copies of a volume (rule R7). */
  TOO_FEW_ARCHIVES(Advice.REFUSE, 4),
  /**
   * The path cannot be used: a directory instead of a file, a file that the server may not open,
   * and the like.
   */
  UNUSABLE_PATH(Advice.REFUSE, 4),
  /** A volume cannot shrink, because data after the new end would be lost (rule L9). */
  WOULD_SHRINK(Advice.REFUSE, 4),
  /** The target is not the file or device to which the operation wrote before (rule K6). */
  TARGET_CHANGED(Advice.REFUSE, 4),
  /** Only a volume with a log can do this (rule L10). */
  NEEDS_LOG(Advice.REFUSE, 4),
  /** There is no point with which a hash backup could compare (rule H1). */
  NEEDS_FULL_BACKUP(Advice.REFUSE, 4),
  /** No part of the log is missing, so a hash backup is not needed (rule H3). */
  LOG_UNBROKEN(Advice.REFUSE, 4),
  /** No archive gets the log of this volume, so a snapshot could never be restored (rule M2). */
  NOT_PROTECTED(Advice.REFUSE, 4),
  NEWEST_POINT(Advice.REFUSE, 4),
  /** From earlier releases. Now a restore waits, see {@link #PATH_NOT_APPROVED}. */
  OUTSIDE_ROOTS(Advice.REFUSE, 12),
  /** A run names a path that no operator has permitted; it waits for that (rule U2). */
  PATH_NOT_APPROVED(Advice.RETRY, 12),
  NOT_AUTHORISED(Advice.REFUSE, 12),
  GRANT_REQUIRED(Advice.REFUSE, 12),
  WRONG_GROUP(Advice.REFUSE, 12),
  BAD_INPUT(Advice.REFUSE, 2),
  UNSUPPORTED(Advice.REFUSE, 4),
  NO_SPACE(Advice.RETRY, 1),
  SOURCE_UNREADABLE(Advice.RETRY, 1),
  SOURCE_SHORTER(Advice.REFUSE, 1),
  SOURCE_LONGER(Advice.REFUSE, 1),
  /** The source is a file that has grown. The next backup adopts the new size. */
  SOURCE_GREW(Advice.REFUSE, 1),
  /** There is another file or device at the path of the source. */
  OTHER_SOURCE(Advice.REFUSE, 1),
  SOURCE_CHANGED(Advice.REFUSE, 1),
  /** Some of several requests failed. The text contains the reason for each. */
  SOME_FAILED(Advice.REFUSE, 3),
  VERIFICATION_FAILED(Advice.REFUSE, 9),
  CORRUPT(Advice.REFUSE, 9),
  /**
   * The server failed because of a bug, or because of a defect of its machine. Its log says more.
   */
  SERVER_FAILED(Advice.RETRY, 1),
  UNREACHABLE(Advice.RETRY, 8),
  STARTING(Advice.RETRY, 8),
  /** An unknown code from a newer release. */
  @JsonEnumDefaultValue
  OTHER(Advice.REFUSE, 1);

  /** The advice for the caller. */
  public enum Advice {
    /** The cause may disappear: try again after a delay. */
    RETRY,
    /** The same request would get the same answer. */
    REFUSE,
    /** A newer run has taken over: stop, and undo nothing. */
    FENCED
  }

  private final Advice advice;
  private final int exitCode;

  RefusalCode(Advice advice, int exitCode) {
    this.advice = advice;
    this.exitCode = exitCode;
  }

  public Advice advice() {
    return advice;
  }

  public int exitCode() {
    return exitCode;
  }

  @JsonValue
  public String word() {
    return name().toLowerCase(Locale.ROOT).replace('_', '-');
  }

  /** The code with that word; {@link #OTHER} for a word from a newer release (rule K7). */
  @JsonCreator
  public static RefusalCode of(String word) {
    return Arrays.stream(values())
        .filter(code -> code.word().equals(word))
        .findFirst()
        .orElse(OTHER);
  }
}
