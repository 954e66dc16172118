package io.backstay.operation;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.OperationReport;
import io.backstay.model.WaitReason;
import io.backstay.platform.Env;
import io.backstay.platform.WakeSignal;
import io.backstay.server.CrashLoopBreaker;
import io.backstay.transfer.TransferListener;
import io.backstay.wire.UnreachableException;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.Optional;
import java.util.concurrent.CountDownLatch;

/**
 * A running operation: its progress, why it is waiting, and any request to stop. It never stops in
 * the middle of a write, only at a {@link #throwIfStopped} or when a resource that it is blocked on
 * is closed ({@link #closeOnStop}).
 */
public final class RunningOperation implements TransferListener {

  enum StopReason {
    CANCELLED,
    SUPERSEDED,
    PARKED,
    /** The server is stopping: the entry stays RUNNING and is resumed after the restart. */
    SHUTDOWN
  }

  private final Env env;
  private final String volume;
  private final WakeSignal wake;
  private final LedgerEntry ledgerEntry;
  private final CrashLoopBreaker.TrackedWork crashTracker;
  private long watchedNanos;
  private long done;
  private long total;
  private long sent;
  private long resent;
  private long movedUpTo;
  private Optional<Long> startOffset;
  private Instant lastProgress;
  private String step = "starting";
  private Optional<WaitReason> waitReason = Optional.empty();
  private Optional<OperationReport.AttemptFailure> obstacle = Optional.empty();
  private long blockedAtBytes;
  private Optional<StopReason> stop = Optional.empty();
  private boolean isServerStopping;
  private Optional<AutoCloseable> interruptible = Optional.empty();
  private final CountDownLatch finished = new CountDownLatch(1);

  RunningOperation(
      Env env, String volume, LedgerEntry ledgerEntry, CrashLoopBreaker.TrackedWork crashTracker) {
    this.crashTracker = crashTracker;
    this.env = env;
    this.volume = volume;
    this.ledgerEntry = ledgerEntry;
    this.done = ledgerEntry.progress().bytesDone();
    this.total = ledgerEntry.progress().bytesTotal();
    this.sent = ledgerEntry.progress().bytesSent();
    this.resent = ledgerEntry.progress().bytesResent();
    this.movedUpTo = ledgerEntry.progress().movedUpTo();
    this.startOffset = ledgerEntry.progress().startedAt();
    this.lastProgress = ledgerEntry.changed();
    this.watchedNanos = env.nanoTime();
    this.wake = env.newSignal();
  }

  public String operationId() {
    return ledgerEntry.operation();
  }

  public String volume() {
    return volume;
  }

  public LedgerEntry ledgerEntry() {
    return ledgerEntry;
  }

  CrashLoopBreaker.TrackedWork crashTracker() {
    return crashTracker;
  }

  /** Time since the operation first started, including any server downtime. */
  public double elapsedSeconds() {
    return Duration.between(ledgerEntry.started(), env.now()).toMillis() / 1000.0;
  }

  synchronized LedgerEntry currentEntry() {
    return ledgerEntry.with(
        new LedgerEntry.Progress(done, total, sent, resent, movedUpTo, startOffset), lastProgress);
  }

  public synchronized long bytesSent() {
    return sent;
  }

  /** Payload bytes transferred by this process, not counting earlier processes. */
  synchronized long bytesSentByProcess() {
    return sent - ledgerEntry.progress().bytesSent();
  }

  public synchronized long bytesResent() {
    return resent;
  }

  /** Sets the description of the current step. */
  public synchronized void setStep(String now, long bytesTotal) {
    step = now;
    total = bytesTotal;
  }

  /** The offset at which the first attempt started. */
  public synchronized long startOffset() {
    return startOffset.orElse(0L);
  }

  /** All data before this offset is durable, even across a server restart. */
  public synchronized long durableUpTo() {
    return done;
  }

  /** Called when an attempt starts at this offset. All data before it is durable. */
  public void beginAttemptAtOffset(long offset) {
    if (!ledgerEntry.countsFromZero()) crashTracker.recordResumePosition(offset);
    recordStart(offset);
  }

  private synchronized void recordStart(long offset) {
    if (startOffset.isEmpty()) startOffset = Optional.of(offset);
    movedUpTo = Math.max(movedUpTo, offset);
    done = offset;
    waitReason = Optional.empty();
  }

