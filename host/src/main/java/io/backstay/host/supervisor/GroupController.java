package io.backstay.host.supervisor;

import io.backstay.authority.PeerUri;
import io.backstay.client.status.SimulatedFailure;
import io.backstay.device.AtomicFiles;
import io.backstay.device.DirectoryOwnerCheck;
import io.backstay.device.ProgramRunner;
import io.backstay.host.attach.AttachmentRegistry;
import io.backstay.host.group.CatalogNodeListEditor;
import io.backstay.host.group.CertificateExpiryCheck;
import io.backstay.host.group.GroupConfigFile;
import io.backstay.host.group.GroupFilesChecker;
import io.backstay.host.group.GroupLayout;
import io.backstay.host.group.GroupRelocationCheck;
import io.backstay.host.group.GroupSetup;
import io.backstay.host.group.GroupStartOptions;
import io.backstay.host.group.LostDirectoryCheck;
import io.backstay.host.group.ProcessLauncher;
import io.backstay.host.group.ProcessSpec;
import io.backstay.host.group.ServerNameAllocator;
import io.backstay.host.group.ServerSettings;
import io.backstay.host.group.ServerSettingsStore;
import io.backstay.host.group.SystemdSlices;
import io.backstay.host.group.TemporalServerSetup;
import io.backstay.host.supervisor.ReadinessWaiter.OnExit;
import io.backstay.model.BackstayException;
import io.backstay.model.CatalogNodeList;
import io.backstay.model.ConsoleEndpoint;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.pki.CertificateFiles;
import io.backstay.platform.Env;
import io.backstay.server.CatalogCopy;
import io.backstay.wire.Command;
import io.backstay.wire.ProtocolVersion;
import io.backstay.wire.Reply;
import io.backstay.wire.ServerRpc;
import io.backstay.wire.UnreachableException;
import io.backstay.worker.TemporalRunClient;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Consumer;

/**
 * Starts and stops the group of one directory on this host. Both operations are idempotent: if they
 * are interrupted, run them again.
 */
public final class GroupController {
  private static final Duration CHANGE_LOCK_TIMEOUT = Duration.ofMinutes(10);
  private static final Duration POLL_INTERVAL = Duration.ofMillis(50);

  private final GroupLayout layout;
  private final ProcessLauncher launch;
  private final Env env;
  private final ProcessRegistry processes;

  public GroupController(GroupLayout layout, ProcessLauncher launch, Env env) {
    this.layout = layout;
    this.launch = launch;
    this.env = env;
    this.processes = new ProcessRegistry(layout, ProcessTable.ofThisHost());
  }

  /** Connects to the group's servers and to Temporal, once the operator's certificate exists. */
  public interface Connector {
    ServerRpc serverRpc(GroupConfigFile group) throws IOException;

    /**
     * @throws UnreachableException if nothing is listening at Temporal's address
     */
    TemporalRunClient runClient(GroupConfigFile group) throws UnreachableException;

    /**
     * Connects to a server at its address, even if it is not in the catalog.
     *
     * @return the server's certificate
     */
    X509Certificate fetchCertificate(GroupConfigFile group, ServerRecord server)
        throws IOException, InterruptedException;

    default void requireReachable(GroupConfigFile group, ServerRecord server)
        throws IOException, InterruptedException {
      fetchCertificate(group, server);
    }

    /** The address of another catalog of this group that responds while ours is down, if any. */
    Optional<String> findTakeoverCatalog(GroupConfigFile group)
        throws IOException, InterruptedException;
  }

