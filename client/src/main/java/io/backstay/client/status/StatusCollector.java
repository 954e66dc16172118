package io.backstay.client.status;

import io.backstay.diagnosis.NewCopyDiagnoser;
import io.backstay.diagnosis.Problem;
import io.backstay.diagnosis.RunDiagnoser;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.OperationReport;
import io.backstay.model.Role;
import io.backstay.model.ScheduleRecord;
import io.backstay.model.ServerRecord;
import io.backstay.model.VmVolumes;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.platform.Env;
import io.backstay.platform.WakeSignal;
import io.backstay.policy.BucketArchiveSelector;
import io.backstay.policy.OverdueChecker;
import io.backstay.policy.PlacementPolicy;
import io.backstay.wire.CatalogNodeInfo;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Command;
import io.backstay.wire.CrashStatus;
import io.backstay.wire.Membership;
import io.backstay.wire.NotListeningException;
import io.backstay.wire.ProtocolVersion;
import io.backstay.wire.ReplicaReplacementInfo;
import io.backstay.wire.Reply;
import io.backstay.wire.ServerRpc;
import io.backstay.wire.TrashEntry;
import io.backstay.wire.UnreachableException;
import io.backstay.wire.VmCommand;
import io.backstay.worker.CatalogScheduleStore;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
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
public final class StatusCollector {
  static final Duration REPLY_TIMEOUT = Duration.ofSeconds(5);

  /** The catalog gets more time than other servers, because it supplies the list of volumes. */
  private static final Duration CATALOG_TIMEOUT = Duration.ofSeconds(15);

  private final HostProbe probe;
  private final HostProfile host;
  private final ServerRpc rpc;
  private final TemporalProbe temporal;
  private final Env env;

  private final Map<String, Reply> info = new ConcurrentHashMap<>();
  private final Map<String, Reply.Volumes> volumes = new ConcurrentHashMap<>();
  private final SortedMap<String, Reply.WorkerInfo> workers = new ConcurrentSkipListMap<>();
  private final Map<String, Reply.Vms> vms = new ConcurrentHashMap<>();
  private final Map<String, Reply.Captures> captures = new ConcurrentHashMap<>();
  private final Map<String, CatalogNodeInfo> nodes = new ConcurrentHashMap<>();
  private final Map<String, String> errors = new ConcurrentHashMap<>();

  /** Servers with no process listening at their address. */
  private final Set<String> unreachable = ConcurrentHashMap.newKeySet();

  private volatile Optional<CatalogView> known = Optional.empty();

  /** Collected after the responses, so that a process that has just died is seen as down. */
  private HostInspection localInfo;

  private InspectedHosts hosts;

  private List<ServerRecord> remoteServers = List.of();

  private volatile List<ScheduleRecord> schedules = List.of();
  private volatile boolean areSchedulesKnown;
  private final List<OperationReport> verifications = new ArrayList<>();
  private boolean isClosed;

  /** Sends an arbitrary request to check that Temporal works. */
  public interface TemporalProbe {
    void probe() throws IOException;
  }

  public StatusCollector(HostProbe probe, ServerRpc rpc, TemporalProbe temporal, Env env) {
    this.probe = probe;
    this.host = probe.hostProfile();
    this.rpc = rpc;
    this.temporal = temporal;
    this.env = env;
  }

