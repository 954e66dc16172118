package io.backstay.volume;

import io.backstay.model.OperationReport;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Waiting;
import io.backstay.seam.Gate;
import io.backstay.seam.Time;
import io.backstay.server.CrashGuard;
import io.backstay.transfer.Transfer;
import io.backstay.wire.UnreachableException;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.Optional;
import java.util.concurrent.CountDownLatch;

/**
 * A running operation: its progress, why it is waiting, and any request to stop. It never stops in
 * the middle of a write, only at a {@link #checkpoint} or when a resource that it is blocked on is
 * closed ({@link #whenStopped}).
 */
public final class RunningOperation implements Transfer {

  enum Stop {
    CANCELLED,
    SUPERSEDED,
    PARKED,
    /** The server is stopping: the entry stays RUNNING and is resumed after the restart. */
    SERVER
  }

  private final Time time;
  private final String volume;
  private final Gate wake;
  private final LedgerEntry entry;
  private final CrashGuard.Watched crashes;
  private long watchedNanos;
  private long done;
  private long total;
  private long sent;
  private long resent;
  private long movedUpTo;
  private Optional<Long> startedAt;
  private Instant lastProgress;
  private String step = "starting";
  private Optional<Waiting> waiting = Optional.empty();
  private Optional<OperationReport.Obstacle> obstacle = Optional.empty();
  private long blockedAtBytes;
  private Optional<Stop> stop = Optional.empty();
  private boolean serverStops;
  private Optional<AutoCloseable> interruptible = Optional.empty();
  private final CountDownLatch over = new CountDownLatch(1);

  RunningOperation(Time time, String volume, LedgerEntry entry, CrashGuard.Watched crashes) {
    this.crashes = crashes;
    this.time = time;
    this.volume = volume;
    this.entry = entry;
    this.done = entry.progress().bytesDone();
    this.total = entry.progress().bytesTotal();
    this.sent = entry.progress().bytesSent();
    this.resent = entry.progress().bytesResent();
    this.movedUpTo = entry.progress().movedUpTo();
    this.startedAt = entry.progress().startedAt();
    this.lastProgress = entry.changed();
    this.watchedNanos = time.nanos();
    this.wake = time.gate();
  }

  public String operation() {
    return entry.operation();
  }

  public String volume() {
    return volume;
  }

  public LedgerEntry entry() {
    return entry;
  }

  CrashGuard.Watched crashes() {
    return crashes;
  }

  /** Time since the operation first started, including any server downtime. */
  public double seconds() {
    return Duration.between(entry.started(), time.now()).toMillis() / 1000.0;
  }

  synchronized LedgerEntry current() {
    return entry.with(
        new LedgerEntry.Progress(done, total, sent, resent, movedUpTo, startedAt), lastProgress);
  }

  public synchronized long bytesSent() {
    return sent;
  }

  /** Payload bytes transferred by this process, not counting earlier processes. */
  synchronized long bytesMovedHere() {
    return sent - entry.progress().bytesSent();
  }

  public synchronized long bytesResent() {
    return resent;
  }

  /** Sets the description of the current step. */
  public synchronized void step(String now, long bytesTotal) {
    step = now;
    total = bytesTotal;
  }

  /** The offset at which the first attempt started. */
  public synchronized long startedAt() {
    return startedAt.orElse(0L);
  }

  /** All data before this offset is durable, even across a server restart. */
  public synchronized long durableUpTo() {
    return done;
  }

  /** Called when an attempt starts at this offset. All data before it is durable. */
  public void beginAt(long offset) {
    if (!entry.countsFromZero()) crashes.continuesAt(offset);
    began(offset);
  }

  private synchronized void began(long offset) {
    if (startedAt.isEmpty()) startedAt = Optional.of(offset);
    movedUpTo = Math.max(movedUpTo, offset);
    done = offset;
    waiting = Optional.empty();
  }

  @Override
  public synchronized void moved(long upTo, long bytes) {
    sent += bytes;
    if (upTo <= movedUpTo) resent += bytes;
    movedUpTo = Math.max(movedUpTo, upTo);
  }

  @Override
  public synchronized void durable(long upTo) {
    if (upTo == done) return;
    done = upTo;
    lastProgress = time.now();
    waiting = Optional.empty();
  }

  @Override
  public synchronized void checkpoint() throws RefusedException {
    if (stop.isEmpty()) return;
    throw new RefusedException(
        switch (stop.get()) {
          case CANCELLED, PARKED, SERVER ->
              Refusal.of(RefusalCode.CANCELLED, "the operation was stopped: " + stop.get());
          case SUPERSEDED ->
              Refusal.of(
                      RefusalCode.SUPERSEDED, "a run with a higher epoch has taken over the volume")
                  .attempted(operation());
        });
  }

  /**
   * Registers an object that is closed when the operation is told to stop. Replaces any earlier
   * object. If a stop was already requested, the object is closed immediately.
   */
  public void whenStopped(AutoCloseable closeable) {
    boolean now;
    synchronized (this) {
      interruptible = Optional.of(closeable);
      now = stop.isPresent();
    }
    if (now) close(closeable);
  }

  void stop(Stop why) {
    Optional<AutoCloseable> closeable;
    synchronized (this) {
      serverStops |= why == Stop.SERVER;
      closeable = stop.isPresent() ? Optional.empty() : interruptible;
      if (stop.isEmpty()) stop = Optional.of(why);
    }
    wake.open();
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
  synchronized boolean serverStops() {
    return serverStops;
  }

  synchronized Optional<Stop> stopped() {
    return stop;
  }

  /** Reports the reason, then sleeps until the delay expires or the operation must stop. */
  void waitFor(String cause, Duration delay) throws InterruptedException {
    waitFor(Optional.empty(), cause, delay);
  }

  /** Reports a failed attempt, then sleeps until the delay expires or the operation must stop. */
  void waitFor(Throwable failure, Duration delay) throws InterruptedException {
    waitFor(UnreachableException.serverOf(failure), UnreachableException.reasonOf(failure), delay);
  }

  private void waitFor(Optional<String> server, String cause, Duration delay)
      throws InterruptedException {
    synchronized (this) {
      if (waiting
          .filter(known -> known.server().equals(server) && known.cause().equals(cause))
          .isEmpty())
        waiting =
            Optional.of(new Waiting(server, time.now().truncatedTo(ChronoUnit.SECONDS), cause));
    }
    wake.await(delay);
  }

  /** The obstacle is reported until the operation makes progress or fails in a different way. */
  synchronized void blockedBy(Optional<OperationReport.Obstacle> found) {
    obstacle = found;
    blockedAtBytes = current().progress().bytesDone();
  }

  synchronized OperationReport report(String server) {
    LedgerEntry now = current();
    if (now.progress().bytesDone() > blockedAtBytes) obstacle = Optional.empty();
    return now.report(volume(), server, step(), waiting, obstacle);
  }

  synchronized void stopWaiting() {
    waiting = Optional.empty();
  }

  synchronized void watched() {
    watchedNanos = time.nanos();
  }

  synchronized boolean wasWatchedWithin(Duration duration) {
    return time.nanos() - watchedNanos < duration.toNanos();
  }

  synchronized String step() {
    return step;
  }

  synchronized Optional<Waiting> waiting() {
    return waiting;
  }

  void over() {
    over.countDown();
  }

  boolean isOver() {
    return over.getCount() == 0;
  }

  void awaitOver() throws InterruptedException {
    over.await();
  }
}
