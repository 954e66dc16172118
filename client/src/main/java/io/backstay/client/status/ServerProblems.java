package io.backstay.client.status;

import io.backstay.diagnosis.Problem;
import io.backstay.diagnosis.Problem.Kind;
import io.backstay.diagnosis.Problem.Subject;
import io.backstay.diagnosis.Remedy;
import io.backstay.diagnosis.Step;
import io.backstay.diagnosis.VolumeDiagnosis;
import io.backstay.diagnosis.Way;
import io.backstay.model.Refusal;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.policy.Plan;
import io.backstay.wire.CatalogFacts;
import io.backstay.wire.DiskFacts;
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
final class ServerProblems {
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

  private static final Step UP = new Step.Up(List.of());

  private static final String ONLY_THERE =
      "any volumes and points that exist only on the host that you delete; Backstay has not"
          + " checked which ones these are";

  private record Silent(
      String name,
      Kind away,
      Kind lost,
      Optional<Long> pid,
      Optional<Instant> since,
      String trouble) {}

  private final StatusReport report;
  private final KnownHosts hosts;
  private final Host local;
  private final HostFacts here;

  /** The load per processor above which even a healthy server may not respond in time. */
  private static final int LOAD_MAX = 8;

  /** Automatic renewals usually happen 30 days before the end. */
  private static final Duration CONSOLE_CERTIFICATE_MIN = Duration.ofDays(14);

  private final List<Silent> silent = new ArrayList<>();

  /**
   * @param report the status report; only its servers are used
   */
  ServerProblems(StatusReport report, KnownHosts hosts) {
    this.report = report;
    this.hosts = hosts;
    this.local = hosts.local().host();
    this.here = hosts.local().facts();
    StatusReport.Temporal temporal = report.temporal();
    if (temporal.state() != StatusReport.State.UP)
      silent.add(
          new Silent(
              HostFacts.TEMPORAL,
              Kind.TEMPORAL_UNREACHABLE,
              Kind.TEMPORAL_UNREACHABLE,
              temporal.pid(),
              temporal.since(),
              temporal.trouble().orElse("it does not answer")));
    for (StatusReport.Server server : report.servers())
      if (server.state() != StatusReport.State.UP)
        silent.add(
            new Silent(
                server.name(),
                isNode(server) ? Kind.NODE_UNREACHABLE : away(server.role()),
                isNode(server) ? Kind.NODE_UNREACHABLE : lost(server.role()),
                server.pid(),
                server.since(),
                server.trouble().orElse("it does not answer")));
  }

  /** Whether this is one of several catalog nodes, whose loss by itself stops nothing. */
  private boolean isNode(StatusReport.Server server) {
    return server.role() == Role.CATALOG
        && (report.isReplicated() || !server.name().equals(local.catalog().name()));
  }

  /** Whether the group's own Temporal server moves between hosts (rule C12). */
  private boolean isTemporalMobile() {
    return report.isReplicated() && report.catalog().orElseThrow().externalTemporal().isEmpty();
  }

  private static Kind away(Role role) {
    return switch (role) {
      case CATALOG -> Kind.CATALOG_UNREACHABLE;
      case STORAGE -> Kind.STORAGE_UNREACHABLE;
      case PROXY -> Kind.PROXY_UNREACHABLE;
      case ARCHIVE -> Kind.ARCHIVE_UNREACHABLE;
      case GATEWAY -> Kind.GATEWAY_UNREACHABLE;
      case WORKER, OPERATOR, CLIENT -> Kind.WORKER_UNREACHABLE;
    };
  }

  private static Kind lost(Role role) {
    return switch (role) {
      case CATALOG -> Kind.CATALOG_LOST;
      case STORAGE -> Kind.STORAGE_LOST;
      case PROXY -> Kind.PROXY_LOST;
      case ARCHIVE -> Kind.ARCHIVE_LOST;
      case GATEWAY -> Kind.GATEWAY_UNREACHABLE;
      case WORKER, OPERATOR, CLIENT -> Kind.WORKER_UNREACHABLE;
    };
  }

  Set<String> silent() {
    return silent.stream().map(Silent::name).collect(Collectors.toSet());
  }

  List<Step> starting(String server) {
    boolean isOther = others().stream().anyMatch(one -> one.name().equals(server));
    if (isOther && !isCatalogOld()) return List.of(new Step.Rejoin(server));
    return silent.stream()
        .filter(one -> one.name().equals(server))
        .findFirst()
        .map(this::starting)
        .orElse(List.of(UP));
  }

