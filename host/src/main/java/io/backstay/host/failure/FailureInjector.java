package io.backstay.host.failure;

import io.backstay.client.status.SimulatedFailure;
import io.backstay.platform.Env;
import io.backstay.platform.PeriodicTask;
import io.backstay.platform.PoolMounts;
import io.backstay.wire.Network;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Simulates the failures that 'backstay drill' requested for this server. To simulate a stopped
 * server, the process exits; the restarted process then waits until the failure is over.
 */
public final class FailureInjector {
  private static final Logger LOG = LoggerFactory.getLogger(FailureInjector.class);

  /** The exit code after SIGKILL. */
  private static final int KILLED = 137;

  private final String server;
  private final SimulatedFailureStore failures;
  private final Env env;
  private volatile List<SimulatedFailure> current = List.of();
  private volatile Optional<PartitionedNetwork> network = Optional.empty();

  public FailureInjector(String server, SimulatedFailureStore failures, Env env) {
    this.server = server;
    this.failures = failures;
    this.env = env;
  }

  /** Blocks until the server may start serving. A later simulated stop terminates the process. */
  public void startAndWaitOutOutage() throws IOException, InterruptedException {
    while (true) {
      reload();
      if (!isActive(SimulatedFailure.Kind.SERVER)) break;
      env.sleep(SimulatedFailureStore.POLL_INTERVAL);
    }
    new PeriodicTask(
            env,
            "apply simulated failures",
            SimulatedFailureStore.POLL_INTERVAL,
            this::applyFailures)
        .start();
  }

  private void applyFailures() {
    reload();
    // Shutdown hooks do not run, as after a crash.
    if (isActive(SimulatedFailure.Kind.SERVER)) Runtime.getRuntime().halt(KILLED);
    network.ifPresent(PartitionedNetwork::closeBlockedChannels);
  }

  private void reload() {
    List<SimulatedFailure> before = current;
    try {
      current =
          failures.activeAt(env.now()).stream()
              .filter(failure -> failure.servers().contains(server))
              .toList();
    } catch (IOException e) {
      LOG.warn("cannot read the simulated failures: {}", e.getMessage());
      current = List.of();
    }
    if (!current.equals(before))
      LOG.warn(
          "failures simulated by 'backstay drill': {}",
          current.isEmpty()
              ? "nothing any more"
              : String.join("; ", current.stream().map(SimulatedFailure::description).toList()));
  }

  private boolean isActive(SimulatedFailure.Kind kind) {
    return current.stream().anyMatch(failure -> failure.kind() == kind && failure.disk().isEmpty());
  }

  private boolean isPartitionedFrom(String other) {
    return current.stream()
        .anyMatch(failure ->
            failure.kind() == SimulatedFailure.Kind.PARTITION && failure.servers().contains(other));
  }

  /** The disk that holds the server's directory, subject to simulated failures. */
  public FailingDisk failingDisk(Path directory) {
    return new FailingDisk(directory, () -> isActive(SimulatedFailure.Kind.DISK));
  }

  /** The disks of an archive's pool, subject to simulated failures. */
  public PoolMounts wrap(PoolMounts real) {
    return FailingDisk.wrap(
        real,
        path -> current.stream().anyMatch(failure -> failure.disk().equals(Optional.of(path))));
  }

  public Network wrap(Network real) {
    PartitionedNetwork cut = new PartitionedNetwork(real, this::isPartitionedFrom);
    network = Optional.of(cut);
    return cut;
  }
}
