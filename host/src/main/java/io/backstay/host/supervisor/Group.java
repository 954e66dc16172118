package io.backstay.host.supervisor;

import io.backstay.authority.PeerUri;
import io.backstay.client.status.SimulatedFailure;
import io.backstay.device.OwnDirectory;
import io.backstay.device.SmallFile;
import io.backstay.device.Tools;
import io.backstay.host.attach.LocalAttachments;
import io.backstay.host.group.GroupFile;
import io.backstay.host.group.GroupFiles;
import io.backstay.host.group.GroupOptions;
import io.backstay.host.group.GroupPlace;
import io.backstay.host.group.Launch;
import io.backstay.host.group.Layout;
import io.backstay.host.group.MachineCertificates;
import io.backstay.host.group.Member;
import io.backstay.host.group.NodeLists;
import io.backstay.host.group.Roster;
import io.backstay.host.group.ServerDirectory;
import io.backstay.host.group.Setup;
import io.backstay.host.group.SystemdSlices;
import io.backstay.host.group.TemporalServer;
import io.backstay.model.NodeList;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.model.WebAddress;
import io.backstay.pki.CertificateFiles;
import io.backstay.seam.Time;
import io.backstay.server.CatalogCopy;
import io.backstay.wire.Command;
import io.backstay.wire.Protocol;
import io.backstay.wire.Reply;
import io.backstay.wire.Servers;
import io.backstay.wire.UnreachableException;
import io.backstay.worker.Runs;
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
 * Starts and stops the group of one directory on this host (rule K8). Both operations are
 * idempotent: if they are interrupted, run them again.
 */
public final class Group {
  private static final Duration CHANGE_MAX = Duration.ofMinutes(10);
  private static final Duration LOOK_EVERY = Duration.ofMillis(50);

  private final Layout layout;
  private final Launch launch;
  private final Time time;
  private final Processes processes;

  public Group(Layout layout, Launch launch, Time time) {
    this.layout = layout;
    this.launch = launch;
    this.time = time;
    this.processes = new Processes(layout, ProcessTable.ofThisMachine());
  }

  /** Connects to the group's servers and to Temporal, once the operator's certificate exists. */
  public interface Opening {
    Servers servers(GroupFile group) throws IOException;

    /**
     * @throws UnreachableException if nothing is listening at Temporal's address
     */
    Runs runs(GroupFile group) throws UnreachableException;

    /**
     * Connects to a server at its address, even if it is not in the catalog.
     *
     * @return the server's certificate
     */
    X509Certificate certificate(GroupFile group, ServerRecord server)
        throws IOException, InterruptedException;

    default void requireReachable(GroupFile group, ServerRecord server)
        throws IOException, InterruptedException {
      certificate(group, server);
    }

    /** The address of another catalog of this group that responds while ours is down, if any. */
    Optional<String> otherCatalog(GroupFile group) throws IOException, InterruptedException;
  }

