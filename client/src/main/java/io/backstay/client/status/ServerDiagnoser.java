package io.backstay.client.status;

import io.backstay.diagnosis.Problem;
import io.backstay.diagnosis.Problem.Kind;
import io.backstay.diagnosis.Problem.Subject;
import io.backstay.diagnosis.Remedy;
import io.backstay.diagnosis.RemedyKind;
import io.backstay.diagnosis.RemedyStep;
import io.backstay.diagnosis.VolumeDiagnoser;
import io.backstay.model.ErrorInfo;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.policy.Plan;
import io.backstay.wire.CatalogCopyStatus;
import io.backstay.wire.DiskSpaceInfo;
import io.backstay.wire.EncryptionInfo;
import io.backstay.wire.Reply;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Finds problems of servers, Temporal, the supervisor and disks. */
final class ServerDiagnoser {
  private static final List<Kind> MAIN_FIRST =
      List.of(
          Kind.CATALOG_UNREACHABLE,
          Kind.STORAGE_UNREACHABLE,
          Kind.ARCHIVE_UNREACHABLE,
          Kind.PROXY_UNREACHABLE,
          Kind.TEMPORAL_UNREACHABLE,
          Kind.NODE_UNREACHABLE,
          Kind.WORKER_UNREACHABLE,
          Kind.GATEWAY_UNREACHABLE);

  private static final RemedyStep UP = new RemedyStep.StartServers(List.of());

  private static final String ONLY_THERE =
      "any volumes and points that exist only on the host that you delete; Backstay has not"
          + " checked which ones these are";

  private record UnreachableServer(
      String name,
      Kind unreachableKind,
      Kind lostKind,
      Optional<Long> pid,
      Optional<Instant> since,
      String error) {}

  private final StatusReport report;
  private final InspectedHosts hosts;
  private final HostProfile local;
  private final HostInspection localInfo;

  /** The load per processor above which even a healthy server may not respond in time. */
  private static final int LOAD_MAX = 8;

  /** Automatic renewals usually happen 30 days before the end. */
  private static final Duration CONSOLE_CERTIFICATE_MIN = Duration.ofDays(14);

  private final List<UnreachableServer> unreachableServers = new ArrayList<>();

  /**
   * @param report the status report; only its servers are used
   */
  ServerDiagnoser(StatusReport report, InspectedHosts hosts) {
    this.report = report;
    this.hosts = hosts;
    this.local = hosts.local().host();
    this.localInfo = hosts.local().info();
    StatusReport.Temporal temporal = report.temporal();
    if (temporal.state() != StatusReport.ProcessState.UP)
      unreachableServers.add(
          new UnreachableServer(
              HostInspection.TEMPORAL,
              Kind.TEMPORAL_UNREACHABLE,
              Kind.TEMPORAL_UNREACHABLE,
              temporal.pid(),
              temporal.since(),
              temporal.error().orElse("it does not answer")));
    for (StatusReport.Server server : report.servers())
      if (server.state() != StatusReport.ProcessState.UP)
        unreachableServers.add(
            new UnreachableServer(
                server.name(),
                isNode(server) ? Kind.NODE_UNREACHABLE : unreachableKind(server.role()),
                isNode(server) ? Kind.NODE_UNREACHABLE : lostKind(server.role()),
                server.pid(),
                server.since(),
                server.error().orElse("it does not answer")));
  }

  /** Whether this is one of several catalog nodes, whose loss by itself stops nothing. */
  private boolean isNode(StatusReport.Server server) {
    return server.role() == Role.CATALOG
        && (report.isCatalogReplicated() || !server.name().equals(local.catalog().name()));
  }

  /** Whether the group's own Temporal server moves between hosts. */
  private boolean isTemporalMobile() {
    return report.isCatalogReplicated()
        && report.catalog().orElseThrow().externalTemporal().isEmpty();
  }