  /** The problems as another host would diagnose them. */
  private ServerProblems seenFrom(KnownHosts.Known other) {
    return new ServerProblems(report, new KnownHosts(other, List.of()));
  }

  private List<Step> starting(Silent one) {
    Optional<KnownHosts.Known> other = hosts.reporter(one.name());
    if (other.isPresent())
      return seenFrom(other.get()).starting(one).stream()
          .map(step -> step.on(other.get().address()))
          .toList();

    if (isStoppedByTest(one.name())) return List.of(new Step.EndTest());
    if (isForeign(one))
      return List.of(
          new Step.ByHand(
              "start the Temporal server at %s and its database; work in progress will then resume. To see what is missing: backstay temporal check"
                  .formatted(report.temporal().address())));
    if (host(one.name()).isPresent()) return List.of(startingAt(host(one.name()).get()));
    if (here.lost().contains(one.name())) return List.of(new Step.Up(List.of(one.name())));
    if (one.pid().isEmpty()) return List.of(UP);
    long pid = one.pid().get();
    if (here.process(one.name()).suspended()) return List.of(new Step.Signal("CONT", pid));
    // The process may just be slow: 'up' waits for it.
    return isNew(one.name()) || isOverloaded()
        ? List.of(UP)
        : List.of(new Step.Signal("KILL", pid), UP);
  }

  private boolean isForeign(Silent one) {
    return one.name().equals(HostFacts.TEMPORAL)
        && local.isFirst()
        && !report.temporal().embedded()
        && !isTemporalMobile();
  }

  /** The server's host; empty if it is this host. */
  private Optional<String> host(String server) {
    if (server.equals(HostFacts.TEMPORAL) && isTemporalMobile())
      return report.servers().stream()
          .filter(one ->
              one.node().equals(report.catalog().orElseThrow().activeHost())
                  && !local.has(one.name()))
          .map(one -> ServerRecord.hostOf(one.address()))
          .findFirst();
    if (server.equals(HostFacts.TEMPORAL) && !local.isFirst())
      return Optional.of(local.catalog().host());
    return report.servers().stream()
        .filter(one -> one.name().equals(server) && !local.has(server))
        .map(one -> ServerRecord.hostOf(one.address()))
        .findFirst();
  }