  /**
   * Creates missing files, starts missing processes, and returns when all of them are serving.
   *
   * @param say receives progress messages
   */
  public GroupFile up(GroupOptions options, Opening opening, Consumer<String> say)
      throws IOException, InterruptedException, RefusedException {
    OwnDirectory.require(layout.directory());
    new GroupFiles(layout).restore(say);
    if (layout.exists()) requireServers(GroupFile.read(layout));
    Optional<Refusal> elsewhere = GroupPlace.look(layout);
    if (elsewhere.isPresent()) throw new RefusedException(elsewhere.get());
    layout.make();
    try (DirectoryLock change = takeChange(say);
        Setup setup = new Setup(layout, time)) {
      setup.requireConsole(options);
      if (setup.wouldMove(options) && lives(GroupFile.read(layout))) throw stillRuns();
      // Disks that turn out to belong to another pool must leave an existing group as it is.
      if (layout.exists()) setup.planPools(options).create(GroupFile.read(layout), time);
      // The old supervisor knows only the existing servers. Stop it before the group changes, so
      // that no supervisor ever manages fewer servers than the group has. The servers keep running.
      if (setup.wouldAdd(options) || isSupervisorOld()) endSupervisor(say);
      Map<String, WebAddress> consoles =
          layout.exists() ? GroupFile.read(layout).consoles() : Map.of();
      GroupFile group = setup.make(options);
      stopMovedGateways(consoles, group, say);
      new MachineCertificates(layout, group).requireValid(time.now());
      new LostCatalog(layout, group).prepare();
      Optional<LostCatalog.Lost> lost = new LostCatalog(layout, group).look();
      if (lost.isPresent()) {
        // Applications need their disks even without a catalog, which the supervisor leaves
        // stopped.
        if (new LocalAttachments(layout, group, new Tools(""), time).exist())
          startSupervisor(options.onlyWhile(), say);
        throw new RefusedException(lost.get().why());
      }
      requireNotReplaced(group, opening);
      // A Temporal server with no recorded build is left over from a deleted group directory, and
      // may exit at any moment.
      boolean lives =
          processes
                  .find(Member.TEMPORAL)
                  .filter(process -> processes.isStartedAsNow(Member.TEMPORAL, process))
                  .isPresent()
              && TemporalServer.recordedBinary(layout).isPresent();
      if (group.temporal().embedded() && !lives) {
        new TemporalServer(layout, launch).require();
        endOldTemporal(group, say);
      }
      startSupervisor(options.onlyWhile(), say);
      Map<String, Refusal> missing = withoutFiles(group);
      Set<String> absent = stoppedByTest(say);
      absent.addAll(missing.keySet());
      awaitServing(group, absent, opening, say);
      awaitGateways(group, absent, options, opening, say);
      if (!missing.isEmpty()) throw new RefusedException(missing.values().iterator().next());
      return group;
    }
  }

  /** The supervisor restarts them at their new addresses. */
  private void stopMovedGateways(
      Map<String, WebAddress> before, GroupFile group, Consumer<String> say)
      throws InterruptedException {
    List<String> moved =
        before.keySet().stream()
            .filter(name -> !before.get(name).equals(group.consoles().get(name)))
            .toList();
    if (!moved.isEmpty()) new Stop(processes, time).inOrder(moved, say);
  }

  /**
   * Backups and recoveries do not need the console. A gateway that cannot start, for example
   * because its TLS files are gone, is therefore an error only if the console's address was being
   * set.
   */
  private void awaitGateways(
      GroupFile group,
      Set<String> absent,
      GroupOptions options,
      Opening opening,
      Consumer<String> say)
      throws IOException, InterruptedException, RefusedException {
    for (ServerRecord gateway : group.servers(Role.GATEWAY)) {
      if (absent.contains(gateway.name())) continue;
      try {
        Readiness.gateway(layout, group, gateway, opening, time, say);
      } catch (RefusedException e) {
        if (!options.console().isEmpty()) throw e;
        say.accept(
            "the console is not available: %s: %s"
                .formatted(e.refusal().message(), e.refusal().found()));
      }
    }
  }

  private void requireServers(GroupFile group) throws RefusedException {
    if (!group.isOfOperator()) return;
    throw new RefusedException(
        Refusal.of(RefusalCode.WRONG_STATE, "there is nothing to start")
            .attempted("start the group in " + layout.directory())
            .found("the directory contains only an operator's keys, and no servers")
            .next(
                "start the servers on their hosts, for example: ssh %s backstay up"
                    .formatted(group.catalog().host())));
  }

  /**
   * While this host was offline, another host may have taken over. Starting here would leave the
   * group with two active catalogs (rule N8).
   */
  private void requireNotReplaced(GroupFile group, Opening opening)
      throws IOException, InterruptedException, RefusedException {
    boolean hasOthers = group.hosts().filter(hosts -> !hosts.given().isEmpty()).isPresent();
    if (!hasOthers || !group.isOfFirstHost() || lives(group)) return;
    // Other nodes are expected to answer. This one finds out by itself if it has been replaced.
    if (new LostCatalog(layout, group).usesRaft()) return;
    Optional<String> other = opening.otherCatalog(group);
    if (other.isEmpty()) return;
    throw new RefusedException(
        Refusal.of(RefusalCode.WRONG_STATE, "another host has taken over from this host")
            .attempted("start the group in " + layout.directory())
            .found("the catalog of the group is now at %s".formatted(other.get()))
            .next(
                "to use this host again, move %s elsewhere, but do not delete it; then run this on the host that took over: backstay host invite %s --storages 1. Until then, this host's disks are not backed up"
                    .formatted(layout.directory(), group.node())));
  }