  private static Kind unreachableKind(Role role) {
    return switch (role) {
      case CATALOG -> Kind.CATALOG_UNREACHABLE;
      case STORAGE -> Kind.STORAGE_UNREACHABLE;
      case PROXY -> Kind.PROXY_UNREACHABLE;
      case ARCHIVE -> Kind.ARCHIVE_UNREACHABLE;
      case GATEWAY -> Kind.GATEWAY_UNREACHABLE;
      case WORKER, OPERATOR, CLIENT -> Kind.WORKER_UNREACHABLE;
    };
  }

  private static Kind lostKind(Role role) {
    return switch (role) {
      case CATALOG -> Kind.CATALOG_LOST;
      case STORAGE -> Kind.STORAGE_LOST;
      case PROXY -> Kind.PROXY_LOST;
      case ARCHIVE -> Kind.ARCHIVE_LOST;
      case GATEWAY -> Kind.GATEWAY_UNREACHABLE;
      case WORKER, OPERATOR, CLIENT -> Kind.WORKER_UNREACHABLE;
    };
  }

  Set<String> unreachableServers() {
    return unreachableServers.stream().map(UnreachableServer::name).collect(Collectors.toSet());
  }

  List<RemedyStep> startSteps(String server) {
    boolean isOther = divergedServers().stream().anyMatch(listed -> listed.name().equals(server));
    if (isOther && !isCatalogOutdated()) return List.of(new RemedyStep.Rejoin(server));
    return unreachableServers.stream()
        .filter(unreachableServer -> unreachableServer.name().equals(server))
        .findFirst()
        .map(this::startSteps)
        .orElse(List.of(UP));
  }

  /** The problems as another host would diagnose them. */
  private ServerDiagnoser seenFrom(InspectedHosts.InspectedHost other) {
    return new ServerDiagnoser(report, new InspectedHosts(other, List.of()));
  }

  private List<RemedyStep> startSteps(UnreachableServer server) {
    Optional<InspectedHosts.InspectedHost> other = hosts.reportingHost(server.name());
    if (other.isPresent())
      return seenFrom(other.get()).startSteps(server).stream()
          .map(step -> step.onHost(other.get().address()))
          .toList();

    if (isStoppedByTest(server.name())) return List.of(new RemedyStep.EndSimulation());
    if (isForeign(server))
      return List.of(
          new RemedyStep.Manual(
              "start the Temporal server at %s and its database; work in progress will then resume. To see what is missing: backstay temporal check"
                  .formatted(report.temporal().address())));
    if (host(server.name()).isPresent()) return List.of(startStepAt(host(server.name()).get()));
    if (localInfo.lost().contains(server.name()))
      return List.of(new RemedyStep.StartServers(List.of(server.name())));
    if (server.pid().isEmpty()) return List.of(UP);
    long pid = server.pid().get();
    if (localInfo.process(server.name()).suspended())
      return List.of(new RemedyStep.SignalProcess("CONT", pid));
    // The process may just be slow: 'up' waits for it.
    return isNew(server.name()) || isOverloaded()
        ? List.of(UP)
        : List.of(new RemedyStep.SignalProcess("KILL", pid), UP);
  }

  private boolean isForeign(UnreachableServer server) {
    return server.name().equals(HostInspection.TEMPORAL)
        && local.isFirst()
        && !report.temporal().embedded()
        && !isTemporalMobile();
  }

  /** The server's host; empty if it is this host. */
  private Optional<String> host(String server) {
    if (server.equals(HostInspection.TEMPORAL) && isTemporalMobile())
      return report.servers().stream()
          .filter(listed ->
              listed.host().equals(report.catalog().orElseThrow().activeHost())
                  && !local.hasServer(listed.name()))
          .map(listed -> ServerRecord.hostOfAddress(listed.address()))
          .findFirst();
    if (server.equals(HostInspection.TEMPORAL) && !local.isFirst())
      return Optional.of(local.catalog().addressHost());
    return report.servers().stream()
        .filter(listed -> listed.name().equals(server) && !local.hasServer(server))
        .map(listed -> ServerRecord.hostOfAddress(listed.address()))
        .findFirst();
  }

