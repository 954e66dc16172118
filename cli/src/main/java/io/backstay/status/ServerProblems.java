package io.backstay.status;

import io.backstay.diagnosis.Problem;
import io.backstay.diagnosis.Problem.Kind;
import io.backstay.diagnosis.Problem.Subject;
import io.backstay.diagnosis.Remedy;
import io.backstay.diagnosis.Step;
import io.backstay.diagnosis.VolumeDiagnosis;
import io.backstay.failure.SimulatedFailure;
import io.backstay.group.GroupFile;
import io.backstay.group.GroupFiles;
import io.backstay.group.Layout;
import io.backstay.group.MachineCertificates;
import io.backstay.group.Member;
import io.backstay.group.MisusedInvitations;
import io.backstay.model.Refusal;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.policy.Plan;
import io.backstay.recovery.Way;
import io.backstay.supervisor.ProcessTable;
import io.backstay.wire.CatalogFacts;
import io.backstay.wire.Reply;
import java.io.IOException;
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

/** Finds problems of servers, Temporal, the supervisor and disks. */
final class ServerProblems {
  private static final List<Kind> MAIN_FIRST =
      List.of(
          Kind.CATALOG_AWAY,
          Kind.STORAGE_AWAY,
          Kind.ARCHIVE_AWAY,
          Kind.PROXY_AWAY,
          Kind.TEMPORAL_AWAY,
          Kind.WORKER_AWAY);

  private static final Step UP = new Step.Up(List.of());

  private static final String ONLY_THERE =
      "all volumes and points that only the deleted machine has; nobody has checked which these are";

  /** A process that does not answer. */
  private record Silent(
      String name,
      Kind away,
      Kind lost,
      Optional<Long> pid,
      Optional<Instant> since,
      String trouble) {}

  private final StatusReport report;
  private final Layout layout;
  private final GroupFile group;

  /** Number of processes per processor above which a working server may not answer in time. */
  private static final int LOAD_MAX = 8;

  private final ProcessTable processes;
  private final LostServers lost;
  private final List<Silent> silent = new ArrayList<>();

  /**
   * @param report state of the servers; its volumes are ignored
   */
  ServerProblems(
      StatusReport report,
      Layout layout,
      GroupFile group,
      ProcessTable processes,
      LostServers lost) {
    this.report = report;
    this.layout = layout;
    this.group = group;
    this.processes = processes;
    this.lost = lost;
    StatusReport.Temporal temporal = report.temporal();
    if (temporal.state() != StatusReport.State.UP)
      silent.add(
          new Silent(
              Member.TEMPORAL,
              Kind.TEMPORAL_AWAY,
              Kind.TEMPORAL_AWAY,
              temporal.pid(),
              temporal.since(),
              temporal.trouble().orElse("it does not answer")));
    for (StatusReport.Server server : report.servers())
      if (server.state() != StatusReport.State.UP)
        silent.add(
            new Silent(
                server.name(),
                away(server.role()),
                lost(server.role()),
                server.pid(),
                server.since(),
                server.trouble().orElse("it does not answer")));
  }

  private static Kind away(Role role) {
    return switch (role) {
      case CATALOG -> Kind.CATALOG_AWAY;
      case STORAGE -> Kind.STORAGE_AWAY;
      case PROXY -> Kind.PROXY_AWAY;
      case ARCHIVE -> Kind.ARCHIVE_AWAY;
      case WORKER, OPERATOR, CLIENT -> Kind.WORKER_AWAY;
    };
  }

  private static Kind lost(Role role) {
    return switch (role) {
      case CATALOG -> Kind.CATALOG_LOST;
      case STORAGE -> Kind.STORAGE_LOST;
      case PROXY -> Kind.PROXY_LOST;
      case ARCHIVE -> Kind.ARCHIVE_LOST;
      case WORKER, OPERATOR, CLIENT -> Kind.WORKER_AWAY;
    };
  }

  Set<String> silent() {
    return silent.stream().map(Silent::name).collect(Collectors.toSet());
  }

  /** The steps that start a server again, whatever the state of its process. */
  List<Step> starting(String server) {
    boolean isOther = others().stream().anyMatch(one -> one.name().equals(server));
    if (isOther && !isCatalogOld()) return List.of(new Step.Rejoin(server));
    return silent.stream()
        .filter(one -> one.name().equals(server))
        .findFirst()
        .map(this::starting)
        .orElse(List.of(UP));
  }