  private RefusedException stillRuns() {
    return new RefusedException(
        Refusal.of(
                RefusalCode.WRONG_STATE,
                "the servers' address can be changed only while they are stopped")
            .attempted("advertise a new address for the group in " + layout.directory())
            .found("the group runs")
            .next("stop the group first: backstay down; then run this command again"));
  }

  /**
   * Announces this host's new address while its servers are running (rule N6). Works only on the
   * first host. The servers listen on all addresses.
   */
  public GroupFile announce(String address, Opening opening, Consumer<String> say)
      throws IOException, InterruptedException, RefusedException {
    try (DirectoryLock change = takeChange(say);
        Setup setup = new Setup(layout, time)) {
      GroupFile group = setup.make(GroupOptions.DEFAULT.at(address));
      seed(group, opening.servers(group));
      // The supervisor restarts the workers, which read Temporal's address only at startup.
      List<String> workers = group.servers(Role.WORKER).stream().map(ServerRecord::name).toList();
      new Stop(processes, time).inOrder(workers, say);
      for (String worker : workers) awaitServing(group, worker, opening, say);
      return group;
    }
  }

  /**
   * Writes the files that this host's servers need to join another host's group. {@link #up} starts
   * the servers.
   *
   * @param joined the group file, listing all of this host's servers
   */
  public void join(GroupFile joined, Consumer<String> say)
      throws IOException, InterruptedException, RefusedException {
    try (DirectoryLock change = takeChange(say)) {
      endSupervisor(say); // The next supervisor will manage all servers.
      List<ServerRecord> former =
          layout.exists() ? GroupFile.read(layout).servers() : List.<ServerRecord>of();
      new Stop(processes, time)
          .inOrder(
              former.stream().map(ServerRecord::name).filter(name -> !joined.has(name)).toList(),
              say);
      joined.write(layout);
    }
  }

  /**
   * Chooses names for servers of another host. These names will never be used on this host.
   *
   * @param wished number of servers of each role
   * @return the role of each name
   */
  public Map<String, Role> nameServers(Map<Role, Integer> wished, Consumer<String> say)
      throws IOException, InterruptedException, RefusedException {
    try (DirectoryLock change = takeChange(say)) {
      GroupFile group = GroupFile.read(layout);
      Roster roster = new Roster(group.servers(), group.taken());
      Map<String, Role> named = new TreeMap<>();
      wished.forEach((role, count) ->
          roster.more(role, count).forEach(seat -> named.put(seat.name(), seat.role())));
      group.with(group.hosts().orElseThrow().giving(named.keySet())).write(layout);
      return named;
    }
  }

  /**
   * Stops a Temporal server of an earlier version. Also stops the workers, because they would not
   * find the new server.
   */
  private void endOldTemporal(GroupFile group, Consumer<String> say) throws InterruptedException {
    if (processes.find(Member.TEMPORAL).isEmpty()) return;
    List<String> names =
        new ArrayList<>(group.servers(Role.WORKER).stream().map(ServerRecord::name).toList());
    names.add(Member.TEMPORAL);
    new Stop(processes, time).inOrder(names, say);
  }

  /**
   * Switches this host to another Temporal server (rule N10). {@link #up} then restarts the
   * workers.
   *
   * @param authority CA certificate of that server, in PEM
   */
  public void useTemporal(GroupFile.TemporalPlace place, byte[] authority, Consumer<String> say)
      throws IOException, InterruptedException, RefusedException {
    try (DirectoryLock change = takeChange(say)) {
      GroupFile group = GroupFile.read(layout);
      endSupervisor(say); // The next supervisor will not restart the previous server.
      Stop stop = new Stop(processes, time);
      stop.inOrder(group.servers(Role.WORKER).stream().map(ServerRecord::name).toList(), say);
      if (group.temporal().embedded()) stop.inOrder(List.of(Member.TEMPORAL), say);
      SmallFile.replace(layout.clusterAuthority(), authority);
      group.with(place).write(layout);
    }
  }

