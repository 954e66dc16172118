package io.backstay.host.failure;

import io.backstay.client.status.SimulatedFailure;
import io.backstay.seam.Mounts;
import io.backstay.seam.PeriodicTask;
import io.backstay.seam.Time;
import io.backstay.wire.Network;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Simulates the failures that 'backstay drill' requested for this server (rule P18). To simulate a
 * stopped server, the process exits; the restarted process then waits until the failure is over.
 */
public final class OwnFailures {
  private static final Logger LOG = LoggerFactory.getLogger(OwnFailures.class);

  /** The exit code after SIGKILL. */
  private static final int KILLED = 137;

  private final String server;
  private final SimulatedFailures failures;
  private final Time time;
  private volatile List<SimulatedFailure> current = List.of();
  private volatile Optional<CutNetwork> network = Optional.empty();

  public OwnFailures(String server, SimulatedFailures failures, Time time) {
    this.server = server;
    this.failures = failures;
    this.time = time;
  }

  /** Blocks until the server may start serving. A later simulated stop terminates the process. */
  public void begin() throws IOException, InterruptedException {
    while (true) {
      look();
      if (!has(SimulatedFailure.Kind.SERVER)) break;
      time.sleep(SimulatedFailures.LOOK_EVERY);
    }
    new PeriodicTask(time, "apply simulated failures", SimulatedFailures.LOOK_EVERY, this::follow)
        .start();
  }

  private void follow() {
    look();
    // Shutdown hooks do not run, as after a crash.
    if (has(SimulatedFailure.Kind.SERVER)) Runtime.getRuntime().halt(KILLED);
    network.ifPresent(CutNetwork::look);
  }

  private void look() {
    List<SimulatedFailure> before = current;
    try {
      current =
          failures.at(time.now()).stream().filter(one -> one.servers().contains(server)).toList();
    } catch (IOException e) {
      LOG.warn("cannot read the simulated failures: {}", e.getMessage());
      current = List.of();
    }
    if (!current.equals(before))
      LOG.warn(
          "failures simulated by 'backstay drill': {}",
          current.isEmpty()
              ? "nothing any more"
              : String.join("; ", current.stream().map(SimulatedFailure::what).toList()));
  }

  private boolean has(SimulatedFailure.Kind kind) {
    return current.stream().anyMatch(one -> one.kind() == kind && one.disk().isEmpty());
  }

  private boolean isCutFrom(String other) {
    return current.stream()
        .anyMatch(
            one -> one.kind() == SimulatedFailure.Kind.PARTITION && one.servers().contains(other));
  }

  /** The disk that holds the server's directory, subject to simulated failures. */
  public FailingDisk disk(Path directory) {
    return new FailingDisk(directory, () -> has(SimulatedFailure.Kind.DISK));
  }

  /** The disks of an archive's pool, subject to simulated failures. */
  public Mounts over(Mounts real) {
    return FailingDisk.over(
        real, path -> current.stream().anyMatch(one -> one.disk().equals(Optional.of(path))));
  }

  public Network over(Network real) {
    CutNetwork cut = new CutNetwork(real, this::isCutFrom);
    network = Optional.of(cut);
    return cut;
  }
}
