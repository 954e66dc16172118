package io.backstay.client.status;

import io.backstay.model.Names;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/**
 * What a supervisor tells the gateways about its host. It contains only facts and never a remedy,
 * so that a compromised host cannot choose the commands that the console suggests.
 *
 * @param host the host's name in the catalog
 * @param directory the group's directory on that host
 * @param isDefaultDirectory whether commands find the directory without {@code --dir}
 * @param vms the host's virtual machines: names by UUID
 */
public record HostReport(
    String host,
    String directory,
    boolean isDefaultDirectory,
    HostInspection info,
    Map<String, String> vms) {
  /** How often a supervisor sends its report. */
  public static final Duration INTERVAL = Duration.ofSeconds(10);

  /** A report is ignored after this time, because its host may have died. */
  public static final Duration VALID_FOR = Duration.ofSeconds(30);

  public HostReport {
    Names.requireValid("host", host);
    Objects.requireNonNull(directory, "directory");
    Objects.requireNonNull(info, "info");
    vms = Map.copyOf(vms);
  }

  /** The reporting host, as it would describe itself. */
  HostProfile toProfile(HostProfile viewer, List<ServerRecord> group) {
    boolean isFirst = host.equals(viewer.catalog().host());
    HostProfile.TemporalEndpoint temporal = viewer.temporal();
    return new HostProfile(
        viewer.group(),
        directory,
        isFirst,
        viewer.catalog(),
        group.stream().filter(server -> server.host().equals(host)).toList(),
        new HostProfile.TemporalEndpoint(
            temporal.address(),
            "",
            temporal.namespace(),
            group.stream()
                    .anyMatch(server -> server.role() == Role.CATALOG && server.host().equals(host))
                && info.processes().containsKey(HostInspection.TEMPORAL)));
  }
}
