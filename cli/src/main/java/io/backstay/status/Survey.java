package io.backstay.status;

import io.backstay.diagnosis.Problem;
import io.backstay.diagnosis.RunProblems;
import io.backstay.failure.SimulatedFailure;
import io.backstay.group.CrashLog;
import io.backstay.group.GroupFile;
import io.backstay.group.Layout;
import io.backstay.group.MachineCertificates;
import io.backstay.group.Member;
import io.backstay.model.OperationReport;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.model.ScheduleRecord;
import io.backstay.model.ServerRecord;
import io.backstay.policy.Lateness;
import io.backstay.policy.Placement;
import io.backstay.seam.Gate;
import io.backstay.seam.Time;
import io.backstay.supervisor.LastWords;
import io.backstay.supervisor.ProcessIdentity;
import io.backstay.supervisor.ProcessTable;
import io.backstay.supervisor.Processes;
import io.backstay.terminal.WaitingFor;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Command;
import io.backstay.wire.NobodyListensException;
import io.backstay.wire.Protocol;
import io.backstay.wire.Recoverable;
import io.backstay.wire.Reply;
import io.backstay.wire.Servers;
import io.backstay.worker.CatalogSchedules;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;

/**
 * Asks all servers at the same time for their state. The report contains only what they answered.
 */
public final class Survey {
  static final Duration ANSWER_MAX = Duration.ofSeconds(5);

  /** Longer than for other servers, because the list of volumes comes from the catalog. */
  private static final Duration CATALOG_MAX = Duration.ofSeconds(15);

  private final Layout layout;
  private final GroupFile group;
  private final Servers asked;
  private final TemporalProbe temporal;
  private final Time time;
  private final Processes processes;
  private final Confirmations confirmations;
  private final Map<String, Reply> facts = new ConcurrentHashMap<>();
  private final Map<String, Reply.Volumes> volumes = new ConcurrentHashMap<>();
  private final SortedMap<String, Reply.WorkerFacts> workers = new ConcurrentSkipListMap<>();
  private final Map<String, String> troubles = new ConcurrentHashMap<>();

  /** Servers at whose addresses no process listens. */
  private final Set<String> silent = ConcurrentHashMap.newKeySet();

  private volatile Optional<CatalogView> known = Optional.empty();

  /** Servers on other hosts. */
  private List<ServerRecord> elsewhere = List.of();

  private volatile List<ScheduleRecord> schedules = List.of();
  private volatile boolean areSchedulesKnown;
  private final List<OperationReport> proofs = new ArrayList<>();
  private boolean isOver;

  /** Sends any request that proves that Temporal works. */
  public interface TemporalProbe {
    void ask() throws IOException;
  }

  public Survey(Layout layout, GroupFile group, Servers asked, TemporalProbe temporal, Time time) {
    this.layout = layout;
    this.group = group;
    this.asked = asked;
    this.temporal = temporal;
    this.time = time;
    this.processes = new Processes(layout, ProcessTable.ofThisMachine());
    this.confirmations = Confirmations.read(layout.confirmations());
  }

