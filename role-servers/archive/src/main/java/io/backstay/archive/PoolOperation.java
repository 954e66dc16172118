package io.backstay.archive;

import io.backstay.model.OperationKind;
import io.backstay.model.OperationReport;
import io.backstay.model.OperationReport.State;
import io.backstay.model.PoolWork;
import io.backstay.model.Refusal;
import io.backstay.model.Waiting;
import io.backstay.model.WorkResult;
import io.backstay.seam.Guard;
import io.backstay.seam.Time;
import io.backstay.wire.Command;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.Optional;

/** The progress and the outcome of one operation on a pool. Thread-safe. */
final class PoolOperation {
  private final Command.Start start;
  private final String archive;
  private final Time time;
  private final Instant started;
  private final Guard lock = new Guard();
  private Instant lastProgress;
  private long bytesDone;
  private long bytesTotal;
  private Optional<Waiting> waiting = Optional.empty();
  private State state = State.RUNNING;
  private Optional<WorkResult> result = Optional.empty();
  private Optional<Refusal> refusal = Optional.empty();

  PoolOperation(Command.Start start, String archive, Time time) {
    this.start = start;
    this.archive = archive;
    this.time = time;
    this.started = time.now();
    this.lastProgress = started;
  }

  void progress(long done, long total) {
    try (var _ = lock.hold()) {
      if (done != bytesDone) lastProgress = time.now();
      bytesDone = done;
      bytesTotal = Math.max(done, total);
      waiting = Optional.empty();
    }
  }

  /** Returns how long the operation has been waiting. */
  Duration waitFor(String cause) {
    try (var _ = lock.hold()) {
      Instant since =
          waiting.map(Waiting::since).orElse(time.now().truncatedTo(ChronoUnit.SECONDS));
      waiting = Optional.of(new Waiting(Optional.empty(), since, cause));
      return Duration.between(since, time.now());
    }
  }

  void finish(WorkResult found) {
    end(State.DONE, Optional.of(found), Optional.empty());
  }

  void refuse(Refusal why) {
    end(State.REFUSED, Optional.empty(), Optional.of(why));
  }

  OperationReport cancel() {
    end(State.CANCELLED, Optional.empty(), Optional.empty());
    return report();
  }

  /** The first outcome counts. */
  private void end(State outcome, Optional<WorkResult> found, Optional<Refusal> why) {
    try (var _ = lock.hold()) {
      if (state != State.RUNNING) return;
      state = outcome;
      result = found;
      refusal = why;
      waiting = Optional.empty();
    }
  }

  boolean isRunning() {
    try (var _ = lock.hold()) {
      return state == State.RUNNING;
    }
  }

  /** Whether the command repeats a failed operation for a run that was reset (rule K3). */
  boolean isFailureBefore(Command.Start again) {
    try (var _ = lock.hold()) {
      return (state == State.REFUSED || state == State.CANCELLED)
          && !again.asker().equals(start.asker());
    }
  }

  OperationReport report() {
    try (var _ = lock.hold()) {
      return new OperationReport(
          start.operation(),
          OperationKind.POOL,
          archive,
          archive,
          state,
          start.work() instanceof PoolWork.ChangeDisk ? "rebuilding" : "reading",
          bytesDone,
          bytesTotal,
          0,
          0,
          started,
          lastProgress,
          waiting,
          result,
          refusal,
          start.asker(),
          Optional.empty());
    }
  }
}
