package io.backstay.sim.flow;

import io.backstay.sim.SimulatedHost;
import io.backstay.sim.SimulatedProcess;
import io.backstay.sim.SimulatedServer;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/** The processes that had a failing disk. Their operations may fail from then on. */
final class DiskFaultTracker {
  private final Set<SimulatedHost> failingHosts = new HashSet<>();
  private final Set<SimulatedProcess> affectedProcesses = new HashSet<>();
  private final Map<SimulatedHost, Integer> faultCount = new HashMap<>();

  /** The host's disk fails intermittently until it is repaired. */
  void recordFault(SimulatedHost host) {
    failingHosts.add(host);
    faultCount.merge(host, 1, Integer::sum);
    for (SimulatedServer server : host.servers())
      server.process().ifPresent(affectedProcesses::add);
  }

  void recordRepair(SimulatedHost host) {
    failingHosts.remove(host);
  }

  /** Number of times that a disk on the host has started failing. */
  int faultCount(SimulatedHost host) {
    return faultCount.getOrDefault(host, 0);
  }

  boolean isFailing(SimulatedHost host) {
    return failingHosts.contains(host);
  }

  void onProcessStart(SimulatedServer server) {
    if (failingHosts.contains(server.host())) affectedProcesses.add(server.process().orElseThrow());
  }

  boolean isAffected(SimulatedServer server) {
    Optional<SimulatedProcess> process = server.process();
    return process.isPresent() && affectedProcesses.contains(process.get());
  }
}
