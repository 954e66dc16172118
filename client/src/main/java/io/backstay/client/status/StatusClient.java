package io.backstay.client.status;

import io.backstay.client.connection.ClientConnection;
import io.backstay.client.connection.PartialResult;
import io.backstay.client.connection.VolumeLookup;
import io.backstay.diagnosis.Problem;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.wire.ReplicaReplacementInfo;
import io.backstay.wire.UnreachableException;
import io.backstay.worker.TemporalRunClient;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The state of the group. Each call queries all servers in parallel and waits at most a few
 * seconds. Servers that do not respond are reported as unknown.
 */
public final class StatusClient {
  private final ClientConnection connection;
  private final HostProbe probe;

  public StatusClient(ClientConnection connection, HostProbe probe) {
    this.connection = connection;
    this.probe = probe;
  }

  /** Servers, volumes and running operations. The volume list is empty if it is unavailable. */
  public StatusReport report() throws IOException, InterruptedException {
    return new StatusCollector(probe, connection.serverRpc(), this::probeTemporal, connection.env())
        .collect();
  }

  /** Listing a run proves that Temporal serves the namespace. */
  private void probeTemporal() throws UnreachableException {
    try {
      connection.temporalRunClient().requireOwnNamespace();
    } catch (BackstayException e) {
      throw new UnreachableException(e.getMessage(), e);
    }
    connection.temporalRunClient().list(Optional.empty(), TemporalRunClient.ListFilter.OPEN, 1);
  }

  /**
   * Like {@link #report}, for callers that rely on the list of volumes.
   *
   * @throws BackstayException {@code unreachable} if neither the catalog nor a copy of it is
   *     available
   */
  public StatusReport reportRequiringVolumeList()
      throws BackstayException, IOException, InterruptedException {
    return requireVolumeList(report(), connection.firstCatalogNodeName());
  }

  /** The check of {@link #reportRequiringVolumeList}, for an existing report. */
  public static StatusReport requireVolumeList(StatusReport report, String catalog)
      throws BackstayException {
    if (report.catalogConfirmed().isPresent()) return report;
    throw ErrorCode.UNREACHABLE
        .exception("the list of volumes is not available")
        .attempted("query the catalog " + catalog)
        .found(report.unreachableProcesses().getOrDefault(catalog, "the request timed out"))
        .next("check the servers with 'backstay status', then try again");
  }

  /**
   * The verdict for a monitoring system.
   *
   * @param volumes empty for the whole group, including its servers
   * @throws BackstayException {@code unknown-volume}
   */
  public HealthReport health(List<String> volumes, HealthReport.AgeLimits ages)
      throws BackstayException, IOException, InterruptedException {
    for (String volume : volumes) VolumeLookup.require(connection.serverRpc(), volume);
    return HealthReport.of(reportRequiringVolumeList(), volumes, ages);
  }

  /**
   * What is wrong, and how to fix it.
   *
   * @param volume limits the diagnosis to this volume and the servers; empty for the whole group
   * @throws BackstayException {@code unknown-volume}
   */
  public Diagnosis diagnose(Optional<String> volume)
      throws BackstayException, IOException, InterruptedException {
    StatusReport report = report();
    boolean isUnknown =
        volume.isPresent()
            && !report.isCatalogUnreachable(connection.firstCatalogNodeName())
            && report.volumes().stream().noneMatch(listed -> listed.name().equals(volume.get()));
    if (isUnknown)
      throw VolumeLookup.unknownVolumeError(connection.serverRpc().fetchCatalog(), volume.get());
    List<Problem> problems =
        report.problems().stream()
            .filter(problem -> volume.isEmpty() || problem.affectsVolume(volume.get()))
            .toList();
    return new Diagnosis(
        report.time(), problems, Diagnosis.unknown(report, connection.firstCatalogNodeName()));
  }

  /** All servers, with the volumes that depend on each. */
  public PartialResult<List<ServerSummary>> summarizeServers()
      throws BackstayException, IOException, InterruptedException {
    StatusReport report = reportRequiringVolumeList();
    return new PartialResult<>(summarizeServers(report), report.unreachableServers());
  }

