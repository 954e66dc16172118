package io.backstay.host.supervisor;

import io.backstay.client.status.SimulatedFailure;
import io.backstay.device.MemoryPressure;
import io.backstay.host.group.CrashLog;
import io.backstay.host.group.Launch;
import io.backstay.host.group.Layout;
import io.backstay.host.group.Member;
import io.backstay.host.group.ServerUser;
import io.backstay.host.group.SystemdSlices;
import io.backstay.model.Role;
import io.backstay.seam.Time;
import io.backstay.wire.Crashes;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Keeps one process of the group running: adopts an existing one, or starts a new one. */
final class ProcessKeeper {
  private static final Logger LOG = LoggerFactory.getLogger(ProcessKeeper.class);

  private static final Duration EXIT_LOOK_EVERY = Duration.ofMillis(20);
  private static final int EXIT_LOOKS_MAX = 100;

  interface Preparation {
    /**
     * @param isHopeless whether the process keeps exiting
     * @throws IOException if the process must not be started; the message says why
     */
    void make(boolean isHopeless) throws IOException, InterruptedException;
  }

  private final Member member;
  private final Preparation preparation;
  private final ServerUser user;
  private final Layout layout;
  private final Launch launch;
  private final Processes processes;
  private final Time time;
  private final Backoff backoff = new Backoff();
  private final SystemdSlices slices = SystemdSlices.ofThisMachine();

  private Optional<ProcessIdentity> running = Optional.empty();

  /** Empty for an adopted process, whose exit code only its parent can see. */
  private Optional<Process> child = Optional.empty();

  private boolean failedToStart;
  private boolean isReleased;
  private Instant begun = Instant.EPOCH;
  private long begunNanos;
  private long dueNanos;

  ProcessKeeper(
      Member member,
      Preparation preparation,
      ServerUser user,
      Layout layout,
      Launch launch,
      Processes processes,
      Time time) {
    this.preparation = preparation;
    this.member = member;
    this.user = user;
    this.layout = layout;
    this.launch = launch;
    this.processes = processes;
    this.time = time;
    this.dueNanos = time.nanos();
  }

  String name() {
    return member.name();
  }

  /** Restarts the process if a restart is due. Blocks only while the {@link Preparation} runs. */
  void look() throws InterruptedException {
    isReleased = false;
    if (running.isPresent()) {
      if (processes.alive(running.get())) return;
      ended();
    }
    if (time.nanos() - dueNanos < 0) return;
    if (!adopted()) start();
  }

  /**
   * Stops looking after the process until the next {@link #look}, so that its exit is no crash.
   *
   * @return false if it had already been released
   */
  boolean release() {
    boolean wasKept = !isReleased;
    isReleased = true;
    running = Optional.empty();
    child = Optional.empty();
    dueNanos = time.nanos();
    return wasKept;
  }

  private void ended() throws InterruptedException {
    Duration lived = Duration.ofNanos(time.nanos() - begunNanos);
    Duration delay = backoff.ended(lived);
    LOG.warn(
        "{} (pid {}) exited after {} s; restarting it in {} s",
        member.name(),
        running.get().pid(),
        lived.toSeconds(),
        delay.toSeconds());
    running = Optional.empty();
    dueNanos = time.nanos() + delay.toNanos();
    recordCrash(lived);
  }

  private void recordCrash(Duration lived) throws InterruptedException {
    Optional<Crashes> crash =
        new Exit(exitCode(), new LastOutput(layout).since(begun, member.name()), lived)
            .crash(member.name(), time.now());
    child = Optional.empty();
    failedToStart = crash.filter(one -> one.cause() == Crashes.Cause.FAILED_START).isPresent();
    try {
      if (crash.isEmpty() || isSimulated()) return;
      LOG.warn("{} crashed: {}", member.name(), crash.get().detail());
      new CrashLog(layout).add(crash.get());
    } catch (IOException e) {
      LOG.warn("could not record the crash of {}: {}", member.name(), e.toString());
    }
  }

  /** The exit code arrives a moment after the process exits. */
  private Optional<Integer> exitCode() throws InterruptedException {
    for (int i = 0; i < EXIT_LOOKS_MAX && child.filter(Process::isAlive).isPresent(); i++)
      time.sleep(EXIT_LOOK_EVERY);
    return child.filter(process -> !process.isAlive()).map(Process::exitValue);
  }

  private boolean isSimulated() throws IOException {
    return layout.simulatedFailures().at(time.now()).stream()
        .anyMatch(one ->
            one.kind() == SimulatedFailure.Kind.SERVER && one.servers().contains(member.name()));
  }

  private boolean adopted() {
    running = processes.find(member.name());
    running.ifPresent(process -> {
      begun = time.now();
      begunNanos = time.nanos();
      LOG.info("{} is already running (pid {}): adopting it", member.name(), process.pid());
    });
    return running.isPresent();
  }

  private boolean isStorage() {
    return user.group().servers(Role.STORAGE).stream()
        .anyMatch(server -> server.name().equals(member.name()));
  }

  private void start() throws InterruptedException {
    try {
      preparation.make(backoff.isHopeless());
      begun = time.now();
      begunNanos = time.nanos();
      List<String> command = user.starting(member);
      // If the process keeps failing to start, systemd may be the cause, so try without a slice.
      // A process that keeps getting killed stays in its slice, so that its limits still apply.
      boolean withoutSlice = backoff.isHopeless() && failedToStart;
      MemoryPressure.Starter starter =
          () ->
              launch.startDetached(
                  withoutSlice ? command : slices.start(member.name(), command),
                  layout.directory(),
                  layout.printed(member.name()));
      Process process = isStorage() ? MemoryPressure.startIoFlusher(starter) : starter.start();
      child = Optional.of(process);
      running = processes.record(member.name(), process.pid());
      LOG.info("{} started (pid {})", member.name(), process.pid());
      if (running.isEmpty()) recordCrash(Duration.ZERO);
    } catch (IOException e) {
      LOG.error("{} could not be started: {}", member.name(), e.getMessage());
    }
    if (running.isEmpty()) dueNanos = time.nanos() + backoff.ended(Duration.ZERO).toNanos();
  }
}
