package io.backstay.supervisor;

import io.backstay.seam.Time;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;

/**
 * Stops processes with SIGTERM and waits for them. Servers are never killed: if a storage is still
 * busy, it is only reported (rule K8).
 */
final class Stop {
  /** A server needs time to bring its operations to a steady state before it ends. */
  static final Duration SERVER_MAX = Duration.ofSeconds(30);

  private static final Duration LOOK_EVERY = Duration.ofMillis(20);

  private final Processes processes;
  private final Time time;

  Stop(Processes processes, Time time) {
    this.processes = processes;
    this.time = time;
  }

  /**
   * Stops the processes one after the other, in this order.
   *
   * @return processes that did not end in time, such as "s0 (pid 4711)"
   */
  List<String> inOrder(List<String> names, Consumer<String> say) throws InterruptedException {
    List<String> left = new ArrayList<>();
    for (String name : names) {
      for (ProcessIdentity process : processes.findAll(name)) {
        if (ended(process)) say.accept(name + " stopped");
        else left.add("%s (pid %d)".formatted(name, process.pid()));
      }
      processes.forgetCrashes(name);
    }
    return left;
  }

  private boolean ended(ProcessIdentity process) throws InterruptedException {
    signal(process, ProcessHandle::destroy);
    return gone(process, SERVER_MAX);
  }

  /** Sends SIGKILL, to a supervisor that hangs or to processes of a killed demo. */
  void kill(ProcessIdentity process) throws InterruptedException {
    signal(process, ProcessHandle::destroyForcibly);
    gone(process, SERVER_MAX);
  }

  private void signal(ProcessIdentity process, Consumer<ProcessHandle> send) {
    if (processes.alive(process)) ProcessHandle.of(process.pid()).ifPresent(send);
  }

  private boolean gone(ProcessIdentity process, Duration atMost) throws InterruptedException {
    long deadline = time.nanos() + atMost.toNanos();
    while (processes.alive(process)) {
      if (time.nanos() - deadline > 0) return false;
      time.sleep(LOOK_EVERY);
    }
    return true;
  }
}
