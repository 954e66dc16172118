package io.backstay.client.status;

import io.backstay.client.connection.Connection;
import io.backstay.client.connection.Partial;
import io.backstay.client.connection.VolumeRecords;
import io.backstay.diagnosis.Problem;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.wire.NewCopyFacts;
import io.backstay.wire.UnreachableException;
import io.backstay.worker.Runs;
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
  private final Connection connection;
  private final HostProbe probe;

  public StatusClient(Connection connection, HostProbe probe) {
    this.connection = connection;
    this.probe = probe;
  }

  /** Servers, volumes and running operations. The volume list is empty if it is unavailable. */
  public StatusReport report() throws IOException, InterruptedException {
    return new Survey(probe, connection.servers(), this::askTemporal, connection.time()).take();
  }

  /** Listing a run proves that Temporal serves the namespace. */
  private void askTemporal() throws UnreachableException {
    try {
      connection.runs().requireOwnNamespace();
    } catch (RefusedException e) {
      throw new UnreachableException(e.getMessage(), e);
    }
    connection.runs().list(Optional.empty(), Runs.Which.OPEN, 1);
  }

  /**
   * Like {@link #report}, for callers that rely on the list of volumes.
   *
   * @throws RefusedException {@code unreachable} if neither the catalog nor a copy of it is
   *     available
   */
  public StatusReport withVolumes() throws RefusedException, IOException, InterruptedException {
    return requireVolumes(report(), connection.catalogName());
  }

  /** The check of {@link #withVolumes}, for an existing report. */
  public static StatusReport requireVolumes(StatusReport report, String catalog)
      throws RefusedException {
    if (report.catalogConfirmed().isPresent()) return report;
    throw new RefusedException(
        Refusal.of(RefusalCode.UNREACHABLE, "the list of volumes is not available")
            .attempted("query the catalog " + catalog)
            .found(report.notUp().getOrDefault(catalog, "the request timed out"))
            .next("check the servers with 'backstay status', then try again"));
  }

  /**
   * The verdict for a monitoring system.
   *
   * @param volumes empty for the whole group, including its servers
   * @throws RefusedException {@code unknown-volume}
   */
  public Health health(List<String> volumes, Health.AgesMax ages)
      throws RefusedException, IOException, InterruptedException {
    for (String volume : volumes) VolumeRecords.find(connection.servers(), volume);
    return Health.of(withVolumes(), volumes, ages);
  }

  /**
   * What is wrong, and how to fix it.
   *
   * @param volume limits the diagnosis to this volume and the servers; empty for the whole group
   * @throws RefusedException {@code unknown-volume}
   */
  public Diagnosis diagnose(Optional<String> volume)
      throws RefusedException, IOException, InterruptedException {
    StatusReport report = report();
    boolean isUnknown =
        volume.isPresent()
            && !report.isCatalogAway(connection.catalogName())
            && report.volumes().stream().noneMatch(one -> one.name().equals(volume.get()));
    if (isUnknown) throw VolumeRecords.unknown(connection.servers().catalog(), volume.get());
    List<Problem> problems =
        report.problems().stream()
            .filter(one -> volume.isEmpty() || one.concerns(volume.get()))
            .toList();
    return new Diagnosis(
        report.time(), problems, Diagnosis.unknown(report, connection.catalogName()));
  }

  /** All servers, with the volumes that depend on each. */
  public Partial<List<ListedServer>> servers()
      throws RefusedException, IOException, InterruptedException {
    StatusReport report = withVolumes();
    return new Partial<>(servers(report), report.serversNotUp());
  }

  /** The progress of new copies and of the repair of pools. */
  public Partial<RepairStatus> repairs() throws IOException, InterruptedException {
    return RepairStatus.of(report());
  }

  /** All hosts, by name. */
  public List<ListedHost> hosts() throws IOException, InterruptedException {
    return hosts(report().servers(), connection.catalogName());
  }

  /**
   * @param state also DOWN for a server on another host that has not answered a worker for 30 s
   * @param lastSeen when a server that is not UP last answered, if that is known
   * @param volumes the volumes that depend on the server, sorted by name
   */
  public record ListedServer(
      String name,
      Role role,
      String node,
      Map<String, String> labels,
      String address,
      StatusReport.State state,
      Optional<Instant> lastSeen,
      List<String> volumes) {}

  /** The servers in a report. */
  public static List<ListedServer> servers(StatusReport report) {
    return report.servers().stream()
        .map(server ->
            new ListedServer(
                server.name(),
                server.role(),
                server.node(),
                server.labels(),
                server.address(),
                down(report, server).isPresent() ? StatusReport.State.DOWN : server.state(),
                down(report, server).flatMap(NewCopyFacts.Down::lastSeen).or(server::since),
                report.volumes().stream()
                    .filter(volume -> uses(volume).anyMatch(server.name()::equals))
                    .map(StatusReport.Volume::name)
                    .toList()))
        .toList();
  }

  private static Optional<NewCopyFacts.Down> down(StatusReport report, StatusReport.Server server) {
    return report.newCopies().stream()
        .flatMap(facts -> facts.down().stream())
        .filter(
            one -> one.server().equals(server.name()) && server.state() != StatusReport.State.UP)
        .findFirst();
  }

  /** Includes a previous proxy that still holds diffs of the volume. */
  private static Stream<String> uses(StatusReport.Volume volume) {
    Hops hops = volume.hops();
    return Stream.of(
            Stream.of(volume.storage()),
            hops.proxies().stream().map(Hops.AtProxy::server),
            hops.archives().stream().map(Hops.AtArchive::server),
            hops.replicas().stream().map(Hops.AtArchive::server))
        .flatMap(names -> names);
  }

  /**
   * @param hasCatalog whether this is the first host, which has a catalog node and the group's keys
   * @param away its servers that are currently unreachable
   * @param certificateDaysLeft days until the earliest certificate expiry; empty if no server
   *     responds
   */
  public record ListedHost(
      String host,
      String address,
      boolean hasCatalog,
      List<String> servers,
      List<String> away,
      Optional<Long> certificateDaysLeft) {}

  /** The hosts of these servers, by name. */
  public static List<ListedHost> hosts(List<StatusReport.Server> servers, String catalog) {
    List<ListedHost> hosts = new ArrayList<>();
    servers.stream()
        .collect(
            Collectors.groupingBy(StatusReport.Server::node, TreeMap::new, Collectors.toList()))
        .forEach((host, value) ->
            hosts.add(
                new ListedHost(
                    host,
                    ServerRecord.hostOf(value.getFirst().address()),
                    value.stream().anyMatch(server -> server.name().equals(catalog)),
                    value.stream().map(StatusReport.Server::name).toList(),
                    value.stream()
                        .filter(server -> server.state() != StatusReport.State.UP)
                        .map(StatusReport.Server::name)
                        .toList(),
                    value.stream()
                        .flatMap(server -> server.certificateDaysLeft().stream())
                        .min(Comparator.naturalOrder()))));
    return hosts;
  }
}
