package io.backstay.platform;

import java.time.Duration;
import java.time.Instant;
import java.util.Optional;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Background work that is repeated until it is stopped. An exception never ends it: the failure is
 * logged at a limited rate, and the task runs again. If it keeps failing or hangs, {@code doctor}
 * reports it through the process's {@link TaskFailureMonitor}.
 *
 * <p>Configure a task before starting it. After that, it is thread-safe.
 */
public final class PeriodicTask {
  /** Shorter failures are normal while another server restarts. */
  static final Duration REPORT_AFTER = Duration.ofMinutes(1);

  static final Duration HUNG_AFTER = Duration.ofMinutes(15);
  static final Duration LOG_INTERVAL = Duration.ofMinutes(10);

  private static final Logger LOG = LoggerFactory.getLogger(PeriodicTask.class);

  /** One run of a task. */
  public interface Body {
    void run() throws Exception;
  }

  /** A wall-clock time for reports, with its monotonic time for measuring durations. */
  private record Timestamp(Instant time, long nanos) {}

  private record FailureStreak(Timestamp since, long lastNanos, String reason) {}

  private final Env env;
  private final String name;
  private final Supplier<Duration> interval;
  private final Body body;
  private final WakeSignal wakeUp;
  private Optional<Duration> retryDelay = Optional.empty();
  private boolean mayRunLong;
  private long failures;
  private long nextLogNanos;
  private long idleSinceNanos;
  private volatile Optional<Timestamp> running = Optional.empty();
  private volatile Optional<FailureStreak> failing = Optional.empty();
  private volatile Optional<Thread> thread = Optional.empty();
  private volatile boolean isStopped;

  /**
   * @param name completes the sentence "could not ...", such as "purge deleted data"
   * @param interval the pause between the end of a run and the start of the next
   */
  public PeriodicTask(Env env, String name, Duration interval, Body body) {
    this(env, name, () -> interval, body);
  }

  /** For a task whose interval changes. The supplier is called before each pause. */
  public PeriodicTask(Env env, String name, Supplier<Duration> interval, Body body) {
    this.env = env;
    this.name = name;
    this.interval = interval;
    this.body = body;
    this.wakeUp = env.newSignal();
    this.nextLogNanos = env.nanoTime();
    this.idleSinceNanos = nextLogNanos;
  }

  /** Uses this pause instead of the interval after a failure. */
  public PeriodicTask withRetryDelay(Duration delay) {
    retryDelay = Optional.of(delay);
    return this;
  }

  /** Declares that a run may take hours, so that it is never reported as hung. */
  public PeriodicTask withoutHangDetection() {
    mayRunLong = true;
    return this;
  }

  /**
   * Starts a virtual thread. The first run is after one interval, unless {@link #wake} was called.
   */
  public PeriodicTask start() {
    thread = Optional.of(env.startVirtualThread(name, this::loop));
    return this;
  }

  /** Like {@link #start}, but the first run is immediate. */
  public PeriodicTask startNow() {
    wake();
    return start();
  }

  /** Like {@link #start}, for a task that may block in the kernel, such as on a hung disk. */
  public PeriodicTask startOnPlatformThread() {
    thread = Optional.of(env.startPlatformThread(name, this::loop));
    return this;
  }

  /** Tells hang detection that a long run is making progress. Call it from the task's body. */
  public void heartbeat() {
    if (running.isPresent()) running = Optional.of(now());
  }

  /** Ends the current pause, or skips the next one if the task is running. */
  public void wake() {
    wakeUp.signal();
  }

  /** Prevents further runs. A run in progress continues. */
  public void stop() {
    isStopped = true;
    wakeUp.signal();
    env.taskMonitor().ifPresent(monitor -> monitor.remove(this));
  }

  /** Like {@link #stop}, but also interrupts a run in progress. */
  public void cancel() {
    stop();
    thread.ifPresent(Thread::interrupt);
  }

  /** Like {@link #stop}, but waits for a run in progress. */
  public void stopAndWait() throws InterruptedException {
    stop();
    if (thread.isPresent()) thread.get().join();
  }

  private void loop() {
    try {
      while (!isStopped) {
        wakeUp.await(retryDelay.filter(_ -> failing.isPresent()).orElseGet(interval));
        if (!isStopped) run();
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } finally {
      env.taskMonitor().ifPresent(monitor -> monitor.remove(this));
    }
  }

  /**
   * Runs a task that was not started on the caller's thread, if its interval has passed since the
   * last run. This lets one thread run several tasks that must not overlap.
   */
  public void runIfDue() throws InterruptedException {
    if (env.nanoTime() - idleSinceNanos >= interval.get().toNanos()) run();
  }

  private void run() throws InterruptedException {
    env.taskMonitor().ifPresent(monitor -> monitor.add(this));
    running = Optional.of(now());
    try {
      body.run();
      failing = Optional.empty();
    } catch (InterruptedException e) {
      throw e;
    } catch (Exception | LinkageError | StackOverflowError | AssertionError e) {
      recordFailure(e);
    } finally {
      running = Optional.empty();
      idleSinceNanos = env.nanoTime();
    }
  }

  private void recordFailure(Throwable cause) {
    Timestamp now = now();
    failures++;
    failing =
        Optional.of(
            new FailureStreak(
                failing.map(FailureStreak::since).orElse(now),
                now.nanos(),
                TaskFailureMonitor.describeCause(cause)));
    if (isStopped || now.nanos() - nextLogNanos < 0) return;
    nextLogNanos = now.nanos() + LOG_INTERVAL.toNanos();
    LOG.warn("could not {} (failure {}); retrying", name, failures, cause);
  }

  /** Present if all runs have failed for a minute, or if the current run seems to hang. */
  Optional<TaskFailure> failure() {
    return running
        .filter(start -> !mayRunLong && env.nanoTime() - start.nanos() >= HUNG_AFTER.toNanos())
        .map(start -> new TaskFailure(name, start.time(), "the attempt has not returned"))
        .or(() ->
            failing
                .filter(last -> last.lastNanos() - last.since().nanos() >= REPORT_AFTER.toNanos())
                .map(last -> new TaskFailure(name, last.since().time(), last.reason())));
  }

  private Timestamp now() {
    return new Timestamp(env.now(), env.nanoTime());
  }
}
