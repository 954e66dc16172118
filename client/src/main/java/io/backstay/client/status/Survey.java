package io.backstay.client.status;

import io.backstay.diagnosis.NewCopyProblems;
import io.backstay.diagnosis.Problem;
import io.backstay.diagnosis.RunProblems;
import io.backstay.model.MachineVolumes;
import io.backstay.model.OperationReport;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.model.ScheduleRecord;
import io.backstay.model.ServerRecord;
import io.backstay.policy.BucketChoice;
import io.backstay.policy.Lateness;
import io.backstay.policy.Placement;
import io.backstay.seam.Gate;
import io.backstay.seam.Time;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Command;
import io.backstay.wire.MachineCommand;
import io.backstay.wire.Membership;
import io.backstay.wire.NewCopyFacts;
import io.backstay.wire.NobodyListensException;
import io.backstay.wire.NodeFacts;
import io.backstay.wire.Protocol;
import io.backstay.wire.Recoverable;
import io.backstay.wire.Reply;
import io.backstay.wire.Servers;
import io.backstay.wire.Stability;
import io.backstay.wire.UnreachableException;
import io.backstay.worker.CatalogSchedules;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Queries the state of all servers in parallel. The report is based solely on their responses. */
public final class Survey {
  static final Duration ANSWER_MAX = Duration.ofSeconds(5);

  /** The catalog gets more time than other servers, because it supplies the list of volumes. */
  private static final Duration CATALOG_MAX = Duration.ofSeconds(15);

  private final HostProbe probe;
  private final Host host;
  private final Servers asked;
  private final TemporalProbe temporal;
  private final Time time;

  private final Map<String, Reply> facts = new ConcurrentHashMap<>();
  private final Map<String, Reply.Volumes> volumes = new ConcurrentHashMap<>();
  private final SortedMap<String, Reply.WorkerFacts> workers = new ConcurrentSkipListMap<>();
  private final Map<String, Reply.Machines> machines = new ConcurrentHashMap<>();
  private final Map<String, NodeFacts> nodes = new ConcurrentHashMap<>();
  private final Map<String, String> troubles = new ConcurrentHashMap<>();

  /** Servers with no process listening at their address. */
  private final Set<String> silent = ConcurrentHashMap.newKeySet();

  private volatile Optional<CatalogView> known = Optional.empty();

  /** Collected after the responses, so that a process that has just died is seen as down. */
  private HostFacts here;

  private KnownHosts hosts;

  private List<ServerRecord> elsewhere = List.of();

  private volatile List<ScheduleRecord> schedules = List.of();
  private volatile boolean areSchedulesKnown;
  private final List<OperationReport> proofs = new ArrayList<>();
  private boolean isOver;

  /** Sends an arbitrary request to check that Temporal works. */
  public interface TemporalProbe {
    void ask() throws IOException;
  }

  public Survey(HostProbe probe, Servers asked, TemporalProbe temporal, Time time) {
    this.probe = probe;
    this.host = probe.host();
    this.asked = asked;
    this.temporal = temporal;
    this.time = time;
  }