  /**
   * Creates missing files, starts missing processes, and returns when all of them are serving.
   *
   * @param onProgress receives progress messages
   */
  public GroupConfigFile up(
      GroupStartOptions options, Connector connector, Consumer<String> onProgress)
      throws IOException, InterruptedException, BackstayException {
    DirectoryOwnerCheck.requireSecure(layout.directory());
    new GroupFilesChecker(layout).restore(onProgress);
    if (layout.exists()) requireServers(GroupConfigFile.read(layout));
    Optional<ErrorInfo> elsewhere = GroupRelocationCheck.check(layout);
    if (elsewhere.isPresent()) throw new BackstayException(elsewhere.get());
    layout.createDirectories();
    try (DirectoryLock change = acquireChangeLock(onProgress);
        GroupSetup setup = new GroupSetup(layout, env)) {
      setup.validateConsoleOptions(options);
      setup.planEncryption(options);
      if (setup.wouldChangeAddresses(options) && isRunning(GroupConfigFile.read(layout)))
        throw stillRunningError();
      // Disks that turn out to belong to another pool must leave an existing group as it is.
      if (layout.exists()) setup.planPools(options).create(GroupConfigFile.read(layout), env);
      // The old supervisor knows only the existing servers. Stop it before the group changes, so
      // that no supervisor ever manages fewer servers than the group has. The servers keep running.
      if (setup.wouldAddServers(options) || isSupervisorOld()) stopSupervisor(onProgress);
      Map<String, ConsoleEndpoint> consoles =
          layout.exists() ? GroupConfigFile.read(layout).consoles() : Map.of();
      GroupConfigFile group = setup.createOrUpdateFiles(options);
      stopMovedGateways(consoles, group, onProgress);
      new CertificateExpiryCheck(layout, group).requireValid(env.now());
      new CatalogLossHandler(layout, group).prepareNodeStart();
      Optional<CatalogLossHandler.Loss> lost =
          new CatalogLossHandler(layout, group).detectLossIfStopped();
      if (lost.isPresent()) {
        // Applications need their disks even without a catalog, which the supervisor leaves
        // stopped.
        if (new AttachmentRegistry(layout, group, new ProgramRunner(""), env).hasAttachments())
          startSupervisor(options.ownerPid(), onProgress);
        throw new BackstayException(lost.get().reason());
      }
      requireNotReplaced(group, connector);
      // A Temporal server with no recorded build is left over from a deleted group directory, and
      // may exit at any moment.
      boolean isRunning =
          processes
                  .find(ProcessSpec.TEMPORAL)
                  .filter(process -> processes.hasCurrentCommandLine(ProcessSpec.TEMPORAL, process))
                  .isPresent()
              && TemporalServerSetup.recordedBinary(layout).isPresent();
      if (group.temporal().embedded() && !isRunning) {
        new TemporalServerSetup(layout, launch).ensureBinary();
        stopOldTemporal(group, onProgress);
      }
      startSupervisor(options.ownerPid(), onProgress);
      Map<String, ErrorInfo> missing = serversWithoutFiles(group);
      Set<String> absent = stoppedByTest(onProgress);
      absent.addAll(missing.keySet());
      awaitServing(group, absent, connector, onProgress);
      awaitGateways(group, absent, options, connector, onProgress);
      if (!missing.isEmpty()) throw new BackstayException(missing.values().iterator().next());
      return group;
    }
  }

  /** The supervisor restarts them at their new addresses. */
  private void stopMovedGateways(
      Map<String, ConsoleEndpoint> before, GroupConfigFile group, Consumer<String> onProgress)
      throws InterruptedException {
    List<String> moved =
        before.keySet().stream()
            .filter(name -> !before.get(name).equals(group.consoles().get(name)))
            .toList();
    if (!moved.isEmpty()) new ProcessStopper(processes, env).stopInOrder(moved, onProgress);
  }

  /**
   * Backups and recoveries do not need the console. A gateway that cannot start, for example
   * because its TLS files are gone, is therefore an error only if the console's address was being
   * set.
   */
  private void awaitGateways(
      GroupConfigFile group,
      Set<String> absent,
      GroupStartOptions options,
      Connector connector,
      Consumer<String> onProgress)
      throws IOException, InterruptedException, BackstayException {
    for (ServerRecord gateway : group.servers(Role.GATEWAY)) {
      if (absent.contains(gateway.name())) continue;
      try {
        ReadinessWaiter.awaitGateway(layout, group, gateway, connector, env, onProgress);
      } catch (BackstayException e) {
        if (!options.console().isEmpty()) throw e;
        onProgress.accept(
            "the console is not available: %s: %s"
                .formatted(e.error().message(), e.error().found()));
      }
    }
  }

