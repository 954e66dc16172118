package io.backstay.volume;

import io.backstay.model.OperationReport;
import io.backstay.model.OperationReport.State;
import io.backstay.model.Refusal;
import io.backstay.model.RequestingRun;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.wire.Cbor;
import io.backstay.wire.Command;
import io.backstay.wire.Stability;
import java.time.Instant;
import java.util.Objects;
import java.util.Optional;

/**
 * One operation in the ledger of a volume, with its state and result. It is committed in the same
 * metadata write as its effect (rule K3).
 *
 * @param operation original run id + "/" + step
 * @param work as it was started; its grant is checked once, and is ignored when two works are
 *     compared
 * @param epoch of the run's reservation; 0 if the operation uses a hold instead
 * @param asker the run that sent the last start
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
   * @param movedUpTo all data before this offset were transferred at least once; further transfers
   *     there are repetitions
   * @param startedAt begin of the first attempt; above 0 if it continued a partial image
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

  /** A number that grows with durable progress, also across restarts (rule G6). */
  long position() {
    return countsFromZero() ? changed.toEpochMilli() : progress.bytesDone();
  }

  /** Whether each attempt counts its bytes from zero, although it only does what is left. */
  boolean countsFromZero() {
    return switch (work.kind()) {
      case MERGE, RETAIN, REPLICATE -> true;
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
      Optional<String> waiting,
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
   * Whether this is the failure of another run than the asking one, for example before a reset.
   * Then its cause may have been removed, and the work is done again. Another attempt of the same
   * run gets the answer that it missed.
   */
  boolean isFailureOfEarlierRun(RequestingRun asking) {
    return (state == State.REFUSED || state == State.CANCELLED) && !asker.equals(asking);
  }
}