  /**
   * Queries all servers. A server that does not respond within a few seconds is reported as
   * unknown.
   */
  public StatusReport take() throws IOException, InterruptedException {
    List<Runnable> questions = new ArrayList<>();
    for (ServerRecord server : host.servers()) questions.add(() -> ask(server));
    Gate read = askAll(List.of(this::readCatalog));
    Gate answered = askAll(questions);
    // Avoid a virtual thread: its socket would start poller threads, which would delay the JVM's
    // exit.
    if (host.isFirst()) askTemporal();
    // The other servers can be queried only after the catalog or its copy has supplied their
    // addresses.
    read.await(CATALOG_MAX);
    elsewhere =
        known.stream()
            .flatMap(view -> view.servers().stream())
            .filter(server -> !host.has(server.name()) && !group().hasRetired(server.name()))
            .toList();
    Gate described = askAll(questionsToNodes());
    Gate others = askAll(elsewhere.stream().<Runnable>map(server -> () -> ask(server)).toList());
    Gate proven = askAll(questionsAboutProofs());
    Gate listed = askAll(questionsAboutMachines());
    long until = time.nanos() + ANSWER_MAX.toNanos();
    for (Gate gate : List.of(answered, others, proven, described, listed))
      gate.await(Duration.ofNanos(Math.max(1, until - time.nanos())));
    if (!host.isFirst()) hearOfTemporal();
    endAnswers();
    Instant now = time.now();
    here = probe.facts(now);
    hosts = KnownHosts.of(host, here, probe.reports(), elsewhere);
    VolumeAnswers heard =
        new VolumeAnswers(
            volumes,
            here.lastSeen(),
            now,
            new Lateness(schedules, Lateness.verified(proofs), areSchedulesKnown),
            known.map(Placement::of).orElse(Placement.NONE));
    probe.seen(facts.keySet(), now);
    CurrentOperations operations = new CurrentOperations(heard);
    askAll(operations.questions(asked)).await(ANSWER_MAX);
    CrashLoops crashes =
        new CrashLoops(name -> hosts.process(name).log(), hosts.crashes(), elsewhere, facts, now);
    List<CurrentOperation> current = new ArrayList<>(operations.all());
    new TreeMap<>(machines)
        .forEach((storage, all) ->
            all.launched().forEach(one -> current.add(CurrentOperation.of(storage, one))));
    StatusReport servers = servers(now, current, crashes);
    BlockedOperations blocked = new BlockedOperations(operations.blocked(), servers.servers());
    PoolProblems pools = PoolProblems.of(servers.servers(), host);
    List<Problem> ofSources = new ArrayList<>(known.map(MovedSources::in).orElse(List.of()));
    known.ifPresent(
        view -> ofSources.addAll(new MachineProblems(view, machines, schedules, now).all()));
    for (Problem one :
        BucketProblems.in(volumes, known.map(CatalogView::volumes).orElse(Map.of()), now))
      ofSources.add(host.isFirst() ? one : one.givenAt(host.catalog().host()));
    Map<Boolean, List<Problem>> byScope =
        ofSources.stream().collect(Collectors.partitioningBy(one -> one.on().volume().isPresent()));
    GroupDiagnosis.Result diagnosis =
        new GroupDiagnosis(
                hosts, servers, heard, this::question, all -> askAll(all).await(ANSWER_MAX))
            .of(records());
    List<StatusReport.Volume> reports = new ArrayList<>();
    for (ProtectionRecord record : records()) {
      List<Problem> problems =
          new ArrayList<>(crashes.explain(record, diagnosis.ofVolumes().get(record.volume())));
      byScope.get(true).stream()
          .filter(one -> one.concerns(record.volume()))
          .forEach(problems::add);
      List<Problem> explained = pools.explain(record, blocked.explain(record.volume(), problems));
      reports.add(new VolumeView(record, heard, explained).report());
    }
    List<Problem> ofServers =
        pools.explain(blocked.explain(crashes.explain(diagnosis.ofServers())), records());
    List<Problem> ofNodes =
        servers
            .catalog()
            .map(status -> new NodeProblems(group(), status, nodes, servers).all())
            .orElse(List.of());
    // Without a leader, nothing else can be repaired.
    Map<Boolean, List<Problem>> byUrgency =
        ofNodes.stream().collect(Collectors.partitioningBy(Problem::blocksOtherRepairs));
    return servers.with(
        reports,
        Stream.of(
                byUrgency.get(true),
                ofServers,
                byUrgency.get(false),
                byScope.get(false),
                runs(),
                TaskProblems.of(servers, facts, hosts))
            .flatMap(List::stream)
            .toList());
  }

  private Membership group() {
    return known.map(CatalogView::membership).orElse(Membership.UNKNOWN);
  }

