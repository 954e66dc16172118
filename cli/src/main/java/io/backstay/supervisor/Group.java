package io.backstay.supervisor;

import io.backstay.authority.PeerUri;
import io.backstay.authority.Pem;
import io.backstay.device.SmallFile;
import io.backstay.failure.SimulatedFailure;
import io.backstay.group.GroupFile;
import io.backstay.group.GroupFiles;
import io.backstay.group.GroupOptions;
import io.backstay.group.GroupPlace;
import io.backstay.group.Launch;
import io.backstay.group.Layout;
import io.backstay.group.MachineCertificates;
import io.backstay.group.Member;
import io.backstay.group.OwnDirectory;
import io.backstay.group.Roster;
import io.backstay.group.ServerDirectory;
import io.backstay.group.Setup;
import io.backstay.group.TemporalServer;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.seam.Time;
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
 * Starts and stops the group of one directory on this machine (rule K8). Both operations are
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

  /**
   * Creates the connections to the group's servers and to Temporal, after the operator's
   * certificate exists.
   */
  public interface Opening {
    Servers servers(GroupFile group) throws IOException;

    /**
     * @throws UnreachableException if nobody listens where Temporal should be
     */
    Runs runs(GroupFile group) throws UnreachableException;

    /**
     * Connects to a server at its address, even if the catalog does not know it.
     *
     * @return the certificate that it shows
     */
    X509Certificate certificate(GroupFile group, ServerRecord server)
        throws IOException, InterruptedException;

    default void requireReachable(GroupFile group, ServerRecord server)
        throws IOException, InterruptedException {
      certificate(group, server);
    }

    /** Where a catalog of the group answers, although that of this host does not run. */
    Optional<String> otherCatalog(GroupFile group) throws IOException, InterruptedException;
  }

  /**
   * Creates missing files, starts missing processes, and returns when all of them serve.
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
      if (setup.wouldMove(options) && lives(GroupFile.read(layout))) throw stillRuns();
      // The old supervisor knows only the former servers. It ends before the group changes, so
      // there is never a supervisor that keeps fewer servers than the group has. The servers
      // continue.
      if (setup.wouldAdd(options) || isSupervisorOld()) endSupervisor(say);
      GroupFile group = setup.make(options);
      new MachineCertificates(layout, group).requireValid(time.now());
      Optional<LostCatalog.Lost> lost = new LostCatalog(layout, group).look();
      if (lost.isPresent()) throw new RefusedException(lost.get().why());
      requireNotReplaced(group, opening);
      // A supervisor without a record belongs to a group whose directory was deleted, and may end
      // now.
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
      if (!missing.isEmpty()) throw new RefusedException(missing.values().iterator().next());
      return group;
    }
  }

  private void requireServers(GroupFile group) throws RefusedException {
    if (!group.isOfOperator()) return;
    throw new RefusedException(
        Refusal.of(RefusalCode.WRONG_STATE, "there is nothing to start")
            .attempted("start the group in " + layout.directory())
            .found("an operator's keys, and no servers")
            .next(
                "start the servers on their hosts, such as: ssh %s backstay up"
                    .formatted(group.catalog().host())));
  }

  /**
   * While this host was away, another one may have taken over. Two catalogs would both give orders
   * (rule N8).
   */
  private void requireNotReplaced(GroupFile group, Opening opening)
      throws IOException, InterruptedException, RefusedException {
    boolean hasOthers = group.hosts().filter(its -> !its.given().isEmpty()).isPresent();
    if (!hasOthers || !group.isOfFirstHost() || lives(group)) return;
    Optional<String> other = opening.otherCatalog(group);
    if (other.isEmpty()) return;
    throw new RefusedException(
        Refusal.of(RefusalCode.WRONG_STATE, "another host took over from this one")
            .attempted("start the group in " + layout.directory())
            .found("the catalog of the group is at %s now".formatted(other.get()))
            .next(
                "to use this host again, move %s away and keep it; then there: backstay host invite %s --storages 1. Until then, the disks of this host are not backed up"
                    .formatted(layout.directory(), group.node())));
  }

  private RefusedException stillRuns() {
    return new RefusedException(
        Refusal.of(
                RefusalCode.WRONG_STATE,
                "servers can get another address only while they are stopped")
            .attempted("announce another address for the group in " + layout.directory())
            .found("the group runs")
            .next("stop it first: backstay down; then give this command again"));
  }

  /**
   * Announces another address of this host, the first one, while its servers run (rule N6). They
   * listen at all addresses.
   */
  public GroupFile announce(String address, Opening opening, Consumer<String> say)
      throws IOException, InterruptedException, RefusedException {
    try (DirectoryLock change = takeChange(say);
        Setup setup = new Setup(layout, time)) {
      GroupFile group = setup.make(GroupOptions.DEFAULT.at(address));
      seed(group, opening.servers(group));
      // The supervisor starts them again. They read the address of Temporal only then.
      List<String> workers = group.servers(Role.WORKER).stream().map(ServerRecord::name).toList();
      new Stop(processes, time).inOrder(workers, say);
      for (String worker : workers) awaitServing(group, worker, opening, say);
      return group;
    }
  }

  /**
   * Writes the files for this host's servers in the group of another host. {@link #up} starts the
   * servers.
   *
   * @param joined with all servers of this host
   */
  public void join(GroupFile joined, Consumer<String> say)
      throws IOException, InterruptedException, RefusedException {
    try (DirectoryLock change = takeChange(say)) {
      endSupervisor(say); // The next supervisor knows all servers.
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
   * Chooses names for servers of another host. No server here will get one of them.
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
   * Stops a Temporal server of an earlier version, and the workers with it, because they would not
   * find the new one.
   */
  private void endOldTemporal(GroupFile group, Consumer<String> say) throws InterruptedException {
    if (processes.find(Member.TEMPORAL).isEmpty()) return;
    List<String> names =
        new ArrayList<>(group.servers(Role.WORKER).stream().map(ServerRecord::name).toList());
    names.add(Member.TEMPORAL);
    new Stop(processes, time).inOrder(names, say);
  }

  /** Asks Temporal while no worker of this host runs. */
  public interface Idle {
    boolean isIdle() throws IOException, InterruptedException, RefusedException;
  }

  /**
   * Chooses another Temporal server for the group (rule N10). {@link #up} then starts the workers
   * again.
   *
   * @param authority PEM, of that server
   * @param former whether nothing runs at the former server
   * @return false if something does, so nothing changed
   */
  public boolean useTemporal(
      GroupFile.TemporalPlace place, byte[] authority, Idle former, Consumer<String> say)
      throws IOException, InterruptedException, RefusedException {
    try (DirectoryLock change = takeChange(say)) {
      GroupFile group = GroupFile.read(layout);
      endSupervisor(say); // The next supervisor does not start the former server again.
      boolean isIdle = false;
      try {
        Stop stop = new Stop(processes, time);
        stop.inOrder(group.servers(Role.WORKER).stream().map(ServerRecord::name).toList(), say);
        isIdle = former.isIdle();
        if (!isIdle) return false;
        if (group.temporal().embedded()) stop.inOrder(List.of(Member.TEMPORAL), say);
        SmallFile.replace(layout.clusterAuthority(), authority);
        group.with(place).write(layout);
        return true;
      } finally {
        if (!isIdle) startSupervisor(Optional.empty(), say);
      }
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

  /** Does not wait for a server that 'backstay test' stopped (rule P18). */
  private Set<String> stoppedByTest(Consumer<String> say) throws IOException {
    Set<String> stopped = new TreeSet<>();
    for (SimulatedFailure one : layout.simulatedFailures().at(time.now())) {
      if (one.kind() != SimulatedFailure.Kind.SERVER) continue;
      say.accept("%s until %s, by 'backstay test'".formatted(one.what(), one.until()));
      stopped.addAll(one.servers());
    }
    return stopped;
  }

  /**
   * Finds or builds the Temporal server that {@link #up} starts.
   *
   * @throws RefusedException {@code unreachable} if there is none
   */
  public void requireTemporal() throws IOException, InterruptedException, RefusedException {
    layout.make();
    new TemporalServer(layout, launch).require();
  }

  private DirectoryLock takeChange(Consumer<String> say)
      throws IOException, InterruptedException, RefusedException {
    long deadline = time.nanos() + CHANGE_MAX.toNanos();
    boolean said = false;
    while (true) {
      Optional<DirectoryLock> lock = DirectoryLock.tryTake(layout.changeLock());
      if (lock.isPresent()) return lock.get();
      if (!said) say.accept("another backstay is starting or stopping this group; waiting for it");
      said = true;
      if (time.nanos() - deadline > 0) throw busy();
      time.sleep(LOOK_EVERY);
    }
  }

  private RefusedException busy() {
    return new RefusedException(
        Refusal.of(
                RefusalCode.ALREADY_RUNNING, "another backstay is starting or stopping this group")
            .attempted("start or stop the group in " + layout.directory())
            .found(layout.changeLock() + " is locked for " + CHANGE_MAX.toMinutes() + " minutes")
            .next("see why that command is still waiting, or end it"));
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
                .attempted("start the supervisor of " + layout.directory())
                .found(process.isAlive() ? "it is not ready" : "it ended at once")
                .next("see " + layout.printed(Member.SUPERVISOR)));
      }
      time.sleep(LOOK_EVERY);
    }
  }

  private void endSupervisor(Consumer<String> say) throws InterruptedException, RefusedException {
    List<String> left = new Stop(processes, time).inOrder(List.of(Member.SUPERVISOR), say);
    if (left.isEmpty()) return;
    throw new RefusedException(
        Refusal.of(RefusalCode.WRONG_STATE, "the supervisor does not stop")
            .attempted("change the group in " + layout.directory())
            .found(String.join(", ", left))
            .next(
                "see %s, end it, and give the command again"
                    .formatted(layout.log(Member.SUPERVISOR))));
  }

  /**
   * Whether the supervisor runs another build than this process. A new supervisor takes over all
   * servers.
   */
  private boolean isSupervisorOld() {
    return processes
        .find(Member.SUPERVISOR)
        .filter(process -> !processes.isOfThisBuild(process))
        .isPresent();
  }

  /** Checks the lock, which only a living supervisor holds. */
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
            group.servers().stream().filter(server -> !missing.contains(server.name())).toList());
    if (!group.isOfFirstHost()) {
      // The first host may be down, or may not know these servers yet.
      Readiness.reachable(layout, started, opening, time, say);
      return;
    }
    Servers servers = opening.servers(group);
    Readiness readiness = new Readiness(layout, started, servers, () -> opening.runs(group), time);
    readiness.servers(role -> role == Role.CATALOG, say);
    seed(group, servers);
    readiness.servers(role -> role != Role.CATALOG && role != Role.WORKER, say);
    readiness.temporal(say);
    readiness.servers(role -> role == Role.WORKER, say);
    readiness.polled(ignored -> {});
  }

  /**
   * Adds servers to the catalog that it does not know yet, or that have changed. Its own record is
   * the last one: from then on, only servers in the catalog belong to the group (rule N4).
   */
  private void seed(GroupFile group, Servers servers)
      throws IOException, InterruptedException, RefusedException {
    ServerRecord catalog = group.catalog();
    if (!(servers.call(catalog.name(), new Command.ReadCatalog())
        instanceof Reply.CatalogRecords records)) {
      throw new IOException(catalog.name() + " gave an unexpected answer");
    }
    for (Command permission : MovedPaths.permissions(layout, group, records))
      requireDone(servers.call(catalog.name(), permission));
    Files.deleteIfExists(layout.formerHost());
    for (ServerRecord server : group.servers().reversed()) {
      if (group.removed().contains(server.name())) continue;
      Optional<ServerRecord> known = records.server(server.name());
      // Labels that were changed since then are only in the catalog.
      ServerRecord wanted =
          known.map(its -> server.withLabels(its.labels())).orElse(server).withKey(key(server));
      if (server.role() == Role.CATALOG)
        wanted =
            wanted.withProtocol(
                known.isPresent() ? Protocol.inUse(records.servers()) : Protocol.VERSION_MAX);
      if (known.equals(Optional.of(wanted))) continue;
      long version = records.serverVersions().getOrDefault(server.name(), 0L);
      requireDone(servers.call(catalog.name(), new Command.WriteServer(wanted, version)));
    }
  }

  private String key(ServerRecord server) throws IOException {
    Path file = layout.certificates().resolve(server.name() + ".crt");
    return PeerUri.key(Pem.certificate(Files.readAllBytes(file), file.toString()));
  }

  private static void requireDone(Reply reply) throws RefusedException {
    if (reply instanceof Reply.Refused refused) throw new RefusedException(refused.refusal());
  }

  /**
   * Takes a server out of the group (rule R9).
   *
   * @return processes that are still running, such as "s0 (pid 4711)"
   * @throws RefusedException if something depends on it
   */
  public List<String> remove(String server, Servers servers, Consumer<String> say)
      throws IOException, InterruptedException, RefusedException {
    try (DirectoryLock change = takeChange(say)) {
      return new ServerRemoval(layout, new Stop(processes, time)).remove(server, servers, say);
    }
  }

  /**
   * Stops servers one after the other. The supervisor starts each of them again, with the newest
   * build.
   *
   * @param servers their names, in any order
   * @throws RefusedException if one does not stop, or does not serve again in time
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
                  .next("see %s, and give the command again".formatted(layout.log(name))));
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

  /** Whether any process of the group lives. */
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

  /**
   * Kills every process of the group without a request to stop, to clean up after a killed demo.
   */
  public void kill() throws IOException, InterruptedException {
    List<String> names = new ArrayList<>(List.of(Member.SUPERVISOR));
    if (layout.exists()) names.addAll(Member.stopOrder(GroupFile.read(layout)));
    for (String name : names) kill(name);
  }

  /** Kills one process. The supervisor starts it again, unless its files are lost or old. */
  public void kill(String name) throws IOException, InterruptedException {
    Stop stop = new Stop(processes, time);
    for (ProcessIdentity process : processes.findAll(name)) stop.kill(process);
  }

  /** The running process of a server, or of "temporal" or "supervisor". */
  public Optional<ProcessIdentity> process(String name) {
    return processes.find(name);
  }
}