  @Override
  public synchronized void onTransferred(long upTo, long bytes) {
    sent += bytes;
    if (upTo <= movedUpTo) resent += bytes;
    movedUpTo = Math.max(movedUpTo, upTo);
  }

  @Override
  public synchronized void onDurable(long upTo) {
    if (upTo == done) return;
    done = upTo;
    lastProgress = env.now();
    waitReason = Optional.empty();
  }

  @Override
  public synchronized void throwIfStopped() throws BackstayException {
    if (stop.isEmpty()) return;
    throw new BackstayException(
        switch (stop.get()) {
          case CANCELLED, PARKED, SHUTDOWN ->
              ErrorInfo.of(ErrorCode.CANCELLED, "the operation was stopped: " + stop.get());
          case SUPERSEDED ->
              ErrorInfo.of(
                      ErrorCode.SUPERSEDED, "a run with a higher epoch has taken over the volume")
                  .attempted(operationId());
        });
  }

  /**
   * Registers an object that is closed when the operation is told to stop. Replaces any earlier
   * object. If a stop was already requested, the object is closed immediately.
   */
  public void closeOnStop(AutoCloseable closeable) {
    boolean now;
    synchronized (this) {
      interruptible = Optional.of(closeable);
      now = stop.isPresent();
    }
    if (now) close(closeable);
  }

  void stop(StopReason reason) {
    Optional<AutoCloseable> closeable;
    synchronized (this) {
      isServerStopping |= reason == StopReason.SHUTDOWN;
      closeable = stop.isPresent() ? Optional.empty() : interruptible;
      if (stop.isEmpty()) stop = Optional.of(reason);
    }
    wake.signal();
    closeable.ifPresent(RunningOperation::close);
  }

  private static void close(AutoCloseable closeable) {
    try {
      closeable.close();
    } catch (Exception e) {
      // The object is closed only to wake blocked threads, so errors do not matter.
    }
  }

  /** Whether the server is stopping, even if a cancel or other stop request came first. */
  synchronized boolean isServerStopping() {
    return isServerStopping;
  }

  synchronized Optional<StopReason> stopReason() {
    return stop;
  }

  /** Reports the reason, then sleeps until the delay expires or the operation must stop. */
  void awaitRetry(String cause, Duration delay) throws InterruptedException {
    awaitRetry(Optional.empty(), cause, delay);
  }

  /** Reports a failed attempt, then sleeps until the delay expires or the operation must stop. */
  void awaitRetry(Throwable failure, Duration delay) throws InterruptedException {
    awaitRetry(
        UnreachableException.serverOf(failure), UnreachableException.reasonOf(failure), delay);
  }

  private void awaitRetry(Optional<String> server, String cause, Duration delay)
      throws InterruptedException {
    synchronized (this) {
      if (waitReason
          .filter(known -> known.server().equals(server) && known.cause().equals(cause))
          .isEmpty())
        waitReason =
            Optional.of(new WaitReason(server, env.now().truncatedTo(ChronoUnit.SECONDS), cause));
    }
    wake.await(delay);
  }

  /** The obstacle is reported until the operation makes progress or fails in a different way. */
  synchronized void setBlockingFailure(Optional<OperationReport.AttemptFailure> found) {
    obstacle = found;
    blockedAtBytes = currentEntry().progress().bytesDone();
  }

  synchronized OperationReport report(String server) {
    LedgerEntry now = currentEntry();
    if (now.progress().bytesDone() > blockedAtBytes) obstacle = Optional.empty();
    return now.toReport(volume(), server, step(), waitReason, obstacle);
  }

  synchronized void stopWaiting() {
    waitReason = Optional.empty();
  }

  synchronized void markWatched() {
    watchedNanos = env.nanoTime();
  }

  synchronized boolean wasWatchedWithin(Duration duration) {
    return env.nanoTime() - watchedNanos < duration.toNanos();
  }

  synchronized String step() {
    return step;
  }

  synchronized Optional<WaitReason> waitReason() {
    return waitReason;
  }

  void markFinished() {
    finished.countDown();
  }

  boolean isFinished() {
    return finished.getCount() == 0;
  }

  void awaitFinished() throws InterruptedException {
    finished.await();
  }
}