  /** Backstay never executes commands on other hosts, so the operator must perform this step. */
  private RemedyStep startStepAt(String host) {
    String start =
        "start host %1$s if it is down, then run: ssh %1$s backstay up. If that does not help, run 'backstay doctor' there"
            .formatted(host);
    boolean isFirst = !local.isFirst() && host.equals(local.catalog().addressHost());
    if (isFirst && report.isCatalogReplicated())
      return new RemedyStep.Manual(
          start
              + ". If that host is permanently lost, run 'backstay kit restore' on another host with a catalog node, then invite a new host to replace it");
    return new RemedyStep.Manual(
        isFirst
            ? start
                + ". If that host is permanently lost, this host can take over: backstay kit"
                + " restore && backstay recover run"
            : start
                + ". If that host is permanently lost, invite a new host to replace it:"
                + " backstay host invite "
                + host);
  }

  private boolean isOverloaded() {
    return localInfo.load() > LOAD_MAX;
  }

  private boolean isStoppedByTest(String server) {
    return report.simulated().stream()
        .anyMatch(failure ->
            failure.kind() == SimulatedFailure.Kind.SERVER && failure.servers().contains(server));
  }

  private boolean isNew(String server) {
    return localInfo
        .process(server)
        .started()
        .filter(started -> started.plusSeconds(60).isAfter(report.time()))
        .isPresent();
  }

  List<Problem> diagnose(List<VolumeDiagnoser> volumes) {
    List<Problem> all = new ArrayList<>(checkSimulatedFailures());
    all.addAll(damagedFiles());
    for (InspectedHosts.InspectedHost other : hosts.reported()) {
      ServerDiagnoser there = seenFrom(other);
      Stream.concat(there.damagedFiles().stream(), there.checkInvitations().stream())
          .forEach(
              problem -> all.add(problem.withRemedy(problem.remedy().onHost(other.address()))));
    }
    all.addAll(checkReachability(volumes));
    if (!local.servers().isEmpty() && report.supervisor().state() != StatusReport.ProcessState.UP)
      all.add(
          new Problem(
              Kind.SUPERVISOR_UNREACHABLE,
              Subject.server(HostInspection.SUPERVISOR),
              "no supervisor is running, so servers that crash will not be restarted",
              Remedy.lossless(RemedyKind.RESTART, UP)));
    all.addAll(checkDuplicates());
    all.addAll(checkHistories());
    all.addAll(checkDisks());
    for (StatusReport.Server server : report.servers())
      server.encryption().ifPresent(info -> all.addAll(checkEncryption(server.name(), info)));
    all.addAll(checkCertificates());
    for (StatusReport.Server server : report.servers())
      checkConsoleCertificate(server).ifPresent(all::add);
    all.addAll(checkInvitations());
    return all;
  }

  private List<Problem> damagedFiles() {
    return localInfo.damagedFiles().isEmpty()
        ? List.of()
        : List.of(
            HostInspection.damagedGroupFilesProblem(local.directory(), localInfo.damagedFiles()));
  }

  /** A remote host on which nothing responds gets a single finding, named after its main server. */
  private List<Problem> checkReachability(List<VolumeDiagnoser> volumes) {
    Map<String, List<UnreachableServer>> byCause = new LinkedHashMap<>();
    for (UnreachableServer server : unreachableServers)
      byCause
          .computeIfAbsent(
              host(server.name())
                  .filter(host -> isUnreachable(host) && !hosts.hasProcessInfo(server.name()))
                  .map("host "::concat)
                  .orElse(server.name()),
              _ -> new ArrayList<>())
          .add(server);
    List<Problem> problems = new ArrayList<>();
    byCause.forEach((cause, all) -> {
      List<Problem> related =
          all.stream()
              .sorted(Comparator.comparing(server -> MAIN_FIRST.indexOf(server.unreachableKind())))
              .map(server -> withMajority(problem(server, volumes)))
              .toList();
      problems.add(related.size() == 1 ? related.getFirst() : mergeForHost(cause, related));
    });
    return problems;
  }

