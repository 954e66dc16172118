package io.backstay.host.supervisor;

import io.backstay.seam.Time;
import java.io.IOException;
import java.time.Duration;
import java.util.function.BiConsumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One of the supervisor's periodic tasks. Nothing restarts the supervisor, so a failure must
 * neither end it nor hold up the other tasks. A lasting failure is logged only now and then.
 */
public final class Chore {
  static final Duration REMIND_EVERY = Duration.ofMinutes(10);

  private static final Logger LOG = LoggerFactory.getLogger(Chore.class);

  private final String name;
  private final Task task;
  private final Time time;
  private final BiConsumer<String, Exception> log;
  private long failures;
  private long logDueNanos;

  public interface Task {
    void run() throws IOException, InterruptedException;
  }

  /**
   * @param name completes the sentence "could not ..."
   */
  public Chore(String name, Task task, Time time) {
    this(name, task, time, LOG::error);
  }

  Chore(String name, Task task, Time time, BiConsumer<String, Exception> log) {
    this.name = name;
    this.task = task;
    this.time = time;
    this.log = log;
    this.logDueNanos = time.nanos();
  }

  public void run() throws InterruptedException {
    try {
      task.run();
    } catch (IOException | RuntimeException e) {
      failures++;
      if (time.nanos() - logDueNanos < 0) return;
      logDueNanos = time.nanos() + REMIND_EVERY.toNanos();
      log.accept("could not %s (failure %d); retrying".formatted(name, failures), e);
    }
  }
}
