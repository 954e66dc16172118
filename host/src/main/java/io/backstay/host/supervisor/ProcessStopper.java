package io.backstay.host.supervisor;

import io.backstay.client.status.HostInspection;
import io.backstay.host.group.GroupConfigFile;
import io.backstay.host.group.ProcessSpec;
import io.backstay.platform.Env;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;

/**
 * Stops processes with SIGTERM and waits for them. Servers are never killed: a storage server that
 * is still busy is reported and left running.
 */
final class ProcessStopper {
  /** Time for a server to bring its operations to a steady state before it exits. */
  static final Duration STOP_TIMEOUT = Duration.ofSeconds(30);

  private static final Duration POLL_INTERVAL = Duration.ofMillis(20);

  private final ProcessRegistry processes;
  private final Env env;

  ProcessStopper(ProcessRegistry processes, Env env) {
    this.processes = processes;
    this.env = env;
  }

  /**
   * Stops the processes one after the other, in this order.
   *
   * @return processes that did not exit in time, such as "s0 (pid 4711)"
   */
  List<String> stopInOrder(List<String> names, Consumer<String> onProgress)
      throws InterruptedException {
    List<String> left = new ArrayList<>();
    for (String name : names) {
      for (ProcessIdentity process : processes.findAll(name)) {
        if (terminate(process)) onProgress.accept(name + " stopped");
        else if (processes.isStuckExiting(process))
          left.add(
              "%s (pid %d): %s; %s"
                  .formatted(
                      name,
                      process.pid(),
                      HostInspection.LocalProcess.STUCK,
                      HostInspection.LocalProcess.UNSTICK));
        else left.add("%s (pid %d)".formatted(name, process.pid()));
      }
      processes.clearCrashes(name);
    }
    return left;
  }

  /**
   * Stops the group's servers and the supervisor's helper processes, and returns the processes that
   * did not exit in time.
   */
  List<String> stopGroup(GroupConfigFile group, Consumer<String> onProgress)
      throws InterruptedException {
    List<String> left = stopInOrder(ProcessSpec.HELPERS, _ -> {});
    left.addAll(stopInOrder(ProcessSpec.stopOrder(group), onProgress));
    return left;
  }

  private boolean terminate(ProcessIdentity process) throws InterruptedException {
    signal(process, ProcessHandle::destroy);
    return awaitExit(process, STOP_TIMEOUT);
  }

  /** Sends SIGKILL; used for a hung supervisor and for the processes of a killed demo. */
  void kill(ProcessIdentity process) throws InterruptedException {
    signal(process, ProcessHandle::destroyForcibly);
    awaitExit(process, STOP_TIMEOUT);
  }

  private void signal(ProcessIdentity process, Consumer<ProcessHandle> send) {
    if (processes.isAlive(process)) ProcessHandle.of(process.pid()).ifPresent(send);
  }

  private boolean awaitExit(ProcessIdentity process, Duration timeout) throws InterruptedException {
    long deadline = env.nanoTime() + timeout.toNanos();
    while (processes.isAlive(process)) {
      if (env.nanoTime() - deadline > 0) return false;
      env.sleep(POLL_INTERVAL);
    }
    return true;
  }
}