  /**
   * Queries all servers. A server that does not respond within a few seconds is reported as
   * unknown.
   */
  public StatusReport collect() throws IOException, InterruptedException {
    List<Runnable> queries = new ArrayList<>();
    for (ServerRecord server : host.servers()) queries.add(() -> queryServer(server));
    WakeSignal read = queryAll(List.of(this::readCatalog));
    WakeSignal answered = queryAll(queries);
    // Avoid a virtual thread: its socket would start poller threads, which would delay the JVM's
    // exit.
    if (host.isFirst()) probeTemporal();
    // The other servers can be queried only after the catalog or its copy has supplied their
    // addresses.
    read.await(CATALOG_TIMEOUT);
    remoteServers =
        known.stream()
            .flatMap(view -> view.servers().stream())
            .filter(
                server -> !host.hasServer(server.name()) && !group().isRetiredNode(server.name()))
            .toList();
    WakeSignal described = queryAll(nodeQueries());
    WakeSignal others =
        queryAll(
            remoteServers.stream().<Runnable>map(server -> () -> queryServer(server)).toList());
    WakeSignal proven = queryAll(verificationQueries());
    WakeSignal listed = queryAll(Stream.concat(vmQueries().stream(), captureQueries()).toList());
    long until = env.nanoTime() + REPLY_TIMEOUT.toNanos();
    for (WakeSignal signal : List.of(answered, others, proven, described, listed))
      signal.await(Duration.ofNanos(Math.max(1, until - env.nanoTime())));
    if (!host.isFirst()) inferTemporalState();
    stopAcceptingReplies();
    Instant now = env.now();
    localInfo = probe.inspect(now);
    hosts = InspectedHosts.of(host, localInfo, probe.remoteHostReports(), remoteServers);
    VolumeInfoByServer replies =
        new VolumeInfoByServer(
            volumes,
            localInfo.lastSeen(),
            now,
            new OverdueChecker(
                schedules, OverdueChecker.verified(verifications), areSchedulesKnown),
            known.map(PlacementPolicy::of).orElse(PlacementPolicy.NONE));
    probe.recordServersSeen(info.keySet(), now);
    OperationCollector operations = new OperationCollector(replies);
    queryAll(operations.detailQueries(rpc)).await(REPLY_TIMEOUT);
    CrashLoopDiagnoser crashes =
        new CrashLoopDiagnoser(
            name -> hosts.process(name).log(), hosts.crashes(), remoteServers, info, now);
    List<CurrentOperation> current = new ArrayList<>(operations.all());
    new TreeMap<>(vms)
        .forEach((storage, all) ->
            all.launched().forEach(vm -> current.add(CurrentOperation.of(storage, vm))));
    StatusReport servers = serverReport(now, current, crashes);
    BlockedOperationDiagnoser blocked =
        new BlockedOperationDiagnoser(operations.blocked(), servers.servers());
    PoolDiagnoser pools = PoolDiagnoser.of(servers.servers(), host);
    List<Problem> ofSources =
        new ArrayList<>(known.map(MovedSourceDiagnoser::diagnose).orElse(List.of()));
    known.ifPresent(
        view -> ofSources.addAll(new VmDiagnoser(view, vms, schedules, now).diagnose()));
    Map<String, ContinuousBackupStatus> vmCaptures = diagnoseCaptures(replies, ofSources);
    for (Problem problem :
        BucketDiagnoser.diagnose(volumes, known.map(CatalogView::volumes).orElse(Map.of()), now))
      ofSources.add(
          host.isFirst() ? problem : problem.asShownOnOtherHosts(host.catalog().addressHost()));
    Map<Boolean, List<Problem>> byScope =
        ofSources.stream()
            .collect(Collectors.partitioningBy(problem -> problem.subject().volume().isPresent()));
    GroupStatusDiagnoser.Result diagnosis =
        new GroupStatusDiagnoser(
                hosts, servers, replies, this::query, all -> queryAll(all).await(REPLY_TIMEOUT))
            .diagnose(records());
    List<StatusReport.Volume> reports = new ArrayList<>();
    for (VolumeRecord record : records()) {
      List<Problem> problems =
          new ArrayList<>(crashes.refine(record, diagnosis.volumeProblems().get(record.volume())));
      byScope.get(true).stream()
          .filter(problem -> problem.affectsVolume(record.volume()))
          .forEach(problems::add);
      if (record.kind() == VolumeKind.PLAIN)
        known.ifPresent(view ->
            problems.replaceAll(
                problem -> RunDiagnoser.explainPendingMove(problem, view.reservations())));
      List<Problem> explained = pools.refine(record, blocked.refine(record.volume(), problems));
      reports.add(
          new VolumeStatusBuilder(
                  record, replies, Optional.ofNullable(vmCaptures.get(record.volume())), explained)
              .build());
    }
    List<Problem> ofServers =
        pools.refine(blocked.refine(crashes.refine(diagnosis.serverProblems())), records());
    List<Problem> ofNodes =
        servers
            .catalog()
            .map(status -> new CatalogNodeDiagnoser(group(), status, nodes, servers).diagnose())
            .orElse(List.of());
    // Without a leader, nothing else can be repaired.
    Map<Boolean, List<Problem>> byUrgency =
        ofNodes.stream().collect(Collectors.partitioningBy(Problem::blocksOtherRepairs));
    return servers.withVolumesAndProblems(
        reports,
        Stream.of(
                byUrgency.get(true),
                ofServers,
                byUrgency.get(false),
                byScope.get(false),
                runProblems(),
                BackgroundTaskDiagnoser.diagnose(servers, info, hosts))
            .flatMap(List::stream)
            .toList());
  }