  /** Says what the loss of a voter means. */
  private Problem withMajority(Problem problem) {
    boolean isVoter =
        problem.kind() == Kind.NODE_UNREACHABLE
            && report.catalog().filter(nodes -> nodes.leader().isPresent()).stream()
                .flatMap(nodes -> nodes.nodes().stream())
                .anyMatch(
                    node -> node.name().equals(problem.subjectName()) && node.role().isVoter());
    if (!isVoter) return problem;
    List<String> evidence = new ArrayList<>(problem.evidence());
    evidence.add(
        "the catalog works without %s, but the loss of another voter would stop it"
            .formatted(problem.subjectName()));
    return new Problem(
        problem.kind(),
        problem.subject(),
        problem.since(),
        evidence,
        problem.remedy(),
        problem.ruledOut(),
        problem.fallbacks());
  }

  private boolean isUnreachable(String host) {
    return report.servers().stream()
        .filter(server -> ServerRecord.hostOfAddress(server.address()).equals(host))
        .noneMatch(server -> server.state() == StatusReport.ProcessState.UP);
  }

  private static Problem mergeForHost(String host, List<Problem> problems) {
    Problem main = problems.getFirst();
    List<Problem.ServerLossRemedy> otherwise =
        problems.stream().flatMap(problem -> problem.fallbacks().stream()).distinct().toList();
    String names = problems.stream().map(Problem::subjectName).collect(Collectors.joining(", "));
    return new Problem(
        main.kind(),
        main.subject(),
        main.since(),
        Stream.concat(
                Stream.of(
                    "none of the servers on %s is responding (%s): %s"
                        .formatted(host, names, main.evidence().getFirst())),
                problems.stream()
                    .filter(problem -> problem.kind() == Kind.NODE_UNREACHABLE)
                    .flatMap(problem -> problem.evidence().stream().skip(1)))
            .toList(),
        main.remedy(),
        List.of(),
        main.kind() == Kind.CATALOG_UNREACHABLE ? afterTakeover(otherwise) : otherwise);
  }

  /** Without the first host, no per-volume command works. The takeover recovers all volumes. */
  private static List<Problem.ServerLossRemedy> afterTakeover(
      List<Problem.ServerLossRemedy> perServer) {
    Map<String, Set<String>> losses = new TreeMap<>();
    for (Problem.ServerLossRemedy lossRemedy : perServer) {
      Set<String> lost = losses.computeIfAbsent(lossRemedy.volume(), _ -> new LinkedHashSet<>());
      if (!lossRemedy.remedy().loses().isEmpty()) lost.add(lossRemedy.remedy().loses());
    }
    Remedy takeover = Remedy.manual("take over, as described above");
    return losses.entrySet().stream()
        .map(entry ->
            new Problem.ServerLossRemedy(
                entry.getKey(), takeover.withDataLossWarning(String.join("; ", entry.getValue()))))
        .toList();
  }

  private List<Problem> checkHistories() {
    return isCatalogOutdated()
        ? List.of(oldCatalog(divergedServers()))
        : divergedServers().stream().map(this::otherHistory).toList();
  }

  private List<StatusReport.Server> divergedServers() {
    return report.servers().stream().filter(server -> server.otherCatalog().isPresent()).toList();
  }

  /**
   * A lone server that has diverged from the catalog may just have taken part in a rehearsal. The
   * catalog itself is stale if most servers have diverged from it, or if any server has a later
   * state of the catalog's history. Gateways have no say.
   */
  boolean isCatalogOutdated() {
    List<StatusReport.Server> others =
        divergedServers().stream().filter(server -> server.role() != Role.GATEWAY).toList();
    long reachable =
        report.servers().stream()
            .filter(server -> server.role() != Role.CATALOG && server.role() != Role.GATEWAY)
            .filter(server -> server.state() == StatusReport.ProcessState.UP)
            .count();
    return others.size() * 2L > reachable
        || others.stream().anyMatch(server -> isLater(server.otherCatalog().get()));
  }