  private List<Runnable> questionsToNodes() {
    if (group().nodes().size() < 2) return List.of();
    return group().nodes().stream()
        .<Runnable>map(node ->
            () ->
                CatalogClient.describe(asked, node.name())
                    .ifPresent(own -> note(() -> nodes.put(node.name(), own))))
        .toList();
  }

  /** Ignores late responses, so that the report is consistent. */
  private synchronized void endAnswers() {
    isOver = true;
  }

  private synchronized void note(Runnable answer) {
    if (!isOver) answer.run();
  }

  private List<Problem> runs() {
    List<Problem> problems = new ArrayList<>(OverdueScrubs.in(volumes, time.now()));
    // If Temporal is down, the problems that workers report are only symptoms.
    if (facts.containsKey(HostFacts.TEMPORAL)) problems.addAll(RunProblems.of(workers));
    known.ifPresent(
        view -> problems.addAll(RunProblems.of(schedules, new BucketChoice(view, volumes))));
    newCopies()
        .flatMap(told -> NewCopyProblems.of(told, volumes::containsKey))
        .ifPresent(problems::add);
    return problems;
  }

  private Optional<NewCopyFacts> newCopies() {
    return workers.values().stream().flatMap(worker -> worker.newCopies().stream()).findFirst();
  }

  private <T extends Reply> Optional<T> question(
      String server, Command command, Class<T> expected) {
    try {
      return Optional.of(asked.call(server, command))
          .filter(expected::isInstance)
          .map(expected::cast);
    } catch (IOException e) {
      return Optional.empty();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return Optional.empty();
    }
  }

  private Gate askAll(List<Runnable> questions) {
    return time.forkAll("status", questions);
  }