  /** Backstay never executes commands on other hosts, so the operator must perform this step. */
  private Step startingAt(String host) {
    String start =
        "start host %1$s if it is down, then run: ssh %1$s backstay up. If that does not help, run 'backstay doctor' there"
            .formatted(host);
    boolean isFirst = !local.isFirst() && host.equals(local.catalog().host());
    if (isFirst && report.isReplicated())
      return new Step.ByHand(
          start
              + ". If that host is permanently lost, run 'backstay kit restore' on another host with a catalog node, then invite a new host to replace it");
    return new Step.ByHand(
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
    return here.load() > LOAD_MAX;
  }

  private boolean isStoppedByTest(String server) {
    return report.simulated().stream()
        .anyMatch(
            one -> one.kind() == SimulatedFailure.Kind.SERVER && one.servers().contains(server));
  }

  private boolean isNew(String server) {
    return here.process(server)
        .started()
        .filter(started -> started.plusSeconds(60).isAfter(report.time()))
        .isPresent();
  }

  List<Problem> all(List<VolumeDiagnosis> volumes) {
    List<Problem> all = new ArrayList<>(simulated());
    all.addAll(damagedFiles());
    for (KnownHosts.Known other : hosts.reported()) {
      ServerProblems there = seenFrom(other);
      Stream.concat(there.damagedFiles().stream(), there.invitations().stream())
          .forEach(one -> all.add(one.with(one.remedy().on(other.address()))));
    }
    all.addAll(unreachable(volumes));
    if (!local.servers().isEmpty() && report.supervisor().state() != StatusReport.State.UP)
      all.add(
          new Problem(
              Kind.SUPERVISOR_UNREACHABLE,
              Subject.server(HostFacts.SUPERVISOR),
              "no supervisor is running, so servers that crash will not be restarted",
              Remedy.harmless(Way.RESTART, UP)));
    all.addAll(copies());
    all.addAll(histories());
    all.addAll(disks());
    all.addAll(certificates());
    for (StatusReport.Server server : report.servers())
      consoleCertificate(server).ifPresent(all::add);
    all.addAll(invitations());
    return all;
  }

  private List<Problem> damagedFiles() {
    return here.damagedFiles().isEmpty()
        ? List.of()
        : List.of(HostFacts.damaged(local.directory(), here.damagedFiles()));
  }

  /** A remote host on which nothing responds gets a single finding, named after its main server. */
  private List<Problem> unreachable(List<VolumeDiagnosis> volumes) {
    Map<String, List<Silent>> byCause = new LinkedHashMap<>();
    for (Silent one : silent)
      byCause
          .computeIfAbsent(
              host(one.name())
                  .filter(host -> isSilent(host) && !hosts.knows(one.name()))
                  .map("host "::concat)
                  .orElse(one.name()),
              _ -> new ArrayList<>())
          .add(one);
    List<Problem> problems = new ArrayList<>();
    byCause.forEach((cause, all) -> {
      List<Problem> each =
          all.stream()
              .sorted(Comparator.comparing(one -> MAIN_FIRST.indexOf(one.away())))
              .map(one -> withMajority(problem(one, volumes)))
              .toList();
      problems.add(each.size() == 1 ? each.getFirst() : together(cause, each));
    });
    return problems;
  }

  /** Says what the loss of a voter means. */
  private Problem withMajority(Problem problem) {
    boolean isVoter =
        problem.kind() == Kind.NODE_UNREACHABLE
            && report.catalog().filter(nodes -> nodes.leader().isPresent()).stream()
                .flatMap(nodes -> nodes.nodes().stream())
                .anyMatch(node -> node.name().equals(problem.about()) && node.role().votes());
    if (!isVoter) return problem;
    List<String> evidence = new ArrayList<>(problem.evidence());
    evidence.add(
        "the catalog works without %s, but the loss of another voter would stop it"
            .formatted(problem.about()));
    return new Problem(
        problem.kind(),
        problem.on(),
        problem.since(),
        evidence,
        problem.remedy(),
        problem.better(),
        problem.otherwise());
  }

  private boolean isSilent(String host) {
    return report.servers().stream()
        .filter(server -> ServerRecord.hostOf(server.address()).equals(host))
        .noneMatch(server -> server.state() == StatusReport.State.UP);
  }

  private static Problem together(String host, List<Problem> each) {
    Problem main = each.getFirst();
    List<Problem.IfGone> otherwise =
        each.stream().flatMap(one -> one.otherwise().stream()).distinct().toList();
    String names = each.stream().map(Problem::about).collect(Collectors.joining(", "));
    return new Problem(
        main.kind(),
        main.on(),
        main.since(),
        Stream.concat(
                Stream.of(
                    "none of the servers on %s is responding (%s): %s"
                        .formatted(host, names, main.evidence().getFirst())),
                each.stream()
                    .filter(one -> one.kind() == Kind.NODE_UNREACHABLE)
                    .flatMap(one -> one.evidence().stream().skip(1)))
            .toList(),
        main.remedy(),
        List.of(),
        main.kind() == Kind.CATALOG_UNREACHABLE ? afterTakeover(otherwise) : otherwise);
  }

  /** Without the first host, no per-volume command works. The takeover recovers all volumes. */
  private static List<Problem.IfGone> afterTakeover(List<Problem.IfGone> perServer) {
    Map<String, Set<String>> losses = new TreeMap<>();
    for (Problem.IfGone one : perServer) {
      Set<String> lost = losses.computeIfAbsent(one.volume(), _ -> new LinkedHashSet<>());
      if (!one.remedy().loses().isEmpty()) lost.add(one.remedy().loses());
    }
    Remedy takeover = Remedy.byHand("take over, as described above");
    return losses.entrySet().stream()
        .map(one ->
            new Problem.IfGone(one.getKey(), takeover.losing(String.join("; ", one.getValue()))))
        .toList();
  }

  private List<Problem> histories() {
    return isCatalogOld()
        ? List.of(oldCatalog(others()))
        : others().stream().map(this::otherHistory).toList();
  }

  private List<StatusReport.Server> others() {
    return report.servers().stream().filter(server -> server.otherCatalog().isPresent()).toList();
  }

  /**
   * A lone server that has diverged from the catalog may just have taken part in a rehearsal. The
   * catalog itself is stale if most servers have diverged from it, or if any server has a later
   * state of the catalog's history (rule J5). Gateways have no say (rule W15).
   */
  boolean isCatalogOld() {
    List<StatusReport.Server> others =
        others().stream().filter(server -> server.role() != Role.GATEWAY).toList();
    long answering =
        report.servers().stream()
            .filter(server -> server.role() != Role.CATALOG && server.role() != Role.GATEWAY)
            .filter(server -> server.state() == StatusReport.State.UP)
            .count();
    return others.size() * 2L > answering
        || others.stream().anyMatch(server -> isLater(server.otherCatalog().get()));
  }

  private static boolean isLater(CatalogFacts facts) {
    String history = facts.known().history().id();
    return facts.other().filter(other -> other.history().id().equals(history)).isPresent();
  }

  private Problem oldCatalog(List<StatusReport.Server> others) {
    String catalog = local.catalog().name();
    List<Step> steps = new ArrayList<>();
    report.servers().stream()
        .filter(server -> server.name().equals(catalog))
        .flatMap(server -> server.pid().stream())
        .forEach(pid -> steps.add(new Step.Signal("KILL", pid)));
    steps.add(new Step.Up(List.of(catalog)));
    Remedy remedy =
        report.isReplicated()
            ? Remedy.byHand(
                "on %s, begin a new history from the newest copy: backstay catalog recover"
                    .formatted(local.catalog().host()))
            : new Remedy(Way.REPLACE, steps, "", "");
    return new Problem(
        Kind.CATALOG_OUTDATED,
        Subject.server(catalog),
        "the data on %s is older than the copies on %s, or has diverged from them: %s"
            .formatted(
                catalog,
                others.stream().map(StatusReport.Server::name).collect(Collectors.joining(", ")),
                words(others.getFirst())),
        remedy);
  }

  private Problem otherHistory(StatusReport.Server server) {
    // A volume's data cannot be quarantined while clients are using it.
    boolean keepsAside =
        server.role() == Role.ARCHIVE || server.role().isStateless() || isNode(server);
    return new Problem(
        Kind.HISTORY_DIVERGED,
        Subject.server(server.name()),
        "the data on %s has diverged from the rest of the group, for example during a recovery rehearsal: %s"
            .formatted(server.name(), words(server)),
        keepsAside
            ? Remedy.harmless(Way.RESTART, new Step.Rejoin(server.name()))
            : Remedy.byHand(
                    "mount the original disk of %1$s. If that disk is lost, move %2$s elsewhere and run 'backstay up --replace %1$s'"
                        .formatted(server.name(), local.directory() + "/servers/" + server.name()))
                .losing(
                    "if you replace the server: any data that clients wrote to it after it"
                        + " diverged from the group"));
  }

  private static String words(StatusReport.Server server) {
    CatalogFacts facts = server.otherCatalog().orElseThrow();
    return "%s last saw %s, but the catalog has %s"
        .formatted(server.name(), facts.known(), facts.other().orElseThrow());
  }

  /** Outdated duplicates of a server that were found on another host and stopped (rule N6). */
  private List<Problem> copies() {
    return report.servers().stream()
        .flatMap(server -> server.copies().stream())
        .collect(
            Collectors.toMap(
                Reply.OlderCopy::server, copy -> copy, (one, _) -> one, LinkedHashMap::new))
        .values()
        .stream()
        .map(copy ->
            new Problem(
                Kind.SERVER_CLONED,
                Subject.server(copy.server()),
                Optional.of(copy.stopped()),
                List.of(
                    "another host, at %s, has an outdated duplicate of %s. The duplicate was stopped"
                        .formatted(ServerRecord.hostOf(copy.address()), copy.server())),
                Remedy.byHand(
                        "run 'backstay doctor' on that host. Before you delete the host, copy"
                            + " any data that exists only there. This finding clears after a day")
                    .losing(ONLY_THERE),
                List.of(),
                List.of()))
        .toList();
  }

  /** Simulated failures, which expire automatically (rule P18). */
  private List<Problem> simulated() {
    return report.simulated().stream()
        .map(one ->
            new Problem(
                Kind.SIMULATED_FAILURE,
                Subject.server(one.servers().getFirst()),
                Optional.of(one.since()),
                List.of(
                    "%s until %s: simulated by 'backstay drill'"
                        .formatted(one.what(), one.until().truncatedTo(ChronoUnit.SECONDS))),
                Remedy.harmless(Way.WAIT, new Step.EndTest()),
                List.of(),
                List.of()))
        .toList();
  }

  private Problem problem(Silent one, List<VolumeDiagnosis> volumes) {
    Optional<KnownHosts.Known> other = hosts.reporter(one.name());
    if (other.isPresent()) {
      Problem there = seenFrom(other.get()).problem(one, volumes);
      String host = other.get().address();
      // For a copied server, the advice is text from the report, which that host could forge.
      return there.with(
          there.kind() == Kind.SERVER_CLONED
              ? Remedy.byHand("run 'backstay doctor' on " + host).losing(ONLY_THERE)
              : there.remedy().on(host));
    }

    List<Problem.IfGone> otherwise =
        volumes.stream().flatMap(volume -> volume.ifGone(silent(), one.name()).stream()).toList();
    Optional<HostFacts.Missing> missing = Optional.ofNullable(here.missing().get(one.name()));
    if (missing.isPresent()) {
      Refusal why = missing.get().why();
      String found = "%s: %s".formatted(why.message(), why.found());
      if (missing.get().isCopy())
        return problem(
            one,
            Kind.SERVER_CLONED,
            found,
            Remedy.byHand(why.next()).losing(ONLY_THERE),
            List.of());
      return missing.get().isElsewhere()
          ? problem(one, one.away(), found, unmounted(one.name()), List.of())
          : problem(
              one,
              missing.get().isOld() ? Kind.CATALOG_OUTDATED : one.lost(),
              found,
              replaced(one, otherwise),
              List.of());
    }
    if (here.process(one.name()).stuck())
      return problem(
          one,
          one.away(),
          HostFacts.LocalProcess.STUCK,
          Remedy.byHand(HostFacts.LocalProcess.UNSTICK),
          List.of());
    List<String> evidence = new ArrayList<>(List.of(one.trouble()));
    one.pid()
        .filter(_ -> here.process(one.name()).suspended())
        .ifPresent(pid -> evidence.add("process %d has been suspended by a signal".formatted(pid)));
    if (one.pid().isPresent() && isOverloaded())
      evidence.add(
          "the host is overloaded: %.0f processes per processor. Wait, or stop other programs"
              .formatted(here.load()));
    return problem(
        one,
        one.away(),
        String.join("; ", evidence),
        new Remedy(
            isForeign(one) || host(one.name()).isPresent() ? Way.MANUAL : Way.RESTART,
            starting(one),
            "",
            ""),
        otherwise);
  }

  private static Problem problem(
      Silent one, Kind kind, String found, Remedy remedy, List<Problem.IfGone> otherwise) {
    return new Problem(
        kind,
        Subject.server(one.name()),
        one.since(),
        List.of(found),
        remedy,
        List.of(),
        otherwise);
  }

  private static Remedy unmounted(String server) {
    return Remedy.byHand(
        "mount the disk of %1$s; if the disk is lost, run 'backstay up --replace %1$s' instead"
            .formatted(server),
        UP);
  }

  /** One command covers all lost servers, because none can start until the loss is confirmed. */
  private Remedy replaced(Silent one, List<Problem.IfGone> otherwise) {
    String loses =
        one.away() == Kind.CATALOG_UNREACHABLE
            ? "any changes made in the last few seconds before the failure"
            : otherwise.stream()
                .filter(gone -> !gone.remedy().loses().isEmpty())
                .map(gone -> "%s: %s".formatted(gone.volume(), gone.remedy().loses()))
                .collect(Collectors.joining("; "));
    // A hung process still has the deleted files open.
    List<Step> steps = new ArrayList<>();
    one.pid().ifPresent(pid -> steps.add(new Step.Signal("KILL", pid)));
    steps.add(new Step.Up(here.lost()));
    return new Remedy(Way.REPLACE, steps, loses, "");
  }

  private record DiskUser(StatusReport.Server server, ServerDisk disk, boolean isPool) {}

  private static Stream<DiskUser> disksOf(StatusReport.Server server) {
    return Stream.concat(
        server.disk().map(disk -> new DiskUser(server, disk, server.pool().isPresent())).stream(),
        server
            .pool()
            .flatMap(pool -> new ServerPool(server.name(), pool).ownDisk())
            .map(disk -> new DiskUser(server, disk, false))
            .stream());
  }

  /** One problem for each disk, even if several servers use it. */
  private List<Problem> disks() {
    Map<String, List<DiskUser>> byDisk = new LinkedHashMap<>();
    for (DiskUser user : report.servers().stream().flatMap(ServerProblems::disksOf).toList()) {
      if (user.disk().trouble().isEmpty()) continue;
      // The report does not identify disks, so assume that the same host and size mean the same
      // disk.
      String disk = user.server().node() + " " + user.disk().totalBytes();
      byDisk.computeIfAbsent(disk, _ -> new ArrayList<>()).add(user);
    }
    return byDisk.values().stream().map(this::disk).toList();
  }

  private Problem disk(List<DiskUser> users) {
    DiskUser first =
        users.stream()
            .filter(user -> user.server().role() == Role.ARCHIVE)
            .findFirst()
            .orElse(users.getFirst());
    StatusReport.Server most = first.server();
    ServerDisk disk = first.disk();
    boolean hasPoints = first.isPool() || most.pool().isEmpty();
    return new Problem(
        disk.isFull() ? Kind.DISK_FULL : Kind.DISK_FILLING,
        Subject.server(most.name()),
        "%s: %s"
            .formatted(
                users.stream().map(user -> user.server().name()).collect(Collectors.joining(", ")),
                disk.trouble().orElseThrow()
                    + (hasPoints ? recoverable(most.name()) : "")
                    + aboutTemporal(users)),
        first.isPool()
            ? Remedy.byHand(
                "free up space in the pool of %1$s; to see its disks: backstay disk status %1$s"
                    .formatted(most.name()))
            : Remedy.byHand(
                "free up space on the disk that contains %s/servers/%s"
                    .formatted(
                        hosts.reporter(most.name()).orElse(hosts.local()).host().directory(),
                        most.name())));
  }

  /** A worker's directory is on the same disk as Temporal's database. */
  private String aboutTemporal(List<DiskUser> users) {
    boolean isStarved =
        users.stream()
            .anyMatch(user ->
                user.server().role() == Role.WORKER
                    && user.disk().freeBytes() < DiskFacts.TEMPORAL_BYTES_MIN
                    && (isTemporalMobile()
                        ? user.server().node().equals(report.catalog().orElseThrow().activeHost())
                        : report.temporal().embedded()
                            && user.server().node().equals(local.catalog().node())));
    return isStarved
        ? ". Temporal's database is on this disk too, so runs and schedules on all hosts may stop"
        : "";
  }

  /** Mentions the disk space used by deleted data that is still recoverable (rule U13). */
  private String recoverable(String archive) {
    long bytes =
        report.deleted().stream()
            .filter(one -> one.archive().equals(archive))
            .mapToLong(one -> one.storedBytes().orElse(0L))
            .sum();
    return bytes == 0
        ? ""
        : ". Deleted data takes up %s and is purged first when space runs out; to list that data: backstay volume list --deleted"
            .formatted(Plan.bytes(bytes));
  }

  /** Reports certificates that are about to expire, which indicates that renewal has failed. */
  private List<Problem> certificates() {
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
                ending(server.name(), server.certificateDaysLeft().get()),
                renewed(server)))
        .toList();
  }

  /** Backstay cannot renew this certificate, because it comes from an outside authority. */
  private Optional<Problem> consoleCertificate(StatusReport.Server gateway) {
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
                Remedy.byHand(
                    "renew the files given as --console-cert and --console-key on %s; the gateway reloads them by itself"
                        .formatted(gateway.node()))));
  }

  private static String ending(String server, long days) {
    return days < 0
        ? "the certificate for %s has expired".formatted(server)
        : "the certificate for %s expires in %d days and has not been renewed"
            .formatted(server, days);
  }

  /**
   * The first host renews a certificate only if the server presents the old certificate (rule N5).
   */
  private Remedy renewed(StatusReport.Server server) {
    if (local.isFirst() && local.has(server.name())) return Remedy.harmless(Way.RESTART, UP);
    if (server.certificateDaysLeft().get() < 0)
      return Remedy.byHand(Host.inviteAgain(local.catalog(), server.node()));
    return Remedy.byHand(
        local.isFirst()
            ? "look for the cause in " + here.process(HostFacts.UPKEEP).log()
            : "to find the cause: ssh %s backstay doctor".formatted(local.catalog().host()));
  }

  private List<Problem> invitations() {
    return here.misusedInvitations().stream()
        .map(host ->
            new Problem(
                Kind.INVITATION_MISUSED,
                Subject.server(host),
                "someone else used the invitation for %s, with a different key".formatted(host),
                Remedy.byHand(
                    "if the host %1$s in 'backstay host list' is not yours: backstay host remove %1$s. To clear this finding, invite the host again: backstay host invite %1$s"
                        .formatted(host))))
        .toList();
  }
}