  private static boolean isLater(CatalogCopyStatus info) {
    String history = info.known().history().id();
    return info.other().filter(other -> other.history().id().equals(history)).isPresent();
  }

  private Problem oldCatalog(List<StatusReport.Server> others) {
    String catalog = local.catalog().name();
    List<RemedyStep> steps = new ArrayList<>();
    report.servers().stream()
        .filter(server -> server.name().equals(catalog))
        .flatMap(server -> server.pid().stream())
        .forEach(pid -> steps.add(new RemedyStep.SignalProcess("KILL", pid)));
    steps.add(new RemedyStep.StartServers(List.of(catalog)));
    Remedy remedy =
        report.isCatalogReplicated()
            ? Remedy.manual(
                "on %s, begin a new history from the newest copy: backstay catalog recover"
                    .formatted(local.catalog().addressHost()))
            : new Remedy(RemedyKind.REPLACE, steps, "", "");
    return new Problem(
        Kind.CATALOG_OUTDATED,
        Subject.server(catalog),
        "the data on %s is older than the copies on %s, or has diverged from them: %s"
            .formatted(
                catalog,
                others.stream().map(StatusReport.Server::name).collect(Collectors.joining(", ")),
                describe(others.getFirst())),
        remedy);
  }

  private Problem otherHistory(StatusReport.Server server) {
    // A volume's data cannot be quarantined while clients are using it.
    boolean canRejoin =
        server.role() == Role.ARCHIVE || server.role().isStateless() || isNode(server);
    return new Problem(
        Kind.HISTORY_DIVERGED,
        Subject.server(server.name()),
        "the data on %s has diverged from the rest of the group, for example during a recovery rehearsal: %s"
            .formatted(server.name(), describe(server)),
        canRejoin
            ? Remedy.lossless(RemedyKind.RESTART, new RemedyStep.Rejoin(server.name()))
            : Remedy.manual(
                    "mount the original disk of %1$s. If that disk is lost, move %2$s elsewhere and run 'backstay up --replace %1$s'"
                        .formatted(server.name(), local.directory() + "/servers/" + server.name()))
                .withDataLossWarning(
                    "if you replace the server: any data that clients wrote to it after it"
                        + " diverged from the group"));
  }

  private static String describe(StatusReport.Server server) {
    CatalogCopyStatus info = server.otherCatalog().orElseThrow();
    return "%s last saw %s, but the catalog has %s"
        .formatted(server.name(), info.known(), info.other().orElseThrow());
  }

  /** Outdated duplicates of a server that were found on another host and stopped. */
  private List<Problem> checkDuplicates() {
    return report.servers().stream()
        .flatMap(server -> server.copies().stream())
        .collect(
            Collectors.toMap(
                Reply.DuplicateServerInfo::server,
                copy -> copy,
                (clone, _) -> clone,
                LinkedHashMap::new))
        .values()
        .stream()
        .map(copy ->
            new Problem(
                Kind.SERVER_CLONED,
                Subject.server(copy.server()),
                Optional.of(copy.stopped()),
                List.of(
                    "another host, at %s, has an outdated duplicate of %s. The duplicate was stopped"
                        .formatted(ServerRecord.hostOfAddress(copy.address()), copy.server())),
                Remedy.manual(
                        "run 'backstay doctor' on that host. Before you delete the host, copy"
                            + " any data that exists only there. This finding clears after a day")
                    .withDataLossWarning(ONLY_THERE),
                List.of(),
                List.of()))
        .toList();
  }

  /** Simulated failures, which expire automatically. */
  private List<Problem> checkSimulatedFailures() {
    return report.simulated().stream()
        .map(failure ->
            new Problem(
                Kind.SIMULATED_FAILURE,
                Subject.server(failure.servers().getFirst()),
                Optional.of(failure.since()),
                List.of(
                    "%s until %s: simulated by 'backstay drill'"
                        .formatted(
                            failure.description(),
                            failure.until().truncatedTo(ChronoUnit.SECONDS))),
                Remedy.lossless(RemedyKind.WAIT, new RemedyStep.EndSimulation()),
                List.of(),
                List.of()))
        .toList();
  }