  /**
   * Stops this host's catalog node, and makes it begin a new history (rule C15). {@link #up} then
   * starts it.
   */
  public void beginCatalog(Optional<CatalogCopy> copy, Consumer<String> say)
      throws IOException, InterruptedException, RefusedException {
    try (DirectoryLock change = takeChange(say)) {
      GroupFile group = GroupFile.read(layout);
      endSupervisor(say);
      kill(group.catalog().name());
      new LostCatalog(layout, group).beginWith(copy);
    }
  }

  /** Servers that cannot start because their files are missing. All others are started. */
  private Map<String, Refusal> withoutFiles(GroupFile group) throws IOException {
    Map<String, Refusal> missing = new TreeMap<>();
    for (ServerRecord server : group.servers()) {
      if (!ServerDirectory.isOf(server.role()) || processes.find(server.name()).isPresent())
        continue;
      new ServerDirectory(layout, server.name())
          .look()
          .ifPresent(why -> missing.put(server.name(), why));
    }
    return missing;
  }

  /** Does not wait for a server that 'backstay drill' stopped (rule P18). */
  private Set<String> stoppedByTest(Consumer<String> say) throws IOException {
    Set<String> stopped = new TreeSet<>();
    for (SimulatedFailure one : layout.simulatedFailures().at(time.now())) {
      if (one.kind() != SimulatedFailure.Kind.SERVER) continue;
      say.accept("%s until %s, simulated by 'backstay drill'".formatted(one.what(), one.until()));
      stopped.addAll(one.servers());
    }
    return stopped;
  }

  private DirectoryLock takeChange(Consumer<String> say)
      throws IOException, InterruptedException, RefusedException {
    long deadline = time.nanos() + CHANGE_MAX.toNanos();
    boolean said = false;
    while (true) {
      Optional<DirectoryLock> lock = DirectoryLock.tryTake(layout.changeLock());
      if (lock.isPresent()) return lock.get();
      if (!said)
        say.accept(
            "another backstay process is starting or stopping this group;" + " waiting for it");
      said = true;
      if (time.nanos() - deadline > 0) throw busy();
      time.sleep(LOOK_EVERY);
    }
  }

  private RefusedException busy() {
    return new RefusedException(
        Refusal.of(
                RefusalCode.ALREADY_RUNNING,
                "another backstay process is starting or stopping this group")
            .attempted("start or stop the group in " + layout.directory())
            .found(
                layout.changeLock() + " has been locked for " + CHANGE_MAX.toMinutes() + " minutes")
            .next("find out why that process is still waiting, or stop it"));
  }

  private void startSupervisor(Optional<Long> onlyWhile, Consumer<String> say)
      throws IOException, InterruptedException, RefusedException {
    long deadline = time.nanos() + Readiness.MAX.toNanos();
    if (supervised()) return;
    say.accept("starting the supervisor");
    Process process =
        launch.startDetached(
            SystemdSlices.ofThisMachine()
                .start(Member.SUPERVISOR, Member.supervisor(layout, launch, onlyWhile).command()),
            layout.directory(),
            layout.printed(Member.SUPERVISOR));
    while (!supervised()) {
      if (!process.isAlive() || time.nanos() - deadline > 0) {
        throw new RefusedException(
            Refusal.of(RefusalCode.OTHER, "the supervisor did not start")
                .attempted("start the supervisor for " + layout.directory())
                .found(process.isAlive() ? "the supervisor is not ready" : "it exited immediately")
                .next("see " + layout.printed(Member.SUPERVISOR)));
      }
      time.sleep(LOOK_EVERY);
    }
  }

