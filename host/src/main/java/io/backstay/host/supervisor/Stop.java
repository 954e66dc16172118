package io.backstay.host.supervisor;

import io.backstay.client.status.HostFacts;
import io.backstay.seam.Time;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;

/**
 * Stops processes with SIGTERM and waits for them. Servers are never killed: a storage server that
 * is still busy is reported and left running (rule K8).
 */
record Stop(Processes processes, Time time) {
  /** Time for a server to bring its operations to a steady state before it exits. */
  static final Duration SERVER_MAX = Duration.ofSeconds(30);

  private static final Duration LOOK_EVERY = Duration.ofMillis(20);

  /**
   * Stops the processes one after the other, in this order.
   *
   * @return processes that did not exit in time, such as "s0 (pid 4711)"
   */
  List<String> inOrder(List<String> names, Consumer<String> say) throws InterruptedException {
    List<String> left = new ArrayList<>();
    for (String name : names) {
      for (ProcessIdentity process : processes.findAll(name)) {
        if (ended(process)) say.accept(name + " stopped");
        else if (processes.isStuck(process))
          left.add(
              "%s (pid %d): %s; %s"
                  .formatted(
                      name,
                      process.pid(),
                      HostFacts.LocalProcess.STUCK,
                      HostFacts.LocalProcess.UNSTICK));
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

  /** Sends SIGKILL; used for a hung supervisor and for the processes of a killed demo. */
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
