package io.backstay.pool;

import io.backstay.platform.Env;
import io.backstay.platform.WakeSignal;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;

/**
 * Tasks that run on several disks at once, while the caller waits for all of them. The wait ignores
 * interrupts, but abandons a task that hangs. Not thread-safe.
 */
final class DiskFanOut {
  /** A task is abandoned after this many seconds without progress. */
  static final int HANG_SECONDS = 30;

  static final String HANGS = "it has not answered for %d seconds".formatted(HANG_SECONDS);

  private static final Duration TICK = Duration.ofSeconds(1);

  /** Work on one disk. */
  interface Task {
    void run(ByteBuffer scratch) throws IOException;
  }

  private enum JobState {
    QUEUED,
    RUNNING,
    ENDED,
    ABANDONED
  }

  private final WakeSignal allEnded;
  private final List<Job> jobs = new ArrayList<>();
  private final AtomicInteger open = new AtomicInteger(1);

  DiskFanOut(Env env) {
    this.allEnded = env.newSignal();
  }

  /** A task and its outcome, which is known after {@link #await}. */
  final class Job {
    private final DiskExecutor executor;
    private final AtomicReference<JobState> state = new AtomicReference<>(JobState.QUEUED);
    private volatile Throwable thrown;
    private long finishedBefore;
    private int idleSeconds;

    private Job(DiskExecutor executor) {
      this.executor = executor;
    }

    private void run(Task task, ByteBuffer scratch) {
      if (!state.compareAndSet(JobState.QUEUED, JobState.RUNNING)) return;
      try {
        task.run(scratch);
      } catch (IOException | RuntimeException | Error e) {
        thrown = e;
      }
      if (state.compareAndSet(JobState.RUNNING, JobState.ENDED)) countDown();
      else executor.addHungTasks(-1);
    }

    /** Counts seconds instead of reading the clock, so that a suspended host blames no disk. */
    private void tick() {
      JobState now = state.get();
      if (now != JobState.QUEUED && now != JobState.RUNNING) return;
      if (now == JobState.QUEUED && executor.completedCount() != finishedBefore) idleSeconds = 0;
      finishedBefore = executor.completedCount();
      if (++idleSeconds < HANG_SECONDS || !state.compareAndSet(now, JobState.ABANDONED)) return;
      if (now == JobState.RUNNING) executor.addHungTasks(1);
      countDown();
    }

    /** Whether the task may still be running, and so may still use its buffers. */
    boolean isAbandoned() {
      return state.get() == JobState.ABANDONED;
    }

    Optional<IOException> failure() {
      if (isAbandoned()) return Optional.of(new IOException(HANGS));
      return Optional.ofNullable(thrown)
          .map(e -> e instanceof IOException io ? io : new IOException(e));
    }
  }

  Job submit(DiskExecutor executor, Task task) {
    Job job = new Job(executor);
    jobs.add(job);
    open.incrementAndGet();
    executor.submit(scratch -> job.run(task, scratch));
    return job;
  }

  private void countDown() {
    if (open.decrementAndGet() == 0) allEnded.signal();
  }

  /** Waits until every job has ended or is abandoned. Rethrows a task's unchecked exception. */
  void await() {
    boolean interrupted = false;
    for (open.decrementAndGet(); open.get() > 0; ) {
      try {
        if (!allEnded.await(TICK)) jobs.forEach(Job::tick);
      } catch (InterruptedException e) {
        interrupted = true;
      }
    }
    if (interrupted) Thread.currentThread().interrupt();
    for (Job job : jobs) {
      if (job.thrown instanceof RuntimeException bug) throw bug;
      if (job.thrown instanceof Error error) throw error;
    }
  }

  /** Runs one task and waits for it. */
  static void run(DiskExecutor executor, Env env, Task task) throws IOException {
    DiskFanOut fanOut = new DiskFanOut(env);
    Job job = fanOut.submit(executor, task);
    fanOut.await();
    if (job.failure().isPresent()) throw job.failure().get();
  }
}