  private void requireServers(GroupConfigFile group) throws BackstayException {
    if (!group.isOperatorHost()) return;
    throw ErrorCode.WRONG_STATE
        .exception("there is nothing to start")
        .attempted("start the group in " + layout.directory())
        .found("the directory contains only an operator's keys, and no servers")
        .next(
            "start the servers on their hosts, for example: ssh %s backstay up"
                .formatted(group.firstHostCatalogNode().addressHost()));
  }

  /**
   * While this host was offline, another host may have taken over. Starting here would leave the
   * group with two active catalogs.
   */
  private void requireNotReplaced(GroupConfigFile group, Connector connector)
      throws IOException, InterruptedException, BackstayException {
    boolean hasOthers = group.hosts().filter(hosts -> !hosts.given().isEmpty()).isPresent();
    if (!hasOthers || !group.isFirstHost() || isRunning(group)) return;
    // Other nodes are expected to answer. This one finds out by itself if it has been replaced.
    if (new CatalogLossHandler(layout, group).usesRaft()) return;
    Optional<String> other = connector.findTakeoverCatalog(group);
    if (other.isEmpty()) return;
    throw ErrorCode.WRONG_STATE
        .exception("another host has taken over from this host")
        .attempted("start the group in " + layout.directory())
        .found("the catalog of the group is now at %s".formatted(other.get()))
        .next(
            "to use this host again, move %s elsewhere, but do not delete it; then run this on the host that took over: backstay host invite %s --storages 1. Until then, this host's disks are not backed up"
                .formatted(layout.directory(), group.host()));
  }

  private BackstayException stillRunningError() {
    return ErrorCode.WRONG_STATE
        .exception("the servers' address can be changed only while they are stopped")
        .attempted("advertise a new address for the group in " + layout.directory())
        .found("the group runs")
        .next("stop the group first: backstay down; then run this command again");
  }

  /**
   * Announces this host's new address while its servers are running. Works only on the first host.
   * The servers listen on all addresses.
   */
  public GroupConfigFile announceAddress(
      String address, Connector connector, Consumer<String> onProgress)
      throws IOException, InterruptedException, BackstayException {
    try (DirectoryLock change = acquireChangeLock(onProgress);
        GroupSetup setup = new GroupSetup(layout, env)) {
      GroupConfigFile group =
          setup.createOrUpdateFiles(GroupStartOptions.DEFAULT.withAddress(address));
      seedCatalog(group, connector.serverRpc(group));
      // The supervisor restarts the workers, which read Temporal's address only at startup.
      List<String> workers = group.servers(Role.WORKER).stream().map(ServerRecord::name).toList();
      new ProcessStopper(processes, env).stopInOrder(workers, onProgress);
      for (String worker : workers)
        awaitServing(group, worker, OnExit.WAIT_FOR_RESTART, connector, onProgress);
      return group;
    }
  }

  /**
   * Writes the files that this host's servers need to join another host's group. {@link #up} starts
   * the servers.
   *
   * @param joined the group file, listing all of this host's servers
   */
  public void prepareJoin(GroupConfigFile joined, Consumer<String> onProgress)
      throws IOException, InterruptedException, BackstayException {
    try (DirectoryLock change = acquireChangeLock(onProgress)) {
      stopSupervisor(onProgress); // The next supervisor will manage all servers.
      List<ServerRecord> former =
          layout.exists() ? GroupConfigFile.read(layout).servers() : List.<ServerRecord>of();
      new ProcessStopper(processes, env)
          .stopInOrder(
              former.stream()
                  .map(ServerRecord::name)
                  .filter(name -> !joined.hasLocalServer(name))
                  .toList(),
              onProgress);
      joined.write(layout);
    }
  }