  private void endSupervisor(Consumer<String> say) throws InterruptedException, RefusedException {
    List<String> left = new Stop(processes, time).inOrder(List.of(Member.SUPERVISOR), say);
    if (left.isEmpty()) return;
    throw new RefusedException(
        Refusal.of(RefusalCode.WRONG_STATE, "the supervisor did not stop")
            .attempted("change the group in " + layout.directory())
            .found(String.join(", ", left))
            .next(
                "see %s, stop the supervisor, and run the command again"
                    .formatted(layout.log(Member.SUPERVISOR))));
  }

  /** Whether the supervisor's build differs from ours. If so, a new one adopts all servers. */
  private boolean isSupervisorOld() {
    return processes
        .find(Member.SUPERVISOR)
        .filter(process -> !processes.isOfThisBuild(process))
        .isPresent();
  }

  /** Checks the lock, which only a running supervisor holds. */
  private boolean supervised() throws IOException {
    Optional<DirectoryLock> lock = DirectoryLock.tryTake(layout.supervisorLock());
    if (lock.isPresent()) lock.get().close();
    return lock.isEmpty();
  }

  private void awaitServing(
      GroupFile group, Set<String> missing, Opening opening, Consumer<String> say)
      throws IOException, InterruptedException, RefusedException {
    GroupFile started =
        group.with(
            group.servers().stream()
                .filter(server -> server.role() != Role.GATEWAY && !missing.contains(server.name()))
                .toList());
    if (!group.isOfFirstHost()) {
      // The first host may be down, or may not know these servers yet.
      Readiness.reachable(layout, started, opening, time, say);
      return;
    }
    Servers servers = opening.servers(group);
    if (new LostCatalog(layout, group).usesRaft()) {
      Readiness.reachable(layout, started, opening, time, say);
      try {
        seed(group, servers);
      } catch (UnreachableException e) {
        say.accept(
            "the catalog has no leader yet. It needs two of its three voters; see: backstay catalog status");
      }
      return;
    }
    Readiness readiness = new Readiness(layout, started, servers, () -> opening.runs(group), time);
    readiness.servers(role -> role == Role.CATALOG, say);
    seed(group, servers);
    readiness.servers(role -> role != Role.CATALOG && role != Role.WORKER, say);
    readiness.temporal(NodeLists.current(servers).generation(), say);
    readiness.servers(role -> role == Role.WORKER, say);
    readiness.polled(ignored -> {});
  }

  /**
   * Adds new and changed servers to the catalog. The catalog's own record is written last, because
   * once that record exists, only servers listed in the catalog belong to the group (rule N4).
   */
  private void seed(GroupFile group, Servers servers)
      throws IOException, InterruptedException, RefusedException {
    servers.catalog(); // The catalog may have begun a new history, with other nodes.
    Reply.CatalogRecords records =
        servers.ask(Servers.CATALOG, new Command.ReadCatalog(), Reply.CatalogRecords.class);
    Optional<NodeList> nodes = records.membership().list();
    // Another host has become the first one, and may have replaced this host's servers (rule C16).
    if (nodes.filter(list -> !group.has(list.authority())).isPresent()) return;
    for (Command permission : MovedPaths.permissions(layout, group, records))
      servers.tell(Servers.CATALOG, permission);
    Files.deleteIfExists(layout.formerHost());
    for (ServerRecord server : group.servers().reversed()) {
      if (group.removed().contains(server.name())) continue;
      Optional<ServerRecord> known = records.server(server.name());
      // Keep the catalog's labels, because later label changes are stored only there.
      ServerRecord wanted =
          known
              .map(serverRecord -> server.withLabels(serverRecord.labels()))
              .orElse(server)
              .withKey(key(server));
      if (server.role() == Role.CATALOG)
        wanted =
            wanted.withProtocol(
                known.isPresent() ? Protocol.inUse(records.servers()) : Protocol.VERSION_MAX);
      if (known.equals(Optional.of(wanted))) continue;
      long version = records.serverVersions().getOrDefault(server.name(), 0L);
      servers.tell(Servers.CATALOG, new Command.WriteServer(wanted, version));
    }
    // Lost keys are generated anew.
    NodeLists lists = new NodeLists(layout, group);
    if (nodes.isPresent()) lists.enrol(servers, lists.ownNode());
  }