  private List<Step> starting(Silent one) {
    if (isStoppedByTest(one.name())) return List.of(new Step.EndTest());
    if (isForeign(one))
      return List.of(
          new Step.ByHand(
              "start the Temporal server at %s and its database; running work then continues. To see what is missing: backstay temporal check"
                  .formatted(report.temporal().address())));
    if (host(one.name()).isPresent()) return List.of(startingAt(host(one.name()).get()));
    if (lost.names().contains(one.name())) return List.of(new Step.Up(List.of(one.name())));
    if (one.pid().isEmpty()) return List.of(UP);
    long pid = one.pid().get();
    if (processes.isStopped(pid)) return List.of(new Step.Signal("CONT", pid));
    // The process may only be slow: 'up' waits for it.
    return isNew(pid) || isOverloaded() ? List.of(UP) : List.of(new Step.Signal("KILL", pid), UP);
  }

  /** Whether it is a Temporal server that the group does not run itself. */
  private boolean isForeign(Silent one) {
    return one.name().equals(Member.TEMPORAL)
        && group.isOfFirstHost()
        && !report.temporal().embedded();
  }

  /** The host of a server that is not on this one. */
  private Optional<String> host(String server) {
    if (server.equals(Member.TEMPORAL) && !group.isOfFirstHost())
      return Optional.of(group.catalog().host());
    return report.servers().stream()
        .filter(one -> one.name().equals(server) && !group.has(server))
        .map(one -> ServerRecord.hostOf(one.address()))
        .findFirst();
  }

  /** Backstay executes nothing on other hosts: a person has to do it there. */
  private Step startingAt(String host) {
    String start = "start its host %1$s, then: ssh %1$s backstay up".formatted(host);
    boolean isFirst = !group.isOfFirstHost() && host.equals(group.catalog().host());
    return new Step.ByHand(
        isFirst
            ? start
                + ". If it is lost for good, this host can take over: backstay kit restore &&"
                + " backstay recover run"
            : start
                + ". If it is lost for good, a new machine can replace it: backstay host invite "
                + host);
  }

  private boolean isOverloaded() {
    return processes.load() > LOAD_MAX;
  }

  private boolean isStoppedByTest(String server) {
    return report.simulated().stream()
        .anyMatch(
            one -> one.kind() == SimulatedFailure.Kind.SERVER && one.servers().contains(server));
  }

  private boolean isNew(long pid) {
    return ProcessHandle.of(pid)
        .flatMap(process -> process.info().startInstant())
        .filter(started -> started.plusSeconds(60).isAfter(report.time()))
        .isPresent();
  }

  /** All problems, in the order in which to solve them. */
  List<Problem> all(List<VolumeDiagnosis> volumes) throws IOException {
    List<Problem> all = new ArrayList<>(simulated());
    GroupFiles files = new GroupFiles(layout);
    List<String> broken = files.broken();
    if (!broken.isEmpty()) all.add(files.problem(broken));
    all.addAll(unreachable(volumes));
    if (!group.isOfOperator() && report.supervisor().state() != StatusReport.State.UP)
      all.add(
          new Problem(
              Kind.SUPERVISOR_AWAY,
              Subject.server(Member.SUPERVISOR),
              "no supervisor runs: a server that dies is not started again",
              Remedy.harmless(Way.RESTART, UP)));
    all.addAll(copies());
    all.addAll(histories());
    all.addAll(disks());
    all.addAll(certificates());
    all.addAll(invitations());
    return all;
  }