  /**
   * Chooses names for servers of another host. These names will never be used on this host.
   *
   * @param requested number of servers of each role
   * @return the role of each name
   */
  public Map<String, Role> allocateServerNames(
      Map<Role, Integer> requested, Consumer<String> onProgress)
      throws IOException, InterruptedException, BackstayException {
    try (DirectoryLock change = acquireChangeLock(onProgress)) {
      GroupConfigFile group = GroupConfigFile.read(layout);
      ServerNameAllocator nameAllocator =
          new ServerNameAllocator(group.servers(), group.reservedServerNames());
      Map<String, Role> named = new TreeMap<>();
      requested.forEach((role, count) ->
          nameAllocator
              .allocate(role, count)
              .forEach(planned -> named.put(planned.name(), planned.role())));
      group.with(group.hosts().orElseThrow().withAssignedServerNames(named.keySet())).write(layout);
      return named;
    }
  }

  /**
   * Stops a Temporal server of an earlier version. Also stops the workers, because they would not
   * find the new server.
   */
  private void stopOldTemporal(GroupConfigFile group, Consumer<String> onProgress)
      throws InterruptedException {
    if (processes.find(ProcessSpec.TEMPORAL).isEmpty()) return;
    List<String> names =
        new ArrayList<>(group.servers(Role.WORKER).stream().map(ServerRecord::name).toList());
    names.add(ProcessSpec.TEMPORAL);
    new ProcessStopper(processes, env).stopInOrder(names, onProgress);
  }

  /**
   * Switches this host to another Temporal server. {@link #up} then restarts the workers.
   *
   * @param authority CA certificate of that server, in PEM
   */
  public void switchTemporalServer(
      GroupConfigFile.TemporalEndpoint place, byte[] authority, Consumer<String> onProgress)
      throws IOException, InterruptedException, BackstayException {
    try (DirectoryLock change = acquireChangeLock(onProgress)) {
      GroupConfigFile group = GroupConfigFile.read(layout);
      stopSupervisor(onProgress); // The next supervisor will not restart the previous server.
      ProcessStopper stop = new ProcessStopper(processes, env);
      stop.stopInOrder(
          group.servers(Role.WORKER).stream().map(ServerRecord::name).toList(), onProgress);
      if (group.temporal().embedded()) stop.stopInOrder(List.of(ProcessSpec.TEMPORAL), onProgress);
      AtomicFiles.replace(layout.temporalClusterCaFile(), authority);
      group.with(place).write(layout);
    }
  }

  /**
   * Stops this host's catalog node, and makes it begin a new history. {@link #up} then starts it.
   */
  public void beginCatalogHistory(Optional<CatalogCopy> copy, Consumer<String> onProgress)
      throws IOException, InterruptedException, BackstayException {
    try (DirectoryLock change = acquireChangeLock(onProgress)) {
      GroupConfigFile group = GroupConfigFile.read(layout);
      stopSupervisor(onProgress);
      killProcess(group.firstHostCatalogNode().name());
      new CatalogLossHandler(layout, group).beginHistoryFrom(copy);
    }
  }

  /** Servers that cannot start because their files are missing. All others are started. */
  private Map<String, ErrorInfo> serversWithoutFiles(GroupConfigFile group) throws IOException {
    Map<String, ErrorInfo> missing = new TreeMap<>();
    for (ServerRecord server : group.servers()) {
      if (!LostDirectoryCheck.appliesTo(server.role()) || processes.find(server.name()).isPresent())
        continue;
      new LostDirectoryCheck(layout, server.name())
          .findStartupError()
          .ifPresent(reason -> missing.put(server.name(), reason));
    }
    return missing;
  }

  /** Does not wait for a server that 'backstay drill' stopped. */
  private Set<String> stoppedByTest(Consumer<String> onProgress) throws IOException {
    Set<String> stopped = new TreeSet<>();
    for (SimulatedFailure failure : layout.simulatedFailureStore().activeAt(env.now())) {
      if (failure.kind() != SimulatedFailure.Kind.SERVER) continue;
      onProgress.accept(
          "%s until %s, simulated by 'backstay drill'"
              .formatted(failure.description(), failure.until()));
      stopped.addAll(failure.servers());
    }
    return stopped;
  }