  private String key(ServerRecord server) throws IOException {
    Path file = layout.certificates().resolve(server.name() + ".crt");
    return PeerUri.key(CertificateFiles.readCertificate(file));
  }

  /**
   * Removes a server from the group (rule R9).
   *
   * @return processes that are still running, such as "s0 (pid 4711)"
   * @throws RefusedException if something depends on the server
   */
  public List<String> remove(String server, Servers servers, Consumer<String> say)
      throws IOException, InterruptedException, RefusedException {
    try (DirectoryLock change = takeChange(say)) {
      return new ServerRemoval(layout, new Stop(processes, time)).remove(server, servers, say);
    }
  }

  /**
   * Stops servers one after the other. The supervisor restarts each of them with the newest build.
   *
   * @param servers their names, in any order
   * @throws RefusedException if a server does not stop or does not come back in time
   */
  public void restart(Collection<String> servers, Opening opening, Consumer<String> say)
      throws IOException, InterruptedException, RefusedException {
    try (DirectoryLock change = takeChange(say)) {
      GroupFile group = GroupFile.read(layout);
      startSupervisor(Optional.empty(), say);
      for (String name : Member.stopOrder(group)) {
        if (!servers.contains(name)) continue;
        List<String> left = new Stop(processes, time).inOrder(List.of(name), say);
        if (!left.isEmpty())
          throw new RefusedException(
              Refusal.of(RefusalCode.WRONG_STATE, name + " does not stop")
                  .attempted("restart " + name)
                  .found("still running: " + String.join(", ", left))
                  .next("see %s, and run the command again".formatted(layout.log(name))));
        awaitServing(group, name, opening, say);
      }
    }
  }

  private void awaitServing(GroupFile group, String server, Opening opening, Consumer<String> say)
      throws IOException, InterruptedException, RefusedException {
    GroupFile alone =
        group.with(group.servers().stream().filter(one -> one.name().equals(server)).toList());
    Readiness readiness =
        new Readiness(layout, alone, opening.servers(group), () -> opening.runs(group), time);
    readiness.servers(_ -> true, say);
    if (!alone.servers(Role.WORKER).isEmpty()) readiness.polled(_ -> {});
  }

  /** Whether any of the group's processes is running. */
  public boolean lives(GroupFile group) {
    return processes.find(Member.SUPERVISOR).isPresent()
        || Member.stopOrder(group).stream().anyMatch(name -> processes.find(name).isPresent());
  }

  /**
   * Stops the supervisor, then all other processes in order.
   *
   * @return processes that are still running, such as "s0 (pid 4711)"
   */
  public List<String> down(Consumer<String> say)
      throws IOException, InterruptedException, RefusedException {
    GroupFile group = GroupFile.read(layout);
    try (DirectoryLock change = takeChange(say)) {
      Stop stop = new Stop(processes, time);
      List<String> left = new ArrayList<>(stop.inOrder(List.of(Member.SUPERVISOR), say));
      left.addAll(stop.inOrder(Member.stopOrder(group), say));
      return left;
    }
  }

  /** Kills all the group's processes immediately. Used to clean up after a demo was killed. */
  public void kill() throws IOException, InterruptedException {
    List<String> names = new ArrayList<>(List.of(Member.SUPERVISOR));
    if (layout.exists()) names.addAll(Member.stopOrder(GroupFile.read(layout)));
    for (String name : names) kill(name);
  }

  /** Kills one process. The supervisor restarts it, unless its files are lost or stale. */
  public void kill(String name) throws IOException, InterruptedException {
    Stop stop = new Stop(processes, time);
    for (ProcessIdentity process : processes.findAll(name)) stop.kill(process);
  }

  /** The running process with this name: a server name, "temporal" or "supervisor". */
  public Optional<ProcessIdentity> process(String name) {
    return processes.find(name);
  }
}
