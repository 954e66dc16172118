package io.backstay.host.supervisor;

import io.backstay.client.status.SimulatedFailure;
import io.backstay.device.WritebackProcessGuard;
import io.backstay.host.group.CrashLog;
import io.backstay.host.group.GroupLayout;
import io.backstay.host.group.ProcessLauncher;
import io.backstay.host.group.ProcessSpec;
import io.backstay.host.group.ServerSystemUser;
import io.backstay.host.group.SystemdSlices;
import io.backstay.model.Role;
import io.backstay.platform.Env;
import io.backstay.wire.CrashSeries;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Keeps one process of the group running: adopts an existing one, or starts a new one. */
final class ProcessWatchdog {
  private static final Logger LOG = LoggerFactory.getLogger(ProcessWatchdog.class);

  private static final Duration EXIT_POLL_INTERVAL = Duration.ofMillis(20);
  private static final int EXIT_POLLS_MAX = 100;

  interface PreStartHook {
    /**
     * @param isCrashLooping whether the process keeps exiting
     * @throws IOException if the process must not be started; the message says why
     */
    void run(boolean isCrashLooping) throws IOException, InterruptedException;
  }

  private final ProcessSpec spec;
  private final PreStartHook startHook;
  private final ServerSystemUser user;
  private final GroupLayout layout;
  private final ProcessLauncher launch;
  private final ProcessRegistry processes;
  private final Env env;
  private final RestartBackoff backoff = new RestartBackoff();
  private final SystemdSlices slices = SystemdSlices.detect();

  private Optional<ProcessIdentity> running = Optional.empty();

  /** Empty for an adopted process, whose exit code only its parent can see. */
  private Optional<Process> child = Optional.empty();

  private boolean failedToStart;
  private boolean isSuspended;
  private Instant begun = Instant.EPOCH;
  private long begunNanos;
  private long dueNanos;

  ProcessWatchdog(
      ProcessSpec spec,
      PreStartHook startHook,
      ServerSystemUser user,
      GroupLayout layout,
      ProcessLauncher launch,
      ProcessRegistry processes,
      Env env) {
    this.startHook = startHook;
    this.spec = spec;
    this.user = user;
    this.layout = layout;
    this.launch = launch;
    this.processes = processes;
    this.env = env;
    this.dueNanos = env.nanoTime();
  }

  String name() {
    return spec.name();
  }

  /** Restarts the process if a restart is due. Blocks only while the {@link PreStartHook} runs. */
  void restartIfDue() throws InterruptedException {
    isSuspended = false;
    if (running.isPresent()) {
      if (processes.isAlive(running.get())) return;
      onExit();
    }
    if (env.nanoTime() - dueNanos < 0) return;
    if (!tryAdopt()) start();
  }

  /**
   * Stops looking after the process until the next {@link #restartIfDue}, so that its exit is no
   * crash.
   *
   * @return false if it had already been released
   */
  boolean suspendMonitoring() {
    boolean wasWatched = !isSuspended;
    isSuspended = true;
    running = Optional.empty();
    child = Optional.empty();
    dueNanos = env.nanoTime();
    return wasWatched;
  }

  private void onExit() throws InterruptedException {
    Duration uptime = Duration.ofNanos(env.nanoTime() - begunNanos);
    Duration delay = backoff.recordExit(uptime);
    LOG.warn(
        "{} (pid {}) exited after {} s; restarting it in {} s",
        spec.name(),
        running.get().pid(),
        uptime.toSeconds(),
        delay.toSeconds());
    running = Optional.empty();
    dueNanos = env.nanoTime() + delay.toNanos();
    recordCrash(uptime);
  }

  private void recordCrash(Duration uptime) throws InterruptedException {
    Optional<CrashSeries> crash =
        new ProcessExit(
                exitCode(), new LastOutputReader(layout).readSince(begun, spec.name()), uptime)
            .toCrash(spec.name(), env.now());
    child = Optional.empty();
    failedToStart =
        crash.filter(series -> series.cause() == CrashSeries.Cause.FAILED_START).isPresent();
    try {
      if (crash.isEmpty() || isSimulated()) return;
      LOG.warn("{} crashed: {}", spec.name(), crash.get().detail());
      new CrashLog(layout).add(crash.get());
    } catch (IOException e) {
      LOG.warn("could not record the crash of {}: {}", spec.name(), e.toString());
    }
  }

  /** The exit code arrives a moment after the process exits. */
  private Optional<Integer> exitCode() throws InterruptedException {
    for (int i = 0; i < EXIT_POLLS_MAX && child.filter(Process::isAlive).isPresent(); i++)
      env.sleep(EXIT_POLL_INTERVAL);
    return child.filter(process -> !process.isAlive()).map(Process::exitValue);
  }

  private boolean isSimulated() throws IOException {
    return layout.simulatedFailureStore().activeAt(env.now()).stream()
        .anyMatch(failure ->
            failure.kind() == SimulatedFailure.Kind.SERVER
                && failure.servers().contains(spec.name()));
  }

  private boolean tryAdopt() {
    running = processes.find(spec.name());
    running.ifPresent(process -> {
      begun = env.now();
      begunNanos = env.nanoTime();
      LOG.info("{} is already running (pid {}): adopting it", spec.name(), process.pid());
    });
    return running.isPresent();
  }

  private boolean isStorage() {
    return user.group().servers(Role.STORAGE).stream()
        .anyMatch(server -> server.name().equals(spec.name()));
  }

  private void start() throws InterruptedException {
    try {
      startHook.run(backoff.isCrashLooping());
      begun = env.now();
      begunNanos = env.nanoTime();
      List<String> command = user.chownAndBuildCommand(spec);
      // If the process keeps failing to start, systemd may be the cause, so try without a slice.
      // A process that keeps getting killed stays in its slice, so that its limits still apply.
      boolean withoutSlice = backoff.isCrashLooping() && failedToStart;
      WritebackProcessGuard.ProcessStarter starter =
          () ->
              launch.startDetached(
                  withoutSlice ? command : slices.wrapCommand(spec.name(), command),
                  layout.directory(),
                  layout.processOutputFile(spec.name()));
      Process process =
          isStorage() ? WritebackProcessGuard.startProcessAsIoFlusher(starter) : starter.start();
      child = Optional.of(process);
      running = processes.register(spec.name(), process.pid());
      LOG.info("{} started (pid {})", spec.name(), process.pid());
      if (running.isEmpty()) recordCrash(Duration.ZERO);
    } catch (IOException e) {
      LOG.error("{} could not be started: {}", spec.name(), e.getMessage());
    }
    if (running.isEmpty()) dueNanos = env.nanoTime() + backoff.recordExit(Duration.ZERO).toNanos();
  }
}