  private DirectoryLock acquireChangeLock(Consumer<String> onProgress)
      throws IOException, InterruptedException, BackstayException {
    long deadline = env.nanoTime() + CHANGE_LOCK_TIMEOUT.toNanos();
    boolean output = false;
    while (true) {
      Optional<DirectoryLock> lock = DirectoryLock.tryAcquire(layout.startStopLockFile());
      if (lock.isPresent()) return lock.get();
      if (!output)
        onProgress.accept(
            "another backstay process is starting or stopping this group;" + " waiting for it");
      output = true;
      if (env.nanoTime() - deadline > 0) throw busyError();
      env.sleep(POLL_INTERVAL);
    }
  }

  private BackstayException busyError() {
    return ErrorCode.ALREADY_RUNNING
        .exception("another backstay process is starting or stopping this group")
        .attempted("start or stop the group in " + layout.directory())
        .found(
            layout.startStopLockFile()
                + " has been locked for "
                + CHANGE_LOCK_TIMEOUT.toMinutes()
                + " minutes")
        .next("find out why that process is still waiting, or stop it");
  }

  private void startSupervisor(Optional<Long> ownerPid, Consumer<String> onProgress)
      throws IOException, InterruptedException, BackstayException {
    long deadline = env.nanoTime() + ReadinessWaiter.TIMEOUT.toNanos();
    if (isSupervised()) return;
    onProgress.accept("starting the supervisor");
    Process process =
        launch.startDetached(
            SystemdSlices.detect()
                .wrapCommand(
                    ProcessSpec.SUPERVISOR,
                    ProcessSpec.supervisor(layout, launch, ownerPid).command()),
            layout.directory(),
            layout.processOutputFile(ProcessSpec.SUPERVISOR));
    while (!isSupervised()) {
      if (!process.isAlive() || env.nanoTime() - deadline > 0) {
        throw ErrorCode.OTHER
            .exception("the supervisor did not start")
            .attempted("start the supervisor for " + layout.directory())
            .found(process.isAlive() ? "the supervisor is not ready" : "it exited immediately")
            .next("see " + layout.processOutputFile(ProcessSpec.SUPERVISOR));
      }
      env.sleep(POLL_INTERVAL);
    }
  }

  private void stopSupervisor(Consumer<String> onProgress)
      throws InterruptedException, BackstayException {
    List<String> left =
        new ProcessStopper(processes, env).stopInOrder(List.of(ProcessSpec.SUPERVISOR), onProgress);
    if (left.isEmpty()) return;
    throw ErrorCode.WRONG_STATE
        .exception("the supervisor did not stop")
        .attempted("change the group in " + layout.directory())
        .found(String.join(", ", left))
        .next(
            "see %s, stop the supervisor, and run the command again"
                .formatted(layout.logFile(ProcessSpec.SUPERVISOR)));
  }

  /** Whether the supervisor's build differs from ours. If so, a new one adopts all servers. */
  private boolean isSupervisorOld() {
    return processes
        .find(ProcessSpec.SUPERVISOR)
        .filter(process -> !processes.runsCurrentBuild(process))
        .isPresent();
  }

  /** Checks the lock, which only a running supervisor holds. */
  private boolean isSupervised() throws IOException {
    Optional<DirectoryLock> lock = DirectoryLock.tryAcquire(layout.supervisorLockFile());
    if (lock.isPresent()) lock.get().close();
    return lock.isEmpty();
  }

  private void awaitServing(
      GroupConfigFile group, Set<String> missing, Connector connector, Consumer<String> onProgress)
      throws IOException, InterruptedException, BackstayException {
    GroupConfigFile started =
        group.with(
            group.servers().stream()
                .filter(server -> server.role() != Role.GATEWAY && !missing.contains(server.name()))
                .toList());
    if (!group.isFirstHost()) {
      // The first host may be down, or may not know these servers yet.
      ReadinessWaiter.awaitReachable(layout, started, connector, env, onProgress);
      return;
    }
    ServerRpc servers = connector.serverRpc(group);
    if (new CatalogLossHandler(layout, group).usesRaft()) {
      ReadinessWaiter.awaitReachable(layout, started, connector, env, onProgress);
      try {
        seedCatalog(group, servers);
      } catch (UnreachableException e) {
        onProgress.accept(
            "the catalog has no leader yet. It needs two of its three voters; see: backstay catalog status");
      }
      return;
    }
    ReadinessWaiter readiness =
        new ReadinessWaiter(layout, started, servers, () -> connector.runClient(group), env);
    readiness.awaitServers(role -> role == Role.CATALOG, onProgress);
    seedCatalog(group, servers);
    readiness.awaitServers(role -> role != Role.CATALOG && role != Role.WORKER, onProgress);
    readiness.awaitTemporal(
        CatalogNodeListEditor.readMembership(servers).activeHostGeneration(), onProgress);
    readiness.awaitServers(role -> role == Role.WORKER, onProgress);
    readiness.awaitWorkerPolling(ignored -> {});
  }

