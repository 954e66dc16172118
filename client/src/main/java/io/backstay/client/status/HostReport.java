package io.backstay.client.status;

import io.backstay.model.Names;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/**
 * What a supervisor tells the gateways about its host (rule W4). It contains only facts and never a
 * remedy, so that a compromised host cannot choose the commands that the console suggests.
 *
 * @param node the host's name in the catalog
 * @param directory the group's directory on that host
 * @param isDefaultDirectory whether commands find the directory without {@code --dir}
 * @param machines the host's virtual machines: names by UUID
 */
public record HostReport(
    String node,
    String directory,
    boolean isDefaultDirectory,
    HostFacts facts,
    Map<String, String> machines) {
  /** How often a supervisor sends its report. */
  public static final Duration EVERY = Duration.ofSeconds(10);

  /** A report is ignored after this time, because its host may have died. */
  public static final Duration VALID_FOR = Duration.ofSeconds(30);

  public HostReport {
    Names.require("node", node);
    Objects.requireNonNull(directory, "directory");
    Objects.requireNonNull(facts, "facts");
    machines = Map.copyOf(machines);
  }

  /** The reporting host, as it would describe itself. */
  Host host(Host viewer, List<ServerRecord> group) {
    boolean isFirst = node.equals(viewer.catalog().node());
    Host.Temporal temporal = viewer.temporal();
    return new Host(
        viewer.group(),
        directory,
        isFirst,
        viewer.catalog(),
        group.stream().filter(server -> server.node().equals(node)).toList(),
        new Host.Temporal(
            temporal.address(),
            "",
            temporal.namespace(),
            group.stream()
                    .anyMatch(server -> server.role() == Role.CATALOG && server.node().equals(node))
                && facts.processes().containsKey(HostFacts.TEMPORAL)));
  }
}