  private Problem problem(UnreachableServer server, List<VolumeDiagnoser> volumes) {
    Optional<InspectedHosts.InspectedHost> other = hosts.reportingHost(server.name());
    if (other.isPresent()) {
      Problem there = seenFrom(other.get()).problem(server, volumes);
      String host = other.get().address();
      // For a copied server, the advice is text from the report, which that host could forge.
      return there.withRemedy(
          there.kind() == Kind.SERVER_CLONED
              ? Remedy.manual("run 'backstay doctor' on " + host).withDataLossWarning(ONLY_THERE)
              : there.remedy().onHost(host));
    }

    List<Problem.ServerLossRemedy> otherwise =
        volumes.stream()
            .flatMap(
                volume -> volume.remedyIfServersLost(unreachableServers(), server.name()).stream())
            .toList();
    Optional<HostInspection.MissingServerFiles> missing =
        Optional.ofNullable(localInfo.missing().get(server.name()));
    if (missing.isPresent()) {
      ErrorInfo reason = missing.get().reason();
      String found = "%s: %s".formatted(reason.message(), reason.found());
      if (missing.get().isDuplicate())
        return problem(
            server,
            Kind.SERVER_CLONED,
            found,
            Remedy.manual(reason.next()).withDataLossWarning(ONLY_THERE),
            List.of());
      return missing.get().isElsewhere()
          ? problem(server, server.unreachableKind(), found, mountRemedy(server.name()), List.of())
          : problem(
              server,
              missing.get().isOld() ? Kind.CATALOG_OUTDATED : server.lostKind(),
              found,
              replaceRemedy(server, otherwise),
              List.of());
    }
    if (localInfo.process(server.name()).stuck())
      return problem(
          server,
          server.unreachableKind(),
          HostInspection.LocalProcess.STUCK,
          Remedy.manual(HostInspection.LocalProcess.UNSTICK),
          List.of());
    List<String> evidence = new ArrayList<>(List.of(server.error()));
    server
        .pid()
        .filter(_ -> localInfo.process(server.name()).suspended())
        .ifPresent(pid -> evidence.add("process %d has been suspended by a signal".formatted(pid)));
    if (server.pid().isPresent() && isOverloaded())
      evidence.add(
          "the host is overloaded: %.0f processes per processor. Wait, or stop other programs"
              .formatted(localInfo.load()));
    return problem(
        server,
        server.unreachableKind(),
        String.join("; ", evidence),
        new Remedy(
            isForeign(server) || host(server.name()).isPresent()
                ? RemedyKind.MANUAL
                : RemedyKind.RESTART,
            startSteps(server),
            "",
            ""),
        otherwise);
  }

  private static Problem problem(
      UnreachableServer server,
      Kind kind,
      String found,
      Remedy remedy,
      List<Problem.ServerLossRemedy> otherwise) {
    return new Problem(
        kind,
        Subject.server(server.name()),
        server.since(),
        List.of(found),
        remedy,
        List.of(),
        otherwise);
  }

  private static Remedy mountRemedy(String server) {
    return Remedy.manual(
        "mount the disk of %1$s; if the disk is lost, run 'backstay up --replace %1$s' instead"
            .formatted(server),
        UP);
  }

  /** One command covers all lost servers, because none can start until the loss is confirmed. */
  private Remedy replaceRemedy(UnreachableServer server, List<Problem.ServerLossRemedy> otherwise) {
    String loses =
        server.unreachableKind() == Kind.CATALOG_UNREACHABLE
            ? "any changes made in the last few seconds before the failure"
            : otherwise.stream()
                .filter(gone -> !gone.remedy().loses().isEmpty())
                .map(gone -> "%s: %s".formatted(gone.volume(), gone.remedy().loses()))
                .collect(Collectors.joining("; "));
    // A hung process still has the deleted files open.
    List<RemedyStep> steps = new ArrayList<>();
    server.pid().ifPresent(pid -> steps.add(new RemedyStep.SignalProcess("KILL", pid)));
    steps.add(new RemedyStep.StartServers(localInfo.lost()));
    return new Remedy(RemedyKind.REPLACE, steps, loses, "");
  }