  /**
   * Adds new and changed servers to the catalog. The catalog's own record is written last, because
   * once that record exists, only servers listed in the catalog belong to the group.
   */
  private void seedCatalog(GroupConfigFile group, ServerRpc servers)
      throws IOException, InterruptedException, BackstayException {
    servers.fetchCatalog(); // The catalog may have begun a new history, with other nodes.
    Reply.CatalogRecords records =
        servers.query(ServerRpc.CATALOG, new Command.ReadCatalog(), Reply.CatalogRecords.class);
    Optional<CatalogNodeList> nodes = records.membership().list();
    // Another host has become the first one, and may have replaced this host's servers.
    if (nodes.filter(list -> !group.hasLocalServer(list.authority())).isPresent()) return;
    for (Command permission : TakeoverPathApprover.signPermissions(layout, group, records))
      servers.callExpectingSuccess(ServerRpc.CATALOG, permission);
    Files.deleteIfExists(layout.formerHostNameFile());
    for (ServerRecord server : group.servers().reversed()) {
      if (group.removed().contains(server.name())) continue;
      Optional<ServerRecord> known = records.findServer(server.name());
      // Keep the catalog's labels, because later label changes are stored only there.
      ServerRecord wanted =
          known
              .map(serverRecord -> server.withLabels(serverRecord.labels()))
              .orElse(server)
              .withKey(key(server));
      if (server.role() == Role.CATALOG)
        wanted =
            wanted.withProtocolVersion(
                known.isPresent()
                    ? ProtocolVersion.groupVersion(records.servers())
                    : ProtocolVersion.VERSION_MAX);
      if (known.equals(Optional.of(wanted))) continue;
      long version = records.serverVersions().getOrDefault(server.name(), 0L);
      servers.callExpectingSuccess(ServerRpc.CATALOG, new Command.WriteServer(wanted, version));
    }
    // Lost keys are generated anew.
    CatalogNodeListEditor lists = new CatalogNodeListEditor(layout, group);
    if (nodes.isPresent()) lists.enrol(servers, lists.localNode());
  }

  private String key(ServerRecord server) throws IOException {
    Path file = layout.certificatesDirectory().resolve(server.name() + ".crt");
    return PeerUri.keyHash(CertificateFiles.readCertificate(file));
  }

  /**
   * Removes a server from the group.
   *
   * @return processes that are still running, such as "s0 (pid 4711)"
   * @throws BackstayException if something depends on the server
   */
  public List<String> removeServer(String server, ServerRpc servers, Consumer<String> onProgress)
      throws IOException, InterruptedException, BackstayException {
    try (DirectoryLock change = acquireChangeLock(onProgress)) {
      return new ServerRemover(layout, new ProcessStopper(processes, env))
          .remove(server, servers, onProgress);
    }
  }

  /**
   * Stops servers one after the other. The supervisor restarts each of them with the newest build.
   *
   * @param servers their names, in any order
   * @throws BackstayException if a server does not stop or does not come back in time
   */
  public void restartServers(
      Collection<String> servers, Connector connector, Consumer<String> onProgress)
      throws IOException, InterruptedException, BackstayException {
    restartServers(servers, OnExit.WAIT_FOR_RESTART, connector, onProgress);
  }

  /** Like {@link #restartServers}, but fails as soon as the new process exits. */
  public void restartServerOnce(String server, Connector connector, Consumer<String> onProgress)
      throws IOException, InterruptedException, BackstayException {
    restartServers(List.of(server), OnExit.FAIL, connector, onProgress);
  }

