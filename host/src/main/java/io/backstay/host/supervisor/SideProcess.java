package io.backstay.host.supervisor;

import io.backstay.host.group.Launch;
import io.backstay.host.group.Layout;
import io.backstay.seam.Time;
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
final class SideProcess {
  private static final Logger LOG = LoggerFactory.getLogger(SideProcess.class);

  private final Layout layout;
  private final Launch launch;
  private final Time time;
  private final String name;
  private final Duration every;
  private final Wanted wanted;
  private final List<String> words;
  private long dueNanos;
  private Optional<Process> running = Optional.empty();

  interface Wanted {
    boolean now() throws IOException;
  }

  /**
   * @param name name of its output file
   * @param every time from one start to the next
   * @param words the command's arguments, without the group's directory
   */
  SideProcess(
      Layout layout,
      Launch launch,
      Time time,
      String name,
      Duration every,
      Wanted wanted,
      String... words) {
    this.layout = layout;
    this.launch = launch;
    this.time = time;
    this.name = name;
    this.every = every;
    this.wanted = wanted;
    this.words = List.of(words);
    this.dueNanos = time.nanos() + every.toNanos();
  }

  /** Starts the command at the next check, regardless of when it last started. */
  void hurry() {
    dueNanos = time.nanos();
  }

  void look() {
    if (time.nanos() - dueNanos < 0 || running.filter(Process::isAlive).isPresent()) return;
    try {
      dueNanos = time.nanos() + every.toNanos();
      if (!wanted.now()) return;
      List<String> command = new ArrayList<>(launch.command());
      command.addAll(words);
      command.addAll(List.of("--dir", layout.directory().toString()));
      running =
          Optional.of(launch.startDetached(command, layout.directory(), layout.printed(name)));
    } catch (IOException e) {
      LOG.warn("'backstay {}' did not start: {}", String.join(" ", words), e.getMessage());
    }
  }
}