  private void ask(ServerRecord server) {
    try {
      Reply itself = asked.call(server.name(), new Command.Describe());
      if (itself instanceof Reply.Refused refused
          && refused.refusal().code() == RefusalCode.NOT_AUTHORISED) {
        note(() -> troubles.put(server.name(), refused.refusal().message()));
        return;
      }
      note(() -> facts.put(server.name(), credible(server, itself)));
      switch (server.role()) {
        case STORAGE, PROXY, ARCHIVE -> {
          Reply reply = asked.call(server.name(), new Command.ListVolumes());
          if (reply instanceof Reply.Volumes listed) note(() -> volumes.put(server.name(), listed));
        }
        case WORKER -> {
          Reply reply = asked.call(server.name(), new Command.DescribeWorker());
          if (reply instanceof Reply.WorkerFacts workerFacts)
            note(() -> workers.put(server.name(), workerFacts));
        }
        case CATALOG, GATEWAY, OPERATOR, CLIENT -> {}
      }
    } catch (IOException e) {
      note(() -> {
        if (NobodyListensException.isCauseOf(e)) silent.add(server.name());
        troubles.put(server.name(), UnreachableException.reasonOf(e));
      });
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /** Drops what a compromised gateway could use against other servers (rule W15). */
  private static Reply credible(ServerRecord server, Reply reply) {
    if (server.role() != Role.GATEWAY || !(reply instanceof Reply.ServerFacts told)) return reply;
    return new Reply.ServerFacts(
        server.name(),
        server.role(),
        server.node(),
        told.group(),
        told.pid(),
        told.started(),
        told.software(),
        told.certificateExpiry(),
        Optional.empty(),
        told.catalog(),
        List.of(),
        Stability.UNKNOWN,
        Optional.empty());
  }

  /** Fetches the latest verifications, to detect overdue verification schedules (rule S3). */
  private List<Runnable> questionsAboutProofs() {
    if (!Lateness.needsVerifications(schedules)) return List.of();
    Command list = new Command.ListOperations(Command.ListOperations.Which.LAST_PROOFS);
    return known.stream()
        .flatMap(view -> view.servers(Role.ARCHIVE).stream())
        .<Runnable>map(archive ->
            () ->
                question(archive.name(), list, Reply.Operations.class)
                    .ifPresent(operations -> note(() -> proofs.addAll(operations.reports()))))
        .toList();
  }

  private List<Runnable> questionsAboutMachines() {
    return known.stream()
        .filter(view -> view.volumes().values().stream().anyMatch(MachineVolumes::isDefinition))
        .flatMap(view -> view.servers(Role.STORAGE).stream().map(ServerRecord::name))
        .<Runnable>map(storage ->
            () ->
                question(storage, new MachineCommand.ListMachines(false), Reply.Machines.class)
                    .ifPresent(listed -> note(() -> machines.put(storage, listed))))
        .toList();
  }

  private void readCatalog() {
    try {
      CatalogView view = asked.catalog();
      note(() -> known = Optional.of(view));
      List<ScheduleRecord> all = new CatalogSchedules(asked).all();
      note(() -> {
        schedules = all;
        areSchedulesKnown = true;
      });
    } catch (IOException | RefusedException e) {
      note(() ->
          troubles.put(
              host.catalog().name(),
              e instanceof IOException failure
                  ? UnreachableException.reasonOf(failure)
                  : String.valueOf(e.getMessage())));
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private void askTemporal() {
    try {
      temporal.ask();
      facts.put(HostFacts.TEMPORAL, new Reply.Done());
    } catch (IOException e) {
      troubles.put(HostFacts.TEMPORAL, String.valueOf(e.getMessage()));
    }
  }

  /** Infers Temporal's state from the workers, because this host cannot reach Temporal. */
  private void hearOfTemporal() {
    if (workers.values().stream()
        .anyMatch(worker -> worker.trouble().isEmpty() && !worker.isCutOff()))
      facts.put(HostFacts.TEMPORAL, new Reply.Done());
    else troubles.put(HostFacts.TEMPORAL, "no worker reports that it can reach Temporal");
  }

  private StatusReport servers(Instant now, List<CurrentOperation> operations, CrashLoops crashes) {
    Optional<Long> supervisor = pid(HostFacts.SUPERVISOR);
    return new StatusReport(
        host.group(),
        host.directory(),
        now,
        new StatusReport.Process(
            supervisor, supervisor.isPresent() ? StatusReport.State.UP : StatusReport.State.DOWN),
        Stream.concat(host.servers().stream(), elsewhere.stream())
            .map(server -> server(server, now, crashes))
            .toList(),
        temporal(),
        known.map(CatalogView::confirmed),
        Optional.of(group())
            .filter(all -> all.nodes().size() > 1)
            .map(all -> CatalogStatus.of(all, nodes)),
        List.of(),
        operations,
        known.map(view -> Protocol.inUse(view.servers())).orElse(Protocol.VERSION_MAX),
        hosts.factsOf(host.catalog().name()).simulated(),
        Recoverable.in(volumes),
        BucketStatus.in(volumes),
        newCopies(),
        List.of());
  }

  private Optional<Long> pid(String name) {
    return hosts.process(name).pid();
  }

  private StatusReport.State state(String name, Optional<Long> pid) {
    if (facts.containsKey(name)) return StatusReport.State.UP;
    return hosts.knows(name) && pid.isEmpty()
        ? StatusReport.State.DOWN
        : StatusReport.State.UNKNOWN;
  }

  private Optional<Instant> since(String name, StatusReport.State state) {
    return state == StatusReport.State.UNKNOWN
        ? Optional.ofNullable(here.lastSeen().get(name))
        : Optional.empty();
  }

  private StatusReport.Server server(ServerRecord server, Instant now, CrashLoops crashes) {
    Optional<Long> pid = pid(server.name());
    StatusReport.State state = state(server.name(), pid);
    Optional<Reply.ServerFacts> answer =
        facts.get(server.name()) instanceof Reply.ServerFacts serverFacts
            ? Optional.of(serverFacts)
            : Optional.empty();
    return new StatusReport.Server(
        server.name(),
        server.role(),
        server.node(),
        answer.map(Reply.ServerFacts::pid).or(() -> pid),
        server.address(),
        state,
        since(server.name(), state),
        answer.map(Reply.ServerFacts::started),
        answer.map(Reply.ServerFacts::software),
        answer
            .map(serverFacts -> Duration.between(now, serverFacts.certificateExpiry()).toDays())
            .or(() -> hosts.process(server.name()).certificateDaysLeft()),
        state == StatusReport.State.UP
            ? Optional.empty()
            : Optional.of(
                hosts.knows(server.name()) ? trouble(server.name(), pid) : trouble(server)),
        answer
            .flatMap(Reply.ServerFacts::disk)
            .map(disk -> ServerDisk.of(server.name(), server.role(), disk)),
        known
            .flatMap(view -> view.server(server.name()))
            .map(ServerRecord::labels)
            .orElseGet(server::labels),
        answer.flatMap(Reply.ServerFacts::catalog).filter(catalog -> catalog.other().isPresent()),
        answer.map(Reply.ServerFacts::copies).orElse(List.of()),
        crashes.of(server.name()),
        answer.flatMap(Reply.ServerFacts::pool));
  }

  /** Why a server is not UP: the location of its log and, if it has exited, its last output. */
  private String trouble(String name, Optional<Long> pid) {
    Optional<String> told = Optional.ofNullable(troubles.get(name));
    String seen =
        pid.isEmpty() && (told.isEmpty() || silent.contains(name))
            ? "it is not running"
            : told.orElse("no response within %d s".formatted(ANSWER_MAX.toSeconds()));
    return "%s%s; its log: %s"
        .formatted(
            seen,
            hosts.process(name).lastOutput().map(words -> ", it ended with: " + words).orElse(""),
            hosts.process(name).log());
  }

  /** Why a remote server is not UP. The details are available only on its own host. */
  private String trouble(ServerRecord server) {
    return "%s; for details: ssh %s backstay status"
        .formatted(
            Optional.ofNullable(troubles.get(server.name()))
                .orElse("no response within %d s".formatted(ANSWER_MAX.toSeconds())),
            server.host());
  }

  private StatusReport.Temporal temporal() {
    Host.Temporal place = host.temporal();
    boolean embedded = hosts.knows(HostFacts.TEMPORAL);
    Optional<Long> pid = embedded ? pid(HostFacts.TEMPORAL) : Optional.empty();
    boolean gone = embedded && pid.isEmpty();
    StatusReport.State state =
        facts.containsKey(HostFacts.TEMPORAL)
            ? StatusReport.State.UP
            : gone ? StatusReport.State.DOWN : StatusReport.State.UNKNOWN;
    boolean hasMoved =
        !place.address().isEmpty()
            && group().active().filter(active -> active.external().isEmpty()).isPresent();
    return new StatusReport.Temporal(
        hasMoved ? group().temporalAddress(place.address()) : place.address(),
        place.uiUrl(),
        pid,
        embedded,
        place.namespace(),
        state,
        since(HostFacts.TEMPORAL, state),
        gone && state == StatusReport.State.DOWN
            ? Optional.of(
                "it is not running%s; see the log: %s"
                    .formatted(
                        hosts
                            .process(HostFacts.TEMPORAL)
                            .lastOutput()
                            .map(words -> ", it ended with: " + words)
                            .orElse(""),
                        hosts.process(HostFacts.TEMPORAL).log()))
            : Optional.ofNullable(troubles.get(HostFacts.TEMPORAL)));
  }

  private List<ProtectionRecord> records() {
    return known.stream()
        .flatMap(view -> view.volumes().values().stream())
        .sorted(Comparator.comparing(ProtectionRecord::volume))
        .toList();
  }
}
