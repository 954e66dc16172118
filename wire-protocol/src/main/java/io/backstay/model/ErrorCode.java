package io.backstay.model;

import com.fasterxml.jackson.annotation.JsonCreator;
import com.fasterxml.jackson.annotation.JsonEnumDefaultValue;
import com.fasterxml.jackson.annotation.JsonValue;
import java.util.Arrays;
import java.util.Locale;

/**
 * The reasons for a refusal. Each has a stable name for scripts and workflows, retry advice for the
 * caller, and a command-line exit code. The comments on the constants are published in
 * docs/reference/errors.md.
 */
public enum ErrorCode {
  /** Another run or operation is already working on the volume. */
  ALREADY_RUNNING(RetryAdvice.REFUSE, 7),
  /** The same operation id or workflow id was used before with different input. */
  INPUT_MISMATCH(RetryAdvice.REFUSE, 7),
  /** The command's epoch is lower than the highest epoch that the server has seen. */
  FENCED(RetryAdvice.FENCED, 7),
  /** Another run has taken over the reservation; this run undoes nothing. */
  SUPERSEDED(RetryAdvice.FENCED, 7),
  /** Retention conflicts with another operation; whichever started later waits. */
  BUSY(RetryAdvice.RETRY, 7),
  /** The point is held by a run, a replication or an export, or too many points are held. */
  HELD(RetryAdvice.REFUSE, 7),
  /** The point is locked until a later time. */
  LOCKED(RetryAdvice.REFUSE, 7),
  /** The file or device is already in use on this host. Paths cannot be shared. */
  IN_USE(RetryAdvice.REFUSE, 7),
  /** Old data is not removed because the clocks of two servers differ too much. */
  CLOCK_SKEW(RetryAdvice.REFUSE, 7),
  /** The record has been modified since it was read. */
  VERSION_CONFLICT(RetryAdvice.REFUSE, 7),

  /**
   * Other servers have a conflicting log for the storage server's session, or no longer accept that
   * session's log. The storage server starts a new session.
   */
  LOG_DIVERGED(RetryAdvice.REFUSE, 4),
  /**
   * The storage server's disk was rolled back: other servers have newer writes to the volume. An
   * operator has to choose which data to keep.
   */
  SOURCE_OUTDATED(RetryAdvice.REFUSE, 4),
  /**
   * The two servers belong to different histories of the group, or the catalog's files were rolled
   * back. An operator has to decide which history to keep.
   */
  HISTORY_DIVERGED(RetryAdvice.RETRY, 4),
  /** The run or operation was cancelled. */
  CANCELLED(RetryAdvice.REFUSE, 5),
  /** The catalog or the server has no volume with this name. */
  UNKNOWN_VOLUME(RetryAdvice.REFUSE, 6),
  /** The group has no such server. */
  UNKNOWN_SERVER(RetryAdvice.REFUSE, 6),
  /** The server has no record of the operation. */
  UNKNOWN_OPERATION(RetryAdvice.REFUSE, 6),
  /** The worker does not know this workflow type. */
  UNKNOWN_WORKFLOW(RetryAdvice.REFUSE, 6),
  /** A file, run, schedule or other named object does not exist. */
  NOT_FOUND(RetryAdvice.REFUSE, 6),
  /** No restore point matches the request. */
  POINT_NOT_FOUND(RetryAdvice.REFUSE, 13),
  /** The log up to the point was discarded, and no server has a copy. */
  NEVER_RESTORABLE(RetryAdvice.REFUSE, 13),
  /** Something with this name already exists. */
  ALREADY_EXISTS(RetryAdvice.REFUSE, 4),
  /** The state of the volume, or a running operation, does not allow this. */
  WRONG_STATE(RetryAdvice.REFUSE, 4),
  /** The target already contains data. */
  NOT_EMPTY(RetryAdvice.REFUSE, 4),
  /** The target, device or log is too small. */
  TOO_SMALL(RetryAdvice.REFUSE, 4),
  /** There are too few archives in distinct locations to hold the volume's copies. */
  TOO_FEW_ARCHIVES(RetryAdvice.REFUSE, 4),
  /** The path cannot be used: for example, it is a directory, or the server cannot access it. */
  UNUSABLE_PATH(RetryAdvice.REFUSE, 4),
  /** A volume cannot shrink, because data after the new end would be lost. */
  WOULD_SHRINK(RetryAdvice.REFUSE, 4),
  /** The target is no longer the file or device that the operation wrote to earlier. */
  TARGET_CHANGED(RetryAdvice.REFUSE, 4),
  /** The operation requires a logged volume. */
  NEEDS_LOG(RetryAdvice.REFUSE, 4),
  /** No restore point exists for a hash backup to compare against. */
  NEEDS_FULL_BACKUP(RetryAdvice.REFUSE, 4),
  /** No part of the log is missing, so a hash backup is not needed. */
  LOG_INTACT(RetryAdvice.REFUSE, 4),
  /** No archive receives this volume's log, so no snapshot would be restorable. */
  NOT_PROTECTED(RetryAdvice.REFUSE, 4),
  /** The volume's newest point cannot be deleted. */
  NEWEST_POINT(RetryAdvice.REFUSE, 4),