  private record ServerDisk(StatusReport.Server server, ServerDiskUsage disk, boolean isPool) {}

  private static Stream<ServerDisk> disksOf(StatusReport.Server server) {
    return Stream.concat(
        server.disk().map(disk -> new ServerDisk(server, disk, server.pool().isPresent())).stream(),
        server
            .pool()
            .flatMap(pool -> new PoolStatus(server.name(), pool).indexDisk())
            .map(disk -> new ServerDisk(server, disk, false))
            .stream());
  }

  /** One problem for each disk, even if several servers use it. */
  private List<Problem> checkDisks() {
    Map<String, List<ServerDisk>> byDisk = new LinkedHashMap<>();
    for (ServerDisk user : report.servers().stream().flatMap(ServerDiagnoser::disksOf).toList()) {
      if (user.disk().error().isEmpty()) continue;
      // The report does not identify disks, so assume that the same host and size mean the same
      // disk.
      String disk = user.server().host() + " " + user.disk().totalBytes();
      byDisk.computeIfAbsent(disk, _ -> new ArrayList<>()).add(user);
    }
    return byDisk.values().stream().map(this::disk).toList();
  }

  private Problem disk(List<ServerDisk> users) {
    ServerDisk first =
        users.stream()
            .filter(user -> user.server().role() == Role.ARCHIVE)
            .findFirst()
            .orElse(users.getFirst());
    StatusReport.Server limit = first.server();
    ServerDiskUsage disk = first.disk();
    boolean hasPoints = first.isPool() || limit.pool().isEmpty();
    return new Problem(
        disk.isFull() ? Kind.DISK_FULL : Kind.DISK_FILLING,
        Subject.server(limit.name()),
        "%s: %s"
            .formatted(
                users.stream().map(user -> user.server().name()).collect(Collectors.joining(", ")),
                disk.error().orElseThrow()
                    + (hasPoints ? recoverable(limit.name()) : "")
                    + aboutTemporal(users)),
        first.isPool()
            ? Remedy.manual(
                "free up space in the pool of %1$s; to see its disks: backstay disk status %1$s"
                    .formatted(limit.name()))
            : Remedy.manual(
                "free up space on the disk that contains %s/servers/%s"
                    .formatted(
                        hosts.reportingHost(limit.name()).orElse(hosts.local()).host().directory(),
                        limit.name())));
  }

  /** A worker's directory is on the same disk as Temporal's database. */
  private String aboutTemporal(List<ServerDisk> users) {
    boolean isStarved =
        users.stream()
            .anyMatch(user ->
                user.server().role() == Role.WORKER
                    && user.disk().freeBytes() < DiskSpaceInfo.TEMPORAL_BYTES_MIN
                    && (isTemporalMobile()
                        ? user.server().host().equals(report.catalog().orElseThrow().activeHost())
                        : report.temporal().embedded()
                            && user.server().host().equals(local.catalog().host())));
    return isStarved
        ? ". Temporal's database is on this disk too, so runs and schedules on all hosts may stop"
        : "";
  }

  /** Mentions the disk space used by deleted data that is still recoverable. */
  private String recoverable(String archive) {
    long bytes =
        report.deleted().stream()
            .filter(trash -> trash.archive().equals(archive))
            .mapToLong(trash -> trash.storedBytes().orElse(0L))
            .sum();
    return bytes == 0
        ? ""
        : ". Deleted data takes up %s and is purged first when space runs out; to list that data: backstay volume list --deleted"
            .formatted(Plan.formatBytes(bytes));
  }

