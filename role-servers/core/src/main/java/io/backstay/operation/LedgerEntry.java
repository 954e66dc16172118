package io.backstay.operation;

import io.backstay.model.ErrorInfo;
import io.backstay.model.OperationReport;
import io.backstay.model.OperationReport.State;
import io.backstay.model.RequestingRun;
import io.backstay.model.WaitReason;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.wire.Cbor;
import io.backstay.wire.Command;
import io.backstay.wire.CrashStatus;
import java.time.Instant;
import java.util.Objects;
import java.util.Optional;

/**
 * One operation in the ledger of a volume, with its state and result. The entry is committed in the
 * same metadata write as the operation's effect.
 *
 * @param operation original run id + "/" + step
 * @param work the original request; its grant is checked once, and is ignored when requests are
 *     compared
 * @param epoch the epoch of the run's reservation; 0 if the operation uses a hold instead
 * @param requester the run that sent the last start command
 * @param result present when DONE
 * @param error present when REFUSED
 */
public record LedgerEntry(
    String operation,
    Work work,
    long epoch,
    RequestingRun requester,
    State state,
    Progress progress,
    Instant started,
    Instant changed,
    Optional<WorkResult> result,
    Optional<ErrorInfo> error) {

  /**
   * Byte counts as in {@link OperationReport}.
   *
   * @param movedUpTo all data before this offset has been transferred at least once; further
   *     transfers below it are repeats
   * @param startedAt offset at which the first attempt started; above 0 if it resumed a partial
   *     image
   */
  public record Progress(
      long bytesDone,
      long bytesTotal,
      long bytesSent,
      long bytesResent,
      long movedUpTo,
      Optional<Long> startedAt) {
    public static final Progress NONE = new Progress(0, 0, 0, 0, 0, Optional.empty());
  }

  public LedgerEntry {
    Objects.requireNonNull(operation, "operation");
    Objects.requireNonNull(work, "work");
    Objects.requireNonNull(requester, "requester");
    Objects.requireNonNull(state, "state");
    Objects.requireNonNull(progress, "progress");
    Objects.requireNonNull(started, "started");
    Objects.requireNonNull(changed, "changed");
  }

  static LedgerEntry begin(Command.StartOperation start, Instant now) {
    return new LedgerEntry(
        start.operation(),
        start.work(),
        start.epoch(),
        start.requester(),
        State.RUNNING,
        Progress.NONE,
        now,
        now,
        Optional.empty(),
        Optional.empty());
  }

  LedgerEntry with(Progress newProgress, Instant now) {
    return new LedgerEntry(
        operation, work, epoch, requester, state, newProgress, started, now, result, error);
  }

  LedgerEntry with(State newState, Instant now) {
    return new LedgerEntry(
        operation, work, epoch, requester, newState, progress, started, now, result, error);
  }

  LedgerEntry withResult(WorkResult done, Instant now) {
    return new LedgerEntry(
        operation,
        work,
        epoch,
        requester,
        State.DONE,
        progress,
        started,
        now,
        Optional.of(done),
        error);
  }

  /** Records damage that the server has found without being asked. */
  public static LedgerEntry ofDetectedDamage(
      Command.StartOperation start, ErrorInfo damage, Instant now) {
    return begin(start, now).withError(damage, now);
  }

  LedgerEntry withError(ErrorInfo reason, Instant now) {
    return new LedgerEntry(
        operation,
        work,
        epoch,
        requester,
        State.REFUSED,
        progress,
        started,
        now,
        result,
        Optional.of(reason));
  }

  /** A number that increases with durable progress, even across restarts. */
  long progressPosition() {
    return countsFromZero() ? changed.toEpochMilli() : progress.bytesDone();
  }

  /** Whether each attempt counts bytes from zero, even though it does only the remaining work. */
  boolean countsFromZero() {
    return switch (work.kind()) {
      case MERGE, RETAIN, REPLICATE, BUCKET -> true;
      default -> false;
    };
  }

  CrashStatus.ResumableWork toResumedWork(String volume) {
    return new CrashStatus.ResumableWork(
        work.kind().externalName(), volume, requester.workflowId());
  }

  boolean hasSameWork(Work other) {
    return Cbor.hash(work.withoutGrant()).equals(Cbor.hash(other.withoutGrant()));
  }

  OperationReport toReport(String volume, String server) {
    return toReport(volume, server, "", Optional.empty(), Optional.empty());
  }

  OperationReport toReport(
      String volume,
      String server,
      String step,
      Optional<WaitReason> waiting,
      Optional<OperationReport.AttemptFailure> obstacle) {
    return new OperationReport(
        operation,
        work.kind(),
        volume,
        server,
        state,
        step,
        progress.bytesDone,
        progress.bytesTotal,
        progress.bytesSent,
        progress.bytesResent,
        started,
        changed,
        waiting,
        result,
        error,
        requester,
        obstacle);
  }

  /**
   * Whether this entry records the failure of a run other than the asking one, such as one from
   * before a reset. The cause may since have been fixed, so the work is repeated. A retry by the
   * same run just gets the response it missed.
   */
  boolean isFailureOfEarlierRun(RequestingRun requesting) {
    return (state == State.REFUSED || state == State.CANCELLED) && !requester.equals(requesting);
  }
}
