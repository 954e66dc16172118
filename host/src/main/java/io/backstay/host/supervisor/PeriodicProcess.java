package io.backstay.host.supervisor;

import io.backstay.host.group.GroupLayout;
import io.backstay.host.group.ProcessLauncher;
import io.backstay.platform.Env;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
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
  private final String name;
  private final Duration interval;
  private final StartCondition condition;
  private final List<String> arguments;
  private long dueNanos;
  private Optional<Process> running = Optional.empty();

  interface StartCondition {
    boolean isMet() throws IOException;
  }

  /**
   * @param name name of its output file
   * @param interval time from one start to the next
   * @param arguments the command's arguments, without the group's directory
   */
  PeriodicProcess(
      GroupLayout layout,
      ProcessLauncher launch,
      Env env,
      String name,
      Duration interval,
      StartCondition condition,
      String... arguments) {
    this.layout = layout;
    this.launch = launch;
    this.env = env;
    this.name = name;
    this.interval = interval;
    this.condition = condition;
    this.arguments = List.of(arguments);
    this.dueNanos = env.nanoTime() + interval.toNanos();
  }

  /** Starts the command at the next check, regardless of when it last started. */
  void markDue() {
    dueNanos = env.nanoTime();
  }

  void startIfDue() {
    if (env.nanoTime() - dueNanos < 0 || running.filter(Process::isAlive).isPresent()) return;
    try {
      dueNanos = env.nanoTime() + interval.toNanos();
      if (!condition.isMet()) return;
      List<String> command = new ArrayList<>(launch.command());
      command.addAll(arguments);
      command.addAll(List.of("--dir", layout.directory().toString()));
      running =
          Optional.of(
              launch.startDetached(command, layout.directory(), layout.processOutputFile(name)));
    } catch (IOException e) {
      LOG.warn("'backstay {}' did not start: {}", String.join(" ", arguments), e.getMessage());
    }
  }
}
