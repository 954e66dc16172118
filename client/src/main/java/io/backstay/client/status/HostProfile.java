package io.backstay.client.status;

import io.backstay.model.ServerRecord;
import java.util.List;

/**
 * The configuration of the host on which a client runs.
 *
 * @param group id of the group
 * @param directory the group's directory on this host
 * @param isFirst whether this host has the catalog and the group's keys
 * @param servers the servers on this host; empty on an operator's own host
 */
public record HostProfile(
    String group,
    String directory,
    boolean isFirst,
    ServerRecord catalog,
    List<ServerRecord> servers,
    TemporalEndpoint temporal) {
  /**
   * @param uiUrl empty if this host does not serve the web UI
   * @param embedded whether this host runs the Temporal server
   */
  public record TemporalEndpoint(
      String address, String uiUrl, String namespace, boolean embedded) {}

  boolean hasServer(String server) {
    return servers.stream().anyMatch(record -> record.name().equals(server));
  }

  /** The steps to readmit a host to the group. */
  public static String rejoinInstructions(ServerRecord catalog, String host) {
    return "ssh %s backstay host invite %s; then on %2$s: backstay join LINE"
        .formatted(catalog.addressHost(), host);
  }
}