  /** Reports certificates that are about to expire, which indicates that renewal has failed. */
  private List<Problem> checkCertificates() {
    return report.servers().stream()
        .filter(server ->
            server
                .certificateDaysLeft()
                .filter(days -> days < StatusReport.CERTIFICATE_DAYS_MIN)
                .isPresent())
        .map(server ->
            new Problem(
                Kind.CERTIFICATE_EXPIRED,
                Subject.server(server.name()),
                describeExpiry(server.name(), server.certificateDaysLeft().get()),
                renewRemedy(server)))
        .toList();
  }

  private static List<Problem> checkEncryption(String archive, EncryptionInfo info) {
    List<Problem> problems = new ArrayList<>();
    info.refusal(archive)
        .ifPresent(refusal ->
            problems.add(
                new Problem(
                    Kind.ENCRYPTION_KIT_MISSING,
                    Subject.server(archive),
                    refusal.message() + ": " + refusal.found(),
                    Remedy.manual(refusal.next()))));
    if (info.diskWithKey().isEmpty() && info.uncheckedDisk().isPresent())
      problems.add(
          new Problem(
              Kind.ENCRYPTION_KEY_UNCHECKED,
              Subject.server(archive),
              "it is unknown whether the key %s is on the same disk as %s"
                  .formatted(info.keyFile(), info.uncheckedDisk().get()),
              Remedy.manual(
                  "check that both paths exist, and compare their disks with findmnt -T and lsblk")));
    info.diskWithKey()
        .ifPresent(data ->
            problems.add(
                new Problem(
                    Kind.ENCRYPTION_KEY_EXPOSED,
                    Subject.server(archive),
                    "the key %s is on the same disk as %s, so anyone who gets that disk can read the backups"
                        .formatted(info.keyFile(), data),
                    Remedy.manual(
                        "move the data of %s to a disk that does not hold the group's directory"
                            .formatted(archive)))));
    return problems;
  }

  /** Backstay cannot renew this certificate, because it comes from an outside authority. */
  private Optional<Problem> checkConsoleCertificate(StatusReport.Server gateway) {
    return hosts
        .process(gateway.name())
        .consoleCertificateEnd()
        .filter(end -> end.minus(CONSOLE_CERTIFICATE_MIN).isBefore(report.time()))
        .map(end ->
            new Problem(
                Kind.CONSOLE_CERTIFICATE_EXPIRING,
                Subject.server(gateway.name()),
                "the certificate of the console on %s %s at %s"
                    .formatted(
                        gateway.name(), end.isBefore(report.time()) ? "expired" : "expires", end),
                Remedy.manual(
                    "renew the files given as --console-cert and --console-key on %s; the gateway reloads them by itself"
                        .formatted(gateway.host()))));
  }

  private static String describeExpiry(String server, long days) {
    return days < 0
        ? "the certificate for %s has expired".formatted(server)
        : "the certificate for %s expires in %d days and has not been renewed"
            .formatted(server, days);
  }

  /** The first host renews a certificate only if the server presents the old certificate. */
  private Remedy renewRemedy(StatusReport.Server server) {
    if (local.isFirst() && local.hasServer(server.name()))
      return Remedy.lossless(RemedyKind.RESTART, UP);
    if (server.certificateDaysLeft().get() < 0)
      return Remedy.manual(HostProfile.rejoinInstructions(local.catalog(), server.host()));
    return Remedy.manual(
        local.isFirst()
            ? "look for the cause in " + localInfo.process(HostInspection.UPKEEP).log()
            : "to find the cause: ssh %s backstay doctor".formatted(local.catalog().addressHost()));
  }

  private List<Problem> checkInvitations() {
    return localInfo.misusedInvitations().stream()
        .map(host ->
            new Problem(
                Kind.INVITATION_MISUSED,
                Subject.server(host),
                "someone else used the invitation for %s, with a different key".formatted(host),
                Remedy.manual(
                    "if the host %1$s in 'backstay host list' is not yours: backstay host remove %1$s. To clear this finding, invite the host again: backstay host invite %1$s"
                        .formatted(host))))
        .toList();
  }
}
