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
  void recordFault(SimulatedHost node) {
    failingHosts.add(node);
    faultCount.merge(node, 1, Integer::sum);
    for (SimulatedServer server : node.servers())
      server.process().ifPresent(affectedProcesses::add);
  }

  void recordRepair(SimulatedHost node) {
    failingHosts.remove(node);
  }

  /** Number of times that a disk on the host has started failing. */
  int faultCount(SimulatedHost node) {
    return faultCount.getOrDefault(node, 0);
  }

  boolean isFailing(SimulatedHost node) {
    return failingHosts.contains(node);
  }

  void onProcessStart(SimulatedServer server) {
    if (failingHosts.contains(server.host())) affectedProcesses.add(server.process().orElseThrow());
  }

  boolean isAffected(SimulatedServer server) {
    Optional<SimulatedProcess> process = server.process();
    return process.isPresent() && affectedProcesses.contains(process.get());
  }
}
