package io.backstay.gateway.survey;

import io.backstay.client.status.HostInspection;
import io.backstay.client.status.HostProbe;
import io.backstay.client.status.HostProfile;
import io.backstay.client.status.HostReport;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.platform.Env;
import io.backstay.wire.Peer;
import java.time.Instant;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/**
 * The latest report of each host. A gateway inspects no host itself, not even its own, so all
 * gateways show the same findings.
 */
public final class HostReportCache implements HostProbe {
  private final GatewayGroupConnection connection;
  private final Env env;
  private final Map<String, CachedReport> byHost = new ConcurrentHashMap<>();
  private final Map<String, Instant> lastSeen = new ConcurrentHashMap<>();

  private record CachedReport(HostReport report, long nanos) {}

  public HostReportCache(GatewayGroupConnection connection) {
    this.connection = connection;
    this.env = connection.env();
  }

  /**
   * @throws BackstayException {@code not-authorised} unless the sender may speak for the host
   */
  public void add(Peer sender, HostReport report) throws BackstayException {
    if (!mayReport(sender, report.host()))
      throw ErrorCode.NOT_AUTHORISED.exception(
          "%s may not report for host %s".formatted(sender.name(), report.host()));
    byHost.put(report.host(), new CachedReport(report, env.nanoTime()));
  }

  private boolean mayReport(Peer sender, String host) {
    List<ServerRecord> there =
        connection.cachedCatalog().stream()
            .flatMap(view -> view.servers().stream())
            .filter(server -> server.host().equals(host))
            .toList();
    if (sender.role() == Role.OPERATOR) return !there.isEmpty();
    // The first host's report shapes most suggested commands. Its supervisor has an operator key.
    return !host.equals(connection.catalogServer().host())
        && there.stream()
            .anyMatch(
                server -> server.name().equals(sender.name()) && server.canReportForHost(there));
  }

  @Override
  public List<HostReport> remoteHostReports() {
    byHost
        .values()
        .removeIf(report -> env.nanoTime() - report.nanos() > HostReport.VALID_FOR.toNanos());
    return byHost.values().stream()
        .map(CachedReport::report)
        .sorted(Comparator.comparing(HostReport::host))
        .toList();
  }

  @Override
  public HostProfile hostProfile() {
    return new HostProfile(
        connection.groupId(),
        "",
        false,
        connection.catalogServer(),
        List.of(),
        new HostProfile.TemporalEndpoint("", "", "", false));
  }

  @Override
  public HostInspection inspect(Instant now) {
    return HostInspection.empty(lastSeen);
  }

  @Override
  public void recordServersSeen(Collection<String> servers, Instant now) {
    servers.forEach(name -> lastSeen.put(name, now));
  }
}