  /** If no process of another host answers, that is one finding, named after its main server. */
  private List<Problem> unreachable(List<VolumeDiagnosis> volumes) {
    Map<String, List<Silent>> byCause = new LinkedHashMap<>();
    for (Silent one : silent)
      byCause
          .computeIfAbsent(
              host(one.name()).filter(this::isSilent).map("host "::concat).orElse(one.name()),
              _ -> new ArrayList<>())
          .add(one);
    List<Problem> problems = new ArrayList<>();
    byCause.forEach((cause, all) -> {
      List<Problem> each =
          all.stream()
              .sorted(Comparator.comparing(one -> MAIN_FIRST.indexOf(one.away())))
              .map(one -> problem(one, volumes))
              .toList();
      problems.add(each.size() == 1 ? each.getFirst() : together(cause, each));
    });
    return problems;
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
        List.of(
            "no server of %s answers (%s): %s".formatted(host, names, main.evidence().getFirst())),
        main.remedy(),
        List.of(),
        main.kind() == Kind.CATALOG_AWAY ? afterTakeover(otherwise) : otherwise);
  }

  /** Without the first host, no command for a single volume works. The takeover does them all. */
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

  /**
   * Servers that do not follow the catalog: either their data or those of the catalog are from
   * another history.
   */
  private List<Problem> histories() {
    return isCatalogOld()
        ? List.of(oldCatalog(others()))
        : others().stream().map(this::otherHistory).toList();
  }

  private List<StatusReport.Server> others() {
    return report.servers().stream().filter(server -> server.otherCatalog().isPresent()).toList();
  }

  /**
   * A single server may come back from a rehearsal. But if most servers do not follow the catalog,
   * or one of them knows a later state of the same history, the catalog itself is the old one (rule
   * J5).
   */
  boolean isCatalogOld() {
    List<StatusReport.Server> others = others();
    long answering =
        report.servers().stream()
            .filter(server -> server.role() != Role.CATALOG)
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
    String catalog = group.catalog().name();
    List<Step> steps = new ArrayList<>();
    report.servers().stream()
        .filter(server -> server.name().equals(catalog))
        .flatMap(server -> server.pid().stream())
        .forEach(pid -> steps.add(new Step.Signal("KILL", pid)));
    steps.add(new Step.Up(List.of(catalog)));
    return new Problem(
        Kind.CATALOG_OLD,
        Subject.server(catalog),
        "%s has older or other data than its copies at %s: %s"
            .formatted(
                catalog,
                others.stream().map(StatusReport.Server::name).collect(Collectors.joining(", ")),
                words(others.getFirst())),
        new Remedy(Way.REPLACE, steps, "", ""));
  }

  private Problem otherHistory(StatusReport.Server server) {
    // The data of a volume cannot be put aside while clients use them.
    boolean keepsAside = server.role() == Role.ARCHIVE || server.role() == Role.WORKER;
    return new Problem(
        Kind.OTHER_HISTORY,
        Subject.server(server.name()),
        "the data of %s are of another history of the group, such as a rehearsal: %s"
            .formatted(server.name(), words(server)),
        keepsAside
            ? Remedy.harmless(Way.RESTART, new Step.Rejoin(server.name()))
            : Remedy.byHand(
                    "mount the disk that %1$s had before. If it is lost, move %2$s away, and type 'backstay up --replace %1$s'"
                        .formatted(server.name(), layout.serverDirectory(server.name())))
                .losing("if you replace it: what clients wrote there in the other history"));
  }

  private static String words(StatusReport.Server server) {
    CatalogFacts facts = server.otherCatalog().orElseThrow();
    return "%s knows %s, the catalog has %s"
        .formatted(server.name(), facts.known(), facts.other().orElseThrow());
  }

  /** Other machines with the identity of a server, which other hosts have stopped (rule N6). */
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
                Kind.SERVER_COPIED,
                Subject.server(copy.server()),
                Optional.of(copy.stopped()),
                List.of(
                    "a second machine, at %s, has the same %s with older data. It was stopped there"
                        .formatted(ServerRecord.hostOf(copy.address()), copy.server())),
                Remedy.byHand(
                        "run 'backstay doctor' on that machine, and copy what only it has before you delete it. This finding ends after a day")
                    .losing(ONLY_THERE),
                List.of(),
                List.of()))
        .toList();
  }

  /** Simulated failures, which end by themselves (rule P18). */
  private List<Problem> simulated() {
    return report.simulated().stream()
        .map(one ->
            new Problem(
                Kind.SIMULATED_FAILURE,
                Subject.server(one.servers().getFirst()),
                Optional.of(one.since()),
                List.of(
                    "%s until %s: simulated by 'backstay test'"
                        .formatted(one.what(), one.until().truncatedTo(ChronoUnit.SECONDS))),
                Remedy.harmless(Way.WAIT, new Step.EndTest()),
                List.of(),
                List.of()))
        .toList();
  }

  private Problem problem(Silent one, List<VolumeDiagnosis> volumes) {
    List<Problem.IfGone> otherwise =
        volumes.stream().flatMap(its -> its.ifGone(silent(), one.name()).stream()).toList();
    Optional<LostServers.Missing> missing = lost.of(one.name());
    if (missing.isPresent()) {
      Refusal why = missing.get().why();
      String found = "%s: %s".formatted(why.message(), why.found());
      if (missing.get().isCopy())
        return problem(
            one,
            Kind.SERVER_COPIED,
            found,
            Remedy.byHand(why.next()).losing(ONLY_THERE),
            List.of());
      return missing.get().isElsewhere()
          ? problem(one, one.away(), found, unmounted(one.name()), List.of())
          : problem(
              one,
              missing.get().isOld() ? Kind.CATALOG_OLD : one.lost(),
              found,
              replaced(one, otherwise),
              List.of());
    }
    List<String> evidence = new ArrayList<>(List.of(one.trouble()));
    one.pid()
        .filter(processes::isStopped)
        .ifPresent(pid -> evidence.add("process %d is stopped by a signal".formatted(pid)));
    if (one.pid().isPresent() && isOverloaded())
      evidence.add(
          "the machine is overloaded: %.0f processes for each processor. Wait, or stop other programs"
              .formatted(processes.load()));
    return problem(
        one,
        one.away(),
        String.join("; ", evidence),
        new Remedy(
            isForeign(one) || host(one.name()).isPresent() ? Way.BY_HAND : Way.RESTART,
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

  /** The data are complete on a disk that is not mounted. */
  private static Remedy unmounted(String server) {
    return Remedy.byHand(
        "mount the disk of %1$s; if it is lost, type 'backstay up --replace %1$s' instead"
            .formatted(server),
        UP);
  }

  /**
   * One command for all lost servers, because none of them starts before it is confirmed that their
   * files are lost.
   */
  private Remedy replaced(Silent one, List<Problem.IfGone> otherwise) {
    String loses =
        lost.isCatalog(one.name())
            ? "changes of the last seconds before, if there were any"
            : otherwise.stream()
                .filter(its -> !its.remedy().loses().isEmpty())
                .map(its -> "%s: %s".formatted(its.volume(), its.remedy().loses()))
                .collect(Collectors.joining("; "));
    // A process that hangs still has the deleted files open.
    List<Step> steps = new ArrayList<>();
    one.pid().ifPresent(pid -> steps.add(new Step.Signal("KILL", pid)));
    steps.add(new Step.Up(lost.names()));
    return new Remedy(Way.REPLACE, steps, loses, "");
  }

  /** One problem for each disk, even if several servers use it. */
  private List<Problem> disks() {
    Map<String, List<StatusReport.Server>> byDisk = new LinkedHashMap<>();
    for (StatusReport.Server server : report.servers()) {
      if (server.disk().flatMap(ServerDisk::trouble).isEmpty()) continue;
      // Disks have no name here. Disks of the same machine and size are most likely one.
      String disk = server.node() + " " + server.disk().get().totalBytes();
      byDisk.computeIfAbsent(disk, _ -> new ArrayList<>()).add(server);
    }
    return byDisk.values().stream().map(this::disk).toList();
  }

  private Problem disk(List<StatusReport.Server> users) {
    StatusReport.Server most =
        users.stream()
            .filter(user -> user.role() == Role.ARCHIVE)
            .findFirst()
            .orElse(users.getFirst());
    ServerDisk disk = most.disk().orElseThrow();
    return new Problem(
        disk.isFull() ? Kind.DISK_FULL : Kind.DISK_FILLING,
        Subject.server(most.name()),
        "%s: %s"
            .formatted(
                users.stream().map(StatusReport.Server::name).collect(Collectors.joining(", ")),
                disk.trouble().orElseThrow() + recoverable(most.name())),
        Remedy.byHand(
            "make room on the disk of %s/servers/%s".formatted(report.directory(), most.name())));
  }

  /** Deleted data that can still be brought back use a part of the disk (rule U13). */
  private String recoverable(String archive) {
    long bytes =
        report.deleted().stream()
            .filter(one -> one.archive().equals(archive))
            .mapToLong(one -> one.storedBytes().orElse(0L))
            .sum();
    return bytes == 0
        ? ""
        : ". %s are deleted data, which go first if nothing else is free: backstay undelete"
            .formatted(Plan.bytes(bytes));
  }

  /** A certificate that expires soon was not renewed in time. */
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

  private static String ending(String server, long days) {
    return days < 0
        ? "the certificate of %s has expired".formatted(server)
        : "the certificate of %s ends in %d days and was not renewed".formatted(server, days);
  }

  /** The first host renews all certificates, if the others can show the old ones (rule N5). */
  private Remedy renewed(StatusReport.Server server) {
    if (group.isOfFirstHost() && group.has(server.name())) return Remedy.harmless(Way.RESTART, UP);
    if (server.certificateDaysLeft().get() < 0)
      return Remedy.byHand(MachineCertificates.inviteAgain(group, server.node()));
    return Remedy.byHand(
        group.isOfFirstHost()
            ? "see why in " + layout.log("upkeep")
            : "see why: ssh %s backstay doctor".formatted(group.catalog().host()));
  }

  /** Files that the process for invited hosts writes. */
  private List<Problem> invitations() throws IOException {
    return new MisusedInvitations(layout)
        .hosts().stream()
            .map(host ->
                new Problem(
                    Kind.INVITATION_MISUSED,
                    Subject.server(host),
                    "somebody else used the invitation of %s, with another key".formatted(host),
                    Remedy.byHand(
                        "if %1$s in 'backstay host list' is not yours: backstay host remove %1$s. To end this finding, invite the host again: backstay host invite %1$s"
                            .formatted(host))))
            .toList();
  }
}
