package io.backstay.gateway.survey;

import io.backstay.client.status.Host;
import io.backstay.client.status.HostFacts;
import io.backstay.client.status.HostProbe;
import io.backstay.client.status.HostReport;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.seam.Time;
import io.backstay.wire.Peer;
import java.time.Instant;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/**
 * The latest report of each host (rule W4). A gateway inspects no host itself, not even its own, so
 * all gateways show the same findings.
 */
public final class HostReports implements HostProbe {
  private final GatewayConnection connection;
  private final Time time;
  private final Map<String, Received> byHost = new ConcurrentHashMap<>();
  private final Map<String, Instant> lastSeen = new ConcurrentHashMap<>();

  private record Received(HostReport report, long nanos) {}

  public HostReports(GatewayConnection connection) {
    this.connection = connection;
    this.time = connection.time();
  }

  /**
   * @throws RefusedException {@code not-authorised} unless the sender may speak for the host
   */
  public void add(Peer sender, HostReport report) throws RefusedException {
    if (!mayReport(sender, report.node()))
      throw new RefusedException(
          RefusalCode.NOT_AUTHORISED,
          "%s may not report for host %s".formatted(sender.name(), report.node()));
    byHost.put(report.node(), new Received(report, time.nanos()));
  }

  private boolean mayReport(Peer sender, String node) {
    List<ServerRecord> there =
        connection.known().stream()
            .flatMap(view -> view.servers().stream())
            .filter(server -> server.node().equals(node))
            .toList();
    if (sender.role() == Role.OPERATOR) return !there.isEmpty();
    // The first host's report shapes most suggested commands. Its supervisor has an operator key.
    return !node.equals(connection.catalogServer().node())
        && there.stream()
            .anyMatch(server -> server.name().equals(sender.name()) && server.speaksForHost(there));
  }

  @Override
  public List<HostReport> reports() {
    byHost.values().removeIf(one -> time.nanos() - one.nanos() > HostReport.VALID_FOR.toNanos());
    return byHost.values().stream()
        .map(Received::report)
        .sorted(Comparator.comparing(HostReport::node))
        .toList();
  }

  @Override
  public Host host() {
    return new Host(
        connection.group(),
        "",
        false,
        connection.catalogServer(),
        List.of(),
        new Host.Temporal("", "", "", false));
  }

  @Override
  public HostFacts facts(Instant now) {
    return HostFacts.none(lastSeen);
  }

  @Override
  public void seen(Collection<String> servers, Instant now) {
    servers.forEach(name -> lastSeen.put(name, now));
  }
}