  private void restartServers(
      Collection<String> servers, OnExit onExit, Connector connector, Consumer<String> onProgress)
      throws IOException, InterruptedException, BackstayException {
    try (DirectoryLock change = acquireChangeLock(onProgress)) {
      GroupConfigFile group = GroupConfigFile.read(layout);
      startSupervisor(Optional.empty(), onProgress);
      for (String name : ProcessSpec.stopOrder(group)) {
        if (!servers.contains(name)) continue;
        List<String> left =
            new ProcessStopper(processes, env).stopInOrder(List.of(name), onProgress);
        if (!left.isEmpty())
          throw ErrorCode.WRONG_STATE
              .exception(name + " does not stop")
              .attempted("restart " + name)
              .found("still running: " + String.join(", ", left))
              .next("see %s, and run the command again".formatted(layout.logFile(name)));
        awaitServing(group, name, onExit, connector, onProgress);
      }
    }
  }

  private void awaitServing(
      GroupConfigFile group,
      String server,
      OnExit onExit,
      Connector connector,
      Consumer<String> onProgress)
      throws IOException, InterruptedException, BackstayException {
    GroupConfigFile alone =
        group.with(
            group.servers().stream().filter(record -> record.name().equals(server)).toList());
    ReadinessWaiter readiness =
        new ReadinessWaiter(
            layout, alone, connector.serverRpc(group), () -> connector.runClient(group), env);
    readiness.awaitServers(_ -> true, onExit, onProgress);
    if (!alone.servers(Role.WORKER).isEmpty()) readiness.awaitWorkerPolling(_ -> {});
  }

  /**
   * Stores a server's settings for its next start. On the first host, its certificate gets the name
   * that NBD clients use.
   */
  public void storeServerSettings(String server, ServerSettings change, Consumer<String> onProgress)
      throws BackstayException, IOException, InterruptedException {
    try (DirectoryLock _ = acquireChangeLock(onProgress);
        GroupSetup setup = new GroupSetup(layout, env)) {
      new ServerSettingsStore(layout).update(server, change);
      GroupConfigFile group = GroupConfigFile.read(layout);
      if (group.isFirstHost()) setup.issueCertificates(group);
    }
  }

  /** Whether any of the group's processes is running. */
  public boolean isRunning(GroupConfigFile group) {
    return processes.find(ProcessSpec.SUPERVISOR).isPresent()
        || ProcessSpec.stopOrder(group).stream().anyMatch(name -> processes.find(name).isPresent());
  }

  /**
   * Stops the supervisor, then all other processes in order.
   *
   * @return processes that are still running, such as "s0 (pid 4711)"
   */
  public List<String> down(Consumer<String> onProgress)
      throws IOException, InterruptedException, BackstayException {
    GroupConfigFile group = GroupConfigFile.read(layout);
    try (DirectoryLock change = acquireChangeLock(onProgress)) {
      ProcessStopper stop = new ProcessStopper(processes, env);
      List<String> left =
          new ArrayList<>(stop.stopInOrder(List.of(ProcessSpec.SUPERVISOR), onProgress));
      left.addAll(stop.stopGroup(group, onProgress));
      return left;
    }
  }

  /** Kills all the group's processes immediately. Used to clean up after a demo was killed. */
  public void killProcess() throws IOException, InterruptedException {
    List<String> names = new ArrayList<>(List.of(ProcessSpec.SUPERVISOR));
    names.addAll(ProcessSpec.HELPERS);
    if (layout.exists()) names.addAll(ProcessSpec.stopOrder(GroupConfigFile.read(layout)));
    for (String name : names) killProcess(name);
  }

  /** Kills one process. The supervisor restarts it, unless its files are lost or stale. */
  public void killProcess(String name) throws IOException, InterruptedException {
    ProcessStopper stop = new ProcessStopper(processes, env);
    for (ProcessIdentity process : processes.findAll(name)) stop.kill(process);
  }

  /** The running process with this name: a server name, "temporal" or "supervisor". */
  public Optional<ProcessIdentity> findProcess(String name) {
    return processes.find(name);
  }
}