  /** The progress of new copies and of the repair of pools. */
  public PartialResult<RedundancyRepairStatus> fetchRepairStatus()
      throws IOException, InterruptedException {
    return RedundancyRepairStatus.of(report());
  }

  /** All hosts, by name. */
  public List<HostSummary> summarizeHosts() throws IOException, InterruptedException {
    return summarizeHosts(report().servers(), connection.firstCatalogNodeName());
  }

  /**
   * @param state also DOWN for a server on another host that has not answered a worker for 30 s
   * @param lastSeen when a server that is not UP last answered, if that is known
   * @param volumes the volumes that depend on the server, sorted by name
   */
  public record ServerSummary(
      String name,
      Role role,
      String host,
      Map<String, String> labels,
      String address,
      StatusReport.ProcessState state,
      Optional<Instant> lastSeen,
      List<String> volumes) {}

  /** The servers in a report. */
  public static List<ServerSummary> summarizeServers(StatusReport report) {
    return report.servers().stream()
        .map(server ->
            new ServerSummary(
                server.name(),
                server.role(),
                server.host(),
                server.labels(),
                server.address(),
                down(report, server).isPresent() ? StatusReport.ProcessState.DOWN : server.state(),
                down(report, server)
                    .flatMap(ReplicaReplacementInfo.DownServer::lastSeen)
                    .or(server::since),
                report.volumes().stream()
                    .filter(volume -> uses(volume).anyMatch(server.name()::equals))
                    .map(StatusReport.Volume::name)
                    .toList()))
        .toList();
  }

  private static Optional<ReplicaReplacementInfo.DownServer> down(
      StatusReport report, StatusReport.Server server) {
    return report.newCopies().stream()
        .flatMap(info -> info.down().stream())
        .filter(downServer ->
            downServer.server().equals(server.name())
                && server.state() != StatusReport.ProcessState.UP)
        .findFirst();
  }

  /** Includes a previous proxy that still holds diffs of the volume. */
  private static Stream<String> uses(StatusReport.Volume volume) {
    PipelineStatus pipelineStatus = volume.hops();
    return Stream.of(
            Stream.of(volume.storage()),
            pipelineStatus.proxies().stream().map(PipelineStatus.ProxyStage::server),
            pipelineStatus.archives().stream().map(PipelineStatus.ArchiveStage::server),
            pipelineStatus.replicas().stream().map(PipelineStatus.ArchiveStage::server))
        .flatMap(names -> names);
  }

  /**
   * @param hasCatalog whether this is the first host, which has a catalog node and the group's keys
   * @param unreachable its servers that are currently unreachable
   * @param certificateDaysLeft days until the earliest certificate expiry; empty if no server
   *     responds
   */
  public record HostSummary(
      String host,
      String address,
      boolean hasCatalog,
      List<String> servers,
      List<String> unreachable,
      Optional<Long> certificateDaysLeft) {}

  /** The hosts of these servers, by name. */
  public static List<HostSummary> summarizeHosts(
      List<StatusReport.Server> servers, String catalog) {
    List<HostSummary> hosts = new ArrayList<>();
    servers.stream()
        .collect(
            Collectors.groupingBy(StatusReport.Server::host, TreeMap::new, Collectors.toList()))
        .forEach((host, value) ->
            hosts.add(
                new HostSummary(
                    host,
                    ServerRecord.hostOfAddress(value.getFirst().address()),
                    value.stream().anyMatch(server -> server.name().equals(catalog)),
                    value.stream().map(StatusReport.Server::name).toList(),
                    value.stream()
                        .filter(server -> server.state() != StatusReport.ProcessState.UP)
                        .map(StatusReport.Server::name)
                        .toList(),
                    value.stream()
                        .flatMap(server -> server.certificateDaysLeft().stream())
                        .min(Comparator.naturalOrder()))));
    return hosts;
  }
}
