package io.backstay.volume;

import io.backstay.model.OperationReport;
import io.backstay.model.OperationReport.State;
import io.backstay.model.Refusal;
import io.backstay.model.RequestingRun;
import io.backstay.model.Waiting;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.wire.Cbor;
import io.backstay.wire.Command;
import io.backstay.wire.Stability;
import java.time.Instant;
import java.util.Objects;
import java.util.Optional;

/**
 * One operation in the ledger of a volume, with its state and result. The entry is committed in the
 * same metadata write as the operation's effect (rule K3).
 *
 * @param operation original run id + "/" + step
 * @param work the original request; its grant is checked once, and is ignored when requests are
 *     compared
 * @param epoch the epoch of the run's reservation; 0 if the operation uses a hold instead
 * @param asker the run that sent the last start command
 * @param result present when DONE
 * @param refusal present when REFUSED
 */
public record LedgerEntry(
    String operation,
    Work work,
    long epoch,
    RequestingRun asker,
    State state,
    Progress progress,
    Instant started,
    Instant changed,
    Optional<WorkResult> result,
    Optional<Refusal> refusal) {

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
    Objects.requireNonNull(asker, "asker");
    Objects.requireNonNull(state, "state");
    Objects.requireNonNull(progress, "progress");
    Objects.requireNonNull(started, "started");
    Objects.requireNonNull(changed, "changed");
  }

  static LedgerEntry begin(Command.Start start, Instant now) {
    return new LedgerEntry(
        start.operation(),
        start.work(),
        start.epoch(),
        start.asker(),
        State.RUNNING,
        Progress.NONE,
        now,
        now,
        Optional.empty(),
        Optional.empty());
  }

  LedgerEntry with(Progress newProgress, Instant now) {
    return new LedgerEntry(
        operation, work, epoch, asker, state, newProgress, started, now, result, refusal);
  }

  LedgerEntry with(State newState, Instant now) {
    return new LedgerEntry(
        operation, work, epoch, asker, newState, progress, started, now, result, refusal);
  }

  LedgerEntry done(WorkResult done, Instant now) {
    return new LedgerEntry(
        operation,
        work,
        epoch,
        asker,
        State.DONE,
        progress,
        started,
        now,
        Optional.of(done),
        refusal);
  }

  /** Records damage that the server has found without being asked. */
  public static LedgerEntry found(Command.Start start, Refusal damage, Instant now) {
    return begin(start, now).refused(damage, now);
  }

  LedgerEntry refused(Refusal why, Instant now) {
    return new LedgerEntry(
        operation,
        work,
        epoch,
        asker,
        State.REFUSED,
        progress,
        started,
        now,
        result,
        Optional.of(why));
  }

  /** A number that increases with durable progress, even across restarts (rule G6). */
  long position() {
    return countsFromZero() ? changed.toEpochMilli() : progress.bytesDone();
  }

  /** Whether each attempt counts bytes from zero, even though it does only the remaining work. */
  boolean countsFromZero() {
    return switch (work.kind()) {
      case MERGE, RETAIN, REPLICATE, BUCKET -> true;
      default -> false;
    };
  }

  Stability.Resumed resumed(String volume) {
    return new Stability.Resumed(work.kind().word(), volume, asker.workflowId());
  }

  boolean hasSameWork(Work other) {
    return Cbor.hash(work.withoutGrant()).equals(Cbor.hash(other.withoutGrant()));
  }

  OperationReport report(String volume, String server) {
    return report(volume, server, "", Optional.empty(), Optional.empty());
  }

  OperationReport report(
      String volume,
      String server,
      String step,
      Optional<Waiting> waiting,
      Optional<OperationReport.Obstacle> obstacle) {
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
        refusal,
        asker,
        obstacle);
  }

  /**
   * Whether this entry records the failure of a run other than the asking one, such as one from
   * before a reset. The cause may since have been fixed, so the work is repeated. A retry by the
   * same run just gets the response it missed.
   */
  boolean isFailureOfEarlierRun(RequestingRun asking) {
    return (state == State.REFUSED || state == State.CANCELLED) && !asker.equals(asking);
  }
}