  /** A run uses a path that no operator has permitted; the run waits for approval. */
  PATH_NOT_APPROVED(RetryAdvice.RETRY, 12),
  /** The caller's certificate, key or signature does not permit this. */
  NOT_AUTHORISED(RetryAdvice.REFUSE, 12),
  /** The operation needs an operator's signed approval. */
  GRANT_REQUIRED(RetryAdvice.REFUSE, 12),
  /** The server, certificate or file belongs to another group. */
  WRONG_GROUP(RetryAdvice.REFUSE, 12),
  /** The command line or the run's input is invalid. */
  BAD_INPUT(RetryAdvice.REFUSE, 2),
  /** This release, server or host does not support the request. */
  UNSUPPORTED(RetryAdvice.REFUSE, 4),
  /** There is not enough disk space. */
  NO_SPACE(RetryAdvice.RETRY, 1),
  /** The volume's file or device cannot be read. */
  SOURCE_UNREADABLE(RetryAdvice.RETRY, 1),
  /** The source is smaller than the volume. */
  SOURCE_TOO_SMALL(RetryAdvice.REFUSE, 1),
  /** The source is larger than the volume, or does not end on a sector boundary. */
  SOURCE_TOO_LARGE(RetryAdvice.REFUSE, 1),
  /** The source is a file that has grown. The next backup adopts the new size. */
  SOURCE_GREW(RetryAdvice.REFUSE, 1),
  /** The source's path no longer refers to the recorded file or device. */
  SOURCE_REPLACED(RetryAdvice.REFUSE, 1),
  /** The source changed while it was being read, so no restore point was created. */
  SOURCE_CHANGED(RetryAdvice.REFUSE, 1),
  /** Some requests in a batch failed. The message gives the reason for each failure. */
  PARTIAL_FAILURE(RetryAdvice.REFUSE, 3),
  /**
   * A drill started a VM that has no agent to confirm the boot, or a bucket's listing was too
   * incomplete to delete anything safely.
   */
  NOT_CONFIRMED(RetryAdvice.REFUSE, 3),
  /** A verification found a difference, or a drill failed. */
  VERIFICATION_FAILED(RetryAdvice.REFUSE, 9),
  /** Stored or received data is damaged. */
  CORRUPT(RetryAdvice.REFUSE, 9),
  /** The server failed because of a bug or a fault on its host. See its log for details. */
  SERVER_FAILED(RetryAdvice.RETRY, 1),
  /** The run has ended, but Temporal lost its result. */
  OUTCOME_UNKNOWN(RetryAdvice.REFUSE, 1),
  /** A server, a bucket or Temporal cannot be reached. */
  UNREACHABLE(RetryAdvice.RETRY, 8),
  /** The server is still starting. */
  STARTING(RetryAdvice.RETRY, 8),
  /** An archive is still waiting for a bucket's answer. Repeating the command picks it up. */
  PENDING(RetryAdvice.RETRY, 8),
  /** An unknown code from a newer release. */
  @JsonEnumDefaultValue
  OTHER(RetryAdvice.REFUSE, 1);

  /** The advice for the caller. */
  public enum RetryAdvice {
    /** The cause may be transient: retry after a delay. */
    RETRY,
    /** Retrying the same request would give the same result. */
    REFUSE,
    /** A newer run has taken over: stop, and undo nothing. */
    FENCED
  }

  private final RetryAdvice retryAdvice;
  private final int exitCode;

  ErrorCode(RetryAdvice retryAdvice, int exitCode) {
    this.retryAdvice = retryAdvice;
    this.exitCode = exitCode;
  }

  public RetryAdvice retryAdvice() {
    return retryAdvice;
  }

  /** An exception with this code. The message is one sentence, without a full stop. */
  public BackstayException exception(String message) {
    return new BackstayException(ErrorInfo.of(this, message));
  }

  public int exitCode() {
    return exitCode;
  }

  @JsonValue
  public String externalName() {
    return name().toLowerCase(Locale.ROOT).replace('_', '-');
  }

  /** The code with the given name; {@link #OTHER} for a name from a newer release. */
  @JsonCreator
  public static ErrorCode fromExternalName(String word) {
    return Arrays.stream(values())
        .filter(code -> code.externalName().equals(word))
        .findFirst()
        .orElse(OTHER);
  }
}
