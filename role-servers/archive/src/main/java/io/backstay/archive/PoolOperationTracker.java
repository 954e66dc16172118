package io.backstay.archive;

import io.backstay.model.ErrorInfo;
import io.backstay.model.OperationKind;
import io.backstay.model.OperationReport;
import io.backstay.model.OperationReport.State;
import io.backstay.model.PoolWork;
import io.backstay.model.WaitReason;
import io.backstay.model.WorkResult;
import io.backstay.platform.CloseableLock;
import io.backstay.platform.Env;
import io.backstay.wire.Command;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.Optional;

/** The progress and the outcome of one operation on a pool. Thread-safe. */
final class PoolOperationTracker {
  private final Command.StartOperation start;
  private final String archive;
  private final Env env;
  private final Instant started;
  private final CloseableLock lock = new CloseableLock();
  private Instant lastProgress;
  private long bytesDone;
  private long bytesTotal;
  private Optional<WaitReason> waiting = Optional.empty();
  private State state = State.RUNNING;
  private Optional<WorkResult> result = Optional.empty();
  private Optional<ErrorInfo> error = Optional.empty();

  PoolOperationTracker(Command.StartOperation start, String archive, Env env) {
    this.start = start;
    this.archive = archive;
    this.env = env;
    this.started = env.now();
    this.lastProgress = started;
  }

  void recordProgress(long done, long total) {
    try (var _ = lock.acquire()) {
      if (done != bytesDone) lastProgress = env.now();
      bytesDone = done;
      bytesTotal = Math.max(done, total);
      waiting = Optional.empty();
    }
  }

  /** Returns how long the operation has been waiting. */
  Duration markWaiting(String cause) {
    try (var _ = lock.acquire()) {
      Instant since =
          waiting.map(WaitReason::since).orElse(env.now().truncatedTo(ChronoUnit.SECONDS));
      waiting = Optional.of(new WaitReason(Optional.empty(), since, cause));
      return Duration.between(since, env.now());
    }
  }

  void finish(WorkResult found) {
    end(State.DONE, Optional.of(found), Optional.empty());
  }

  void fail(ErrorInfo reason) {
    end(State.REFUSED, Optional.empty(), Optional.of(reason));
  }

  OperationReport cancel() {
    end(State.CANCELLED, Optional.empty(), Optional.empty());
    return report();
  }

  /** The first outcome counts. */
  private void end(State outcome, Optional<WorkResult> found, Optional<ErrorInfo> reason) {
    try (var _ = lock.acquire()) {
      if (state != State.RUNNING) return;
      state = outcome;
      result = found;
      error = reason;
      waiting = Optional.empty();
    }
  }

  boolean isRunning() {
    try (var _ = lock.acquire()) {
      return state == State.RUNNING;
    }
  }

  /** Whether the command repeats a failed operation for a run that was reset. */
  boolean isRetriedBy(Command.StartOperation again) {
    try (var _ = lock.acquire()) {
      return (state == State.REFUSED || state == State.CANCELLED)
          && !again.requester().equals(start.requester());
    }
  }

  OperationReport report() {
    try (var _ = lock.acquire()) {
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
          error,
          start.requester(),
          Optional.empty());
    }
  }
}