  private Membership group() {
    return known.map(CatalogView::membership).orElse(Membership.UNKNOWN);
  }

  private List<Runnable> nodeQueries() {
    if (group().catalogNodes().size() < 2) return List.of();
    return group().catalogNodes().stream()
        .<Runnable>map(node ->
            () ->
                CatalogStatusClient.describeNode(rpc, node.name())
                    .ifPresent(own -> recordReply(() -> nodes.put(node.name(), own))))
        .toList();
  }

  /** Ignores late responses, so that the report is consistent. */
  private synchronized void stopAcceptingReplies() {
    isClosed = true;
  }

  private synchronized void recordReply(Runnable answer) {
    if (!isClosed) answer.run();
  }

  private List<Problem> runProblems() {
    List<Problem> problems = new ArrayList<>(ScrubDiagnoser.diagnose(volumes, env.now()));
    // If Temporal is down, the problems that workers report are only symptoms.
    if (info.containsKey(HostInspection.TEMPORAL)) problems.addAll(RunDiagnoser.diagnose(workers));
    known.ifPresent(view ->
        problems.addAll(
            RunDiagnoser.diagnose(schedules, new BucketArchiveSelector(view, volumes))));
    newCopies()
        .flatMap(reported -> NewCopyDiagnoser.diagnose(reported, volumes::containsKey))
        .ifPresent(problems::add);
    return problems;
  }

  private Optional<ReplicaReplacementInfo> newCopies() {
    return workers.values().stream().flatMap(worker -> worker.newCopies().stream()).findFirst();
  }

  private <T extends Reply> Optional<T> query(String server, Command command, Class<T> expected) {
    try {
      return Optional.of(rpc.call(server, command))
          .filter(expected::isInstance)
          .map(expected::cast);
    } catch (IOException e) {
      return Optional.empty();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return Optional.empty();
    }
  }

  private WakeSignal queryAll(List<Runnable> queries) {
    return env.startVirtualThreads("status", queries);
  }