  /** Asks all servers. If a server has not answered within some seconds, its state is unknown. */
  public StatusReport take() throws InterruptedException {
    List<Runnable> questions = new ArrayList<>();
    for (ServerRecord server : group.servers()) questions.add(() -> ask(server));
    Gate read = askAll(List.of(this::readCatalog));
    Gate answered = askAll(questions);
    // Not on a virtual thread: its socket would start pollers, and the JVM would wait for them at
    // exit.
    if (group.isOfFirstHost()) askTemporal();
    // The addresses of the other servers come from the catalog or its copy, so their answers may
    // need longer.
    read.await(CATALOG_MAX);
    elsewhere =
        known.stream()
            .flatMap(view -> view.servers().stream())
            .filter(server -> !group.has(server.name()))
            .toList();
    Gate others = askAll(elsewhere.stream().<Runnable>map(server -> () -> ask(server)).toList());
    Gate proven = askAll(questionsAboutProofs());
    long until = time.nanos() + ANSWER_MAX.toNanos();
    for (Gate gate : List.of(answered, others, proven))
      gate.await(Duration.ofNanos(Math.max(1, until - time.nanos())));
    if (!group.isOfFirstHost()) hearOfTemporal();
    endAnswers();
    Instant now = time.now();
    VolumeAnswers heard =
        new VolumeAnswers(
            volumes,
            confirmations.all(),
            now,
            new Lateness(schedules, Lateness.verified(proofs), areSchedulesKnown),
            known.map(Placement::of).orElse(Placement.NONE));
    facts.keySet().forEach(name -> confirmations.confirmed(name, now));
    confirmations.write();
    CurrentOperations operations = new CurrentOperations(heard);
    askAll(operations.questions(asked)).await(ANSWER_MAX);
    CrashLoops crashes =
        new CrashLoops(layout, new CrashLog(layout).all(now), elsewhere, facts, now);
    StatusReport servers = servers(now, operations.all(), crashes);
    BlockedOperations blocked = new BlockedOperations(operations.blocked(), servers.servers());
    List<Problem> moved = known.map(MovedSources::in).orElse(List.of());
    try {
      GroupDiagnosis.Result diagnosis =
          new GroupDiagnosis(
                  layout,
                  group,
                  servers,
                  heard,
                  this::question,
                  all -> askAll(all).await(ANSWER_MAX))
              .of(records());
      List<StatusReport.Volume> reports = new ArrayList<>();
      for (ProtectionRecord record : records()) {
        List<Problem> problems =
            new ArrayList<>(crashes.explain(record, diagnosis.ofVolumes().get(record.volume())));
        moved.stream().filter(one -> one.concerns(record.volume())).forEach(problems::add);
        reports.add(
            new VolumeView(record, heard, blocked.explain(record.volume(), problems)).report());
      }
      List<Problem> ofServers = blocked.explain(crashes.explain(diagnosis.ofServers()));
      return servers.with(reports, Stream.concat(ofServers.stream(), runs().stream()).toList());
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Ignores later answers, so that all parts of the report agree. */
  private synchronized void endAnswers() {
    isOver = true;
  }

  private synchronized void note(Runnable answer) {
    if (!isOver) answer.run();
  }

  private List<Problem> runs() {
    List<Problem> problems = new ArrayList<>();
    // Without Temporal, what the workers report is only a symptom.
    if (facts.containsKey(Member.TEMPORAL)) problems.addAll(RunProblems.of(workers));
    known.ifPresent(view -> problems.addAll(RunProblems.of(schedules, view)));
    return problems;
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

  /** The gate opens when all questions are answered. */
  private Gate askAll(List<Runnable> questions) {
    AtomicInteger open = new AtomicInteger(questions.size());
    Gate answered = time.gate();
    if (questions.isEmpty()) answered.open();
    for (Runnable question : questions) {
      time.fork(
          "status",
          () -> {
            question.run();
            if (open.decrementAndGet() == 0) answered.open();
          });
    }
    return answered;
  }

  private void ask(ServerRecord server) {
    try {
      Reply itself = asked.call(server.name(), new Command.Describe());
      if (itself instanceof Reply.Refused refused
          && refused.refusal().code() == RefusalCode.NOT_AUTHORISED) {
        note(() -> troubles.put(server.name(), refused.refusal().message()));
        return;
      }
      note(() -> facts.put(server.name(), itself));
      switch (server.role()) {
        case STORAGE, PROXY, ARCHIVE -> {
          Reply reply = asked.call(server.name(), new Command.ListVolumes());
          if (reply instanceof Reply.Volumes its) note(() -> volumes.put(server.name(), its));
        }
        case WORKER -> {
          Reply reply = asked.call(server.name(), new Command.DescribeWorker());
          if (reply instanceof Reply.WorkerFacts its) note(() -> workers.put(server.name(), its));
        }
        case CATALOG, OPERATOR, CLIENT -> {}
      }
    } catch (IOException e) {
      note(() -> {
        if (NobodyListensException.isCauseOf(e)) silent.add(server.name());
        troubles.put(server.name(), String.valueOf(e.getMessage()));
      });
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /** Without the last verifications, nobody can say whether their schedule is late (rule S3). */
  private List<Runnable> questionsAboutProofs() {
    if (!Lateness.needsVerifications(schedules)) return List.of();
    Command list = new Command.ListOperations(Command.ListOperations.Which.LAST_PROOFS);
    return known.stream()
        .flatMap(view -> view.servers(Role.ARCHIVE).stream())
        .<Runnable>map(archive ->
            () ->
                question(archive.name(), list, Reply.Operations.class)
                    .ifPresent(its -> note(() -> proofs.addAll(its.reports()))))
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
      note(() -> troubles.put(group.catalog().name(), String.valueOf(e.getMessage())));
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private void askTemporal() {
    try {
      temporal.ask();
      facts.put(Member.TEMPORAL, new Reply.Done());
    } catch (IOException e) {
      troubles.put(Member.TEMPORAL, String.valueOf(e.getMessage()));
    }
  }

  /** Temporal listens only on the host of the workers. */
  private void hearOfTemporal() {
    if (workers.values().stream()
        .anyMatch(worker -> worker.trouble().isEmpty() && !worker.isCutOff()))
      facts.put(Member.TEMPORAL, new Reply.Done());
    else troubles.put(Member.TEMPORAL, "no worker is connected to it");
  }

  /** The report without volumes and problems. */
  private StatusReport servers(Instant now, List<CurrentOperation> operations, CrashLoops crashes) {
    Optional<Long> supervisor = pid(Member.SUPERVISOR);
    return new StatusReport(
        group.group(),
        layout.directory().toString(),
        now,
        new StatusReport.Process(
            supervisor, supervisor.isPresent() ? StatusReport.State.UP : StatusReport.State.DOWN),
        Stream.concat(group.servers().stream(), elsewhere.stream())
            .map(server -> server(server, now, crashes))
            .toList(),
        temporal(),
        known.map(CatalogView::confirmed),
        List.of(),
        operations,
        known.map(view -> Protocol.inUse(view.servers())).orElse(Protocol.VERSION_MAX),
        simulated(now),
        Recoverable.in(volumes),
        List.of());
  }

  private List<SimulatedFailure> simulated(Instant now) {
    try {
      return layout.simulatedFailures().at(now);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private Optional<Long> pid(String name) {
    return processes.find(name).map(ProcessIdentity::pid);
  }

  private StatusReport.State state(String name, Optional<Long> pid) {
    if (facts.containsKey(name)) return StatusReport.State.UP;
    boolean isHere = group.has(name) || name.equals(Member.TEMPORAL);
    return isHere && pid.isEmpty() ? StatusReport.State.DOWN : StatusReport.State.UNKNOWN;
  }

  private Optional<Instant> since(String name, StatusReport.State state) {
    return state == StatusReport.State.UNKNOWN ? confirmations.last(name) : Optional.empty();
  }

  private StatusReport.Server server(ServerRecord server, Instant now, CrashLoops crashes) {
    Optional<Long> pid = pid(server.name());
    StatusReport.State state = state(server.name(), pid);
    Optional<Reply.ServerFacts> answer =
        facts.get(server.name()) instanceof Reply.ServerFacts its
            ? Optional.of(its)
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
            .map(its -> Duration.between(now, its.certificateExpiry()).toDays())
            .or(() -> new MachineCertificates(layout, group).daysLeft(server.name(), now)),
        state == StatusReport.State.UP
            ? Optional.empty()
            : Optional.of(group.has(server.name()) ? trouble(server.name(), pid) : trouble(server)),
        answer
            .flatMap(Reply.ServerFacts::disk)
            .map(disk -> ServerDisk.of(server.name(), server.role(), disk)),
        known
            .flatMap(view -> view.server(server.name()))
            .map(ServerRecord::labels)
            .orElseGet(server::labels),
        answer.flatMap(Reply.ServerFacts::catalog).filter(its -> its.other().isPresent()),
        answer.map(Reply.ServerFacts::copies).orElse(List.of()),
        crashes.of(server.name()));
  }

  /**
   * The reason why a server is not UP: its last output, if it has ended, and the place of its log.
   */
  private String trouble(String name, Optional<Long> pid) {
    Optional<String> told = Optional.ofNullable(troubles.get(name));
    String seen =
        pid.isEmpty() && (told.isEmpty() || silent.contains(name))
            ? "it is not running"
            : told.map(WaitingFor::reason)
                .orElse("no answer within %d s".formatted(ANSWER_MAX.toSeconds()));
    return "%s%s; its log: %s"
        .formatted(
            seen,
            new LastWords(layout).of(name).map(words -> ", it ended with: " + words).orElse(""),
            layout.log(name));
  }

  /** For a server on another host: only that host knows the reason. */
  private String trouble(ServerRecord server) {
    return "%s; to see more: ssh %s backstay status"
        .formatted(
            Optional.ofNullable(troubles.get(server.name()))
                .map(WaitingFor::reason)
                .orElse("no answer within %d s".formatted(ANSWER_MAX.toSeconds())),
            server.host());
  }

  private StatusReport.Temporal temporal() {
    GroupFile.TemporalPlace place = group.temporal();
    Optional<Long> pid = place.embedded() ? pid(Member.TEMPORAL) : Optional.empty();
    boolean gone = place.embedded() && pid.isEmpty();
    StatusReport.State state =
        facts.containsKey(Member.TEMPORAL)
            ? StatusReport.State.UP
            : gone ? StatusReport.State.DOWN : StatusReport.State.UNKNOWN;
    return new StatusReport.Temporal(
        place.address(),
        place.uiUrl(),
        pid,
        place.embedded(),
        place.namespace(),
        state,
        since(Member.TEMPORAL, state),
        gone && state == StatusReport.State.DOWN
            ? Optional.of(
                "it is not running%s; its log: %s"
                    .formatted(
                        new LastWords(layout)
                            .of(Member.TEMPORAL)
                            .map(words -> ", it ended with: " + words)
                            .orElse(""),
                        layout.printed(Member.TEMPORAL)))
            : Optional.ofNullable(troubles.get(Member.TEMPORAL)));
  }

  private List<ProtectionRecord> records() {
    return known.stream()
        .flatMap(view -> view.volumes().values().stream())
        .sorted(Comparator.comparing(ProtectionRecord::volume))
        .toList();
  }
}
