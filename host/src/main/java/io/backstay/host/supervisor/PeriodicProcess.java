package io.backstay.host.supervisor;

import io.backstay.host.group.GroupLayout;
import io.backstay.host.group.ProcessLauncher;
import io.backstay.host.group.ProcessSpec;
import io.backstay.platform.Env;
import java.io.IOException;
import java.time.Duration;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A command that the supervisor starts periodically for as long as it is needed. It is a separate
 * process, so that its errors do not affect the supervisor.
 */
final class PeriodicProcess {
  private static final Logger LOG = LoggerFactory.getLogger(PeriodicProcess.class);

  private final GroupLayout layout;
  private final ProcessLauncher launch;
  private final Env env;
  private final ProcessSpec spec;
  private final Duration interval;
  private final StartCondition condition;

  private long dueNanos;
  private long startedNanos;
  private int consecutiveFailures;
  private String lastFailure = "";
  private Optional<Process> running = Optional.empty();

  interface StartCondition {
    boolean isMet() throws IOException;
  }

  /**
   * @param interval time from one start to the next
   */
  PeriodicProcess(
      GroupLayout layout,
      ProcessLauncher launch,
      Env env,
      ProcessSpec spec,
      Duration interval,
      StartCondition condition) {
    this.layout = layout;
    this.launch = launch;
    this.env = env;
    this.spec = spec;
    this.interval = interval;
    this.condition = condition;

    this.dueNanos = env.nanoTime() + interval.toNanos();
  }

  /** Starts the command at the next check, regardless of when it last started. */
  void markDue() {
    dueNanos = env.nanoTime();
  }

  void startIfDue() {
    if (running.filter(Process::isAlive).isPresent()) return;
    running
        .map(Process::exitValue)
        .ifPresent(code -> {
          if (code == 0) consecutiveFailures = 0;
          else recordFailure("the process exited with code " + code);
        });
    running = Optional.empty();
    if (env.nanoTime() - dueNanos < 0) return;

    startedNanos = env.nanoTime();
    dueNanos = startedNanos + interval.toNanos();
    try {
      if (condition.isMet())
        running =
            Optional.of(
                launch.startDetached(
                    spec.command(), layout.directory(), layout.processOutputFile(spec.name())));
      else consecutiveFailures = 0;
    } catch (IOException e) {
      recordFailure("the process did not start: " + e.getMessage());
    }
  }

  private void recordFailure(String reason) {
    consecutiveFailures++;
    lastFailure = reason;
    LOG.warn("{}: {}", spec.name(), reason);
  }

  /**
   * Kills a process that has exceeded the timeout, because it would block all later ones.
   *
   * @throws IOException if the last two processes failed or were killed. A single failure is normal
   *     while a server restarts
   */
  void requireHealthy(Duration timeout) throws IOException {
    if (running.filter(Process::isAlive).isPresent()
        && env.nanoTime() - startedNanos > timeout.toNanos()) {
      running.get().destroyForcibly();
      running = Optional.empty();
      recordFailure("the process hung, and was killed");
    }
    if (consecutiveFailures > 1)
      throw new IOException(
          "%s; see %s".formatted(lastFailure, layout.processOutputFile(spec.name())));
  }
}