  private void queryServer(ServerRecord server) {
    try {
      Reply itself = rpc.call(server.name(), new Command.DescribeServer());
      if (itself instanceof Reply.Refused refused
          && refused.error().code() == ErrorCode.NOT_AUTHORISED) {
        recordReply(() -> errors.put(server.name(), refused.error().message()));
        return;
      }
      recordReply(() -> info.put(server.name(), sanitize(server, itself)));
      switch (server.role()) {
        case STORAGE, PROXY, ARCHIVE -> {
          Reply reply = rpc.call(server.name(), new Command.ListVolumes());
          if (reply instanceof Reply.Volumes listed)
            recordReply(() -> volumes.put(server.name(), listed));
        }
        case WORKER -> {
          Reply reply = rpc.call(server.name(), new Command.DescribeWorker());
          if (reply instanceof Reply.WorkerInfo workerInfo)
            recordReply(() -> workers.put(server.name(), workerInfo));
        }
        case CATALOG, GATEWAY, OPERATOR, CLIENT -> {}
      }
    } catch (IOException e) {
      recordReply(() -> {
        if (NotListeningException.isCauseOf(e)) unreachable.add(server.name());
        errors.put(server.name(), UnreachableException.reasonOf(e));
      });
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /** Drops what a compromised gateway could use against other servers. */
  private static Reply sanitize(ServerRecord server, Reply reply) {
    if (server.role() != Role.GATEWAY || !(reply instanceof Reply.ServerInfo reported))
      return reply;
    return new Reply.ServerInfo(
        server.name(),
        server.role(),
        server.host(),
        reported.group(),
        reported.pid(),
        reported.started(),
        reported.software(),
        reported.certificateExpiry(),
        Optional.empty(),
        reported.catalog(),
        List.of(),
        CrashStatus.UNKNOWN,
        Optional.empty(),
        Optional.empty());
  }

  /** Fetches the latest verifications, to detect overdue verification schedules. */
  private List<Runnable> verificationQueries() {
    if (!OverdueChecker.needsVerificationResults(schedules)) return List.of();
    Command list = new Command.ListOperations(Command.ListOperations.Filter.LAST_PROOFS);
    return known.stream()
        .flatMap(view -> view.servers(Role.ARCHIVE).stream())
        .<Runnable>map(archive ->
            () ->
                query(archive.name(), list, Reply.Operations.class)
                    .ifPresent(operations ->
                        recordReply(() -> verifications.addAll(operations.reports()))))
        .toList();
  }

  private Stream<Runnable> captureQueries() {
    return known.stream()
        .flatMap(view -> view.volumes().values().stream())
        .filter(record -> record.captureInterval().isPresent())
        .map(VolumeRecord::storage)
        .distinct()
        .map(storage ->
            () ->
                query(storage, new VmCommand.ListCaptures(), Reply.Captures.class)
                    .ifPresent(listed -> recordReply(() -> captures.put(storage, listed))));
  }

  /** Adds the findings about continuous VMs, and returns their captures by volume. */
  private Map<String, ContinuousBackupStatus> diagnoseCaptures(
      VolumeInfoByServer replies, List<Problem> problems) {
    Map<String, ContinuousBackupStatus> byVolume = new HashMap<>();
    for (VmVolumes vm :
        VmVolumes.groupByPrefix(known.map(CatalogView::volumes).orElse(Map.of()).values()).values())
      ContinuousBackupStatus.of(vm, captures)
          .ifPresent(capture -> {
            vm.all().forEach(record -> byVolume.put(record.volume(), capture));
            new VmCaptureDiagnoser(vm, capture, replies).diagnose().ifPresent(problems::add);
          });
    return byVolume;
  }

  private List<Runnable> vmQueries() {
    return known.stream()
        .filter(view -> view.volumes().values().stream().anyMatch(VmVolumes::isDefinitionVolume))
        .flatMap(view -> view.servers(Role.STORAGE).stream().map(ServerRecord::name))
        .<Runnable>map(storage ->
            () ->
                query(storage, new VmCommand.ListVms(false), Reply.Vms.class)
                    .ifPresent(listed -> recordReply(() -> vms.put(storage, listed))))
        .toList();
  }

  private void readCatalog() {
    try {
      CatalogView view = rpc.fetchCatalog();
      recordReply(() -> known = Optional.of(view));
      List<ScheduleRecord> all = new CatalogScheduleStore(rpc).all();
      recordReply(() -> {
        schedules = all;
        areSchedulesKnown = true;
      });
    } catch (IOException | BackstayException e) {
      recordReply(() ->
          errors.put(
              host.catalog().name(),
              e instanceof IOException failure
                  ? UnreachableException.reasonOf(failure)
                  : String.valueOf(e.getMessage())));
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private void probeTemporal() {
    try {
      temporal.probe();
      info.put(HostInspection.TEMPORAL, new Reply.Done());
    } catch (IOException e) {
      errors.put(HostInspection.TEMPORAL, String.valueOf(e.getMessage()));
    }
  }

  /** Infers Temporal's state from the workers, because this host cannot reach Temporal. */
  private void inferTemporalState() {
    if (workers.values().stream()
        .anyMatch(worker -> worker.error().isEmpty() && !worker.isCutOff()))
      info.put(HostInspection.TEMPORAL, new Reply.Done());
    else errors.put(HostInspection.TEMPORAL, "no worker reports that it can reach Temporal");
  }

  private StatusReport serverReport(
      Instant now, List<CurrentOperation> operations, CrashLoopDiagnoser crashes) {
    Optional<Long> supervisor = pid(HostInspection.SUPERVISOR);
    return new StatusReport(
        host.group(),
        host.directory(),
        now,
        new StatusReport.ProcessStatus(
            supervisor,
            supervisor.isPresent() ? StatusReport.ProcessState.UP : StatusReport.ProcessState.DOWN),
        Stream.concat(host.servers().stream(), remoteServers.stream())
            .map(server -> server(server, now, crashes))
            .toList(),
        temporal(),
        known.map(CatalogView::confirmed),
        Optional.of(group())
            .filter(all -> all.catalogNodes().size() > 1)
            .map(all -> CatalogStatus.of(all, nodes)),
        List.of(),
        operations,
        known
            .map(view -> ProtocolVersion.groupVersion(view.servers()))
            .orElse(ProtocolVersion.VERSION_MAX),
        hosts.infoOf(host.catalog().name()).simulated(),
        TrashEntry.listFromReplies(volumes),
        BucketStatus.fromReplies(volumes),
        newCopies(),
        List.of());
  }

  private Optional<Long> pid(String name) {
    return hosts.process(name).pid();
  }

  private StatusReport.ProcessState state(String name, Optional<Long> pid) {
    if (info.containsKey(name)) return StatusReport.ProcessState.UP;
    return hosts.hasProcessInfo(name) && pid.isEmpty()
        ? StatusReport.ProcessState.DOWN
        : StatusReport.ProcessState.UNKNOWN;
  }

  private Optional<Instant> since(String name, StatusReport.ProcessState state) {
    return state == StatusReport.ProcessState.UNKNOWN
        ? Optional.ofNullable(localInfo.lastSeen().get(name))
        : Optional.empty();
  }

  private StatusReport.Server server(ServerRecord server, Instant now, CrashLoopDiagnoser crashes) {
    Optional<Long> pid = pid(server.name());
    StatusReport.ProcessState state = state(server.name(), pid);
    Optional<Reply.ServerInfo> answer =
        info.get(server.name()) instanceof Reply.ServerInfo serverInfo
            ? Optional.of(serverInfo)
            : Optional.empty();
    return new StatusReport.Server(
        server.name(),
        server.role(),
        server.host(),
        answer.map(Reply.ServerInfo::pid).or(() -> pid),
        server.address(),
        state,
        since(server.name(), state),
        answer.map(Reply.ServerInfo::started),
        answer.map(Reply.ServerInfo::software),
        answer
            .map(reportedInfo -> Duration.between(now, reportedInfo.certificateExpiry()).toDays())
            .or(() -> hosts.process(server.name()).certificateDaysLeft()),
        state == StatusReport.ProcessState.UP
            ? Optional.empty()
            : Optional.of(
                hosts.hasProcessInfo(server.name()) ? error(server.name(), pid) : error(server)),
        answer
            .flatMap(Reply.ServerInfo::disk)
            .map(disk -> ServerDiskUsage.of(server.name(), server.role(), disk)),
        Optional.ofNullable(volumes.get(server.name())).flatMap(ArchiveSpaceUsage::of),
        known
            .flatMap(view -> view.findServer(server.name()))
            .map(ServerRecord::labels)
            .orElseGet(server::labels),
        answer.flatMap(Reply.ServerInfo::catalog).filter(catalog -> catalog.other().isPresent()),
        answer.map(Reply.ServerInfo::staleClones).orElse(List.of()),
        crashes.crashesOf(server.name()),
        answer.flatMap(Reply.ServerInfo::pool),
        answer.flatMap(Reply.ServerInfo::encryption));
  }

  /** Why a server is not UP: the location of its log and, if it has exited, its last output. */
  private String error(String name, Optional<Long> pid) {
    Optional<String> reported = Optional.ofNullable(errors.get(name));
    String seen =
        pid.isEmpty() && (reported.isEmpty() || unreachable.contains(name))
            ? "it is not running"
            : reported.orElse("no response within %d s".formatted(REPLY_TIMEOUT.toSeconds()));
    return "%s%s; its log: %s"
        .formatted(
            seen,
            hosts.process(name).lastOutput().map(words -> ", it ended with: " + words).orElse(""),
            hosts.process(name).log());
  }

  /** Why a remote server is not UP. The details are available only on its own host. */
  private String error(ServerRecord server) {
    return "%s; for details: ssh %s backstay status"
        .formatted(
            Optional.ofNullable(errors.get(server.name()))
                .orElse("no response within %d s".formatted(REPLY_TIMEOUT.toSeconds())),
            server.addressHost());
  }

  private StatusReport.Temporal temporal() {
    HostProfile.TemporalEndpoint place = host.temporal();
    boolean embedded = hosts.hasProcessInfo(HostInspection.TEMPORAL);
    Optional<Long> pid = embedded ? pid(HostInspection.TEMPORAL) : Optional.empty();
    boolean gone = embedded && pid.isEmpty();
    StatusReport.ProcessState state =
        info.containsKey(HostInspection.TEMPORAL)
            ? StatusReport.ProcessState.UP
            : gone ? StatusReport.ProcessState.DOWN : StatusReport.ProcessState.UNKNOWN;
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
        since(HostInspection.TEMPORAL, state),
        gone && state == StatusReport.ProcessState.DOWN
            ? Optional.of(
                "it is not running%s; see the log: %s"
                    .formatted(
                        hosts
                            .process(HostInspection.TEMPORAL)
                            .lastOutput()
                            .map(words -> ", it ended with: " + words)
                            .orElse(""),
                        hosts.process(HostInspection.TEMPORAL).log()))
            : Optional.ofNullable(errors.get(HostInspection.TEMPORAL)));
  }

  private List<VolumeRecord> records() {
    return known.stream()
        .flatMap(view -> view.volumes().values().stream())
        .sorted(Comparator.comparing(VolumeRecord::volume))
        .toList();
  }
}
