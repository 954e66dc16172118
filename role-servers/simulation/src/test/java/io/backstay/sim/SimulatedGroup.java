package io.backstay.sim;

import io.backstay.archive.ArchiveService;
import io.backstay.archive.PooledArchive;
import io.backstay.catalog.CatalogService;
import io.backstay.model.LogFullPolicy;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.nbd.Export;
import io.backstay.nbd.MemoryEndpoint;
import io.backstay.proxy.ProxyService;
import io.backstay.seam.BufferPool;
import io.backstay.seam.Directory;
import io.backstay.seam.Env;
import io.backstay.server.GroupDialer;
import io.backstay.server.GroupKeys;
import io.backstay.server.GroupVerifier;
import io.backstay.server.HelloHandshake;
import io.backstay.server.PathClaimRegistry;
import io.backstay.server.RemoteServerClient;
import io.backstay.server.RoleService;
import io.backstay.server.ServerConfig;
import io.backstay.server.ServerContext;
import io.backstay.space.ReserveBackedDirectory;
import io.backstay.storage.StorageService;
import io.backstay.storage.log.LogSettings;
import io.backstay.twin.MemoryDisk;
import io.backstay.twin.MemoryNetwork;
import io.backstay.twin.MemoryWire;
import io.backstay.wire.Command;
import io.backstay.wire.Peer;
import io.backstay.wire.Reply;
import io.backstay.wire.UnreachableException;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.random.RandomGenerator;

/**
 * The servers of a group, each the real service on the disks of its host, and a supervisor that
 * restarts dead ones.
 */
public final class SimulatedGroup {
  /** A server with its own host. */
  public record Seat(String node, Role role, String name) {}

  /** A second storage, s1, receives restores. */
  static final List<Seat> WITHOUT_LOGS =
      List.of(
          new Seat("nc", Role.CATALOG, "c0"),
          new Seat("n0", Role.STORAGE, "s0"),
          new Seat("n1", Role.ARCHIVE, "a0"),
          new Seat("n2", Role.STORAGE, "s1"));

  private static final int RANGE_BYTES = 1 << 20;
  private static final int BUFFERS = 8;

  /** Small, so that a full disk sometimes uses all of it. */
  private static final long RESERVED_BYTES = 256 << 10;

  /** Only a few, because every new process allocates them. */
  private static final int BUFFERS_LOGGED = 4;

  /** More than the log between two size-triggered cuts of {@link #LOGS}, plus one pack. */
  private static final int INTERVAL_BYTES_MAX = 1 << 20;

  /** Small, so that a few writes make a long history. */
  private static final LogSettings LOGS =
      new LogSettings(
          128 << 10,
          Duration.ofSeconds(3),
          LogSettings.CUT_INTERVAL,
          LogFullPolicy.OVERFLOW,
          128 << 10);

  private static final int MEASURED_ONE_OF = 10;
  private static final long RESTART_NANOS_MAX = Duration.ofSeconds(3).toNanos();

  private final SeededScheduler scheduler;
  private final RandomGenerator random;
  private final GroupKeys keys;
  private final SimulatedProcess world = new SimulatedProcess("world");
  private final Env worldTime;
  private final MemoryWire wire;
  private final Witness witness;
  private final BiConsumer<String, String> beforeDisk;
  private RemoteServerClient operators;
  private Consumer<String> onBegin = server -> {};
  private final ServerConfig.TransferLimits transfers;
  private final MemoryDisk clients = new MemoryDisk();
  private final List<SimulatedNode> nodes = new ArrayList<>();
  private final List<SimulatedServer> servers = new ArrayList<>();
  private final Map<String, MemoryEndpoint> endpoints = new HashMap<>();

  /** Whether the group's volumes have logs. If so, its archives also serve exports. */
  private final boolean logged;

  /**
   * @param beforeDisk called with the host and the operation before each disk operation
   */
  public SimulatedGroup(
      SeededScheduler scheduler,
      GroupKeys keys,
      Witness witness,
      BiConsumer<String, String> beforeDisk,
      List<Seat> seats) {
    this.scheduler = scheduler;
    this.beforeDisk = beforeDisk;
    this.random = scheduler.splitRandom();
    this.keys = keys;
    this.witness = witness;
    this.worldTime = new SimulatedTime(scheduler, world, () -> 0);
    this.wire = new MemoryWire(worldTime);
    this.logged = seats.stream().anyMatch(seat -> seat.role() == Role.PROXY);
    this.transfers =
        new ServerConfig.TransferLimits(
            logged ? BUFFERS_LOGGED : BUFFERS,
            RANGE_BYTES << random.nextInt(3),
            5 << random.nextInt(7),
            logged && random.nextInt(4) > 0 ? 1 : 2);
    seats.forEach(this::place);
  }

  /**
   * Gives each archive a pool, if the seed is one of those with pools. Call it before the start.
   */
  public void addPools(long seed) {
    if (seed < SimulatedPool.FIRST_SEED) return;
    for (SimulatedServer server : servers)
      if (server.self().role() == Role.ARCHIVE)
        server.node().add(new SimulatedPool(server, random, beforeDisk));
  }

  private void place(Seat seat) {
    SimulatedNode node = newNode(seat.node());
    Peer self = new Peer(GroupKeys.GROUP, seat.name(), seat.role());
    servers.add(new SimulatedServer(this, node, self, life -> service(seat, life)));
  }

  private SimulatedNode newNode(String name) {
    SimulatedNode node =
        new SimulatedNode(
            name, random.nextBoolean() ? 4096 : 512, what -> beforeDisk.accept(name, what));
    nodes.add(node);
    return node;
  }

  private RoleService service(Seat seat, SimulatedServer.Life life) throws IOException {
    return switch (seat.role()) {
      case CATALOG -> catalogService(life);
      case STORAGE -> {
        MemoryEndpoint endpoint = new MemoryEndpoint();
        endpoints.put(seat.name(), endpoint);
        yield new StorageService(
            context(seat.name(), life), life.mount().sharedMemories(), endpoint, LOGS);
      }
      case PROXY -> new ProxyService(context(seat.name(), life), INTERVAL_BYTES_MAX);
      case ARCHIVE -> {
        MemoryEndpoint endpoint = new MemoryEndpoint();
        endpoints.put(seat.name(), endpoint);
        PooledArchive.Factory archive =
            context ->
                logged
                    ? new ArchiveService(context, life.mount().sharedMemories(), endpoint)
                    : new ArchiveService(context);
        ServerContext context = context(seat.name(), life);
        Optional<SimulatedPool> pool = server(seat.name()).node().pool();
        yield pool.isPresent() ? pool.get().start(context, archive) : archive.create(context);
      }
      default -> throw new IllegalArgumentException("no server is a " + seat.role());
    };
  }

  private static Directory state(SimulatedServer.Life life) throws IOException {
    return ReserveBackedDirectory.wrap(life.mount().directory(SimulatedNode.STATE), RESERVED_BYTES);
  }

  private RoleService catalogService(SimulatedServer.Life life) throws IOException {
    return new CatalogService(
        GroupKeys.GROUP, state(life), keys.catalog()::sign, life.env(), new SimpleMeterRegistry());
  }

  private ServerContext context(String name, SimulatedServer.Life life) throws IOException {
    SimulatedServer server = server(name);
    return new ServerContext(
        config(server),
        "simulation",
        state(life),
        life.mount().devices(),
        life.env(),
        new GroupDialer(
            life.network(), new HelloHandshake(GroupKeys.GROUP, name, "simulation", life.env())),
        remote(server.self(), life),
        keys.records(),
        new GroupVerifier(keys.authority(), name, server.node().name(), life.env()),
        new PathClaimRegistry(
            life.mount().directory("/machine"),
            life.mount().devices(),
            config(server),
            life.mount().directory(SimulatedNode.STATE),
            List.of()),
        new BufferPool(transfers.buffers(), RANGE_BYTES));
  }

  private ServerConfig config(SimulatedServer server) {
    return new ServerConfig(
        GroupKeys.GROUP,
        server.name(),
        server.self().role(),
        server.node().name(),
        server.address(),
        Optional.empty(),
        catalog().address(),
        SimulatedNode.STATE,
        "",
        "",
        "",
        List.of("/restore"),
        List.of("/"),
        Optional.empty(),
        transfers,
        Optional.empty(),
        Optional.empty(),
        server.node().pool().map(SimulatedPool::config));
  }

  /** Whether a new process has metrics. Only some have them, because they are slow. */
  boolean measures() {
    return !logged || random.nextInt(MEASURED_ONE_OF) == 0;
  }

  public SeededScheduler scheduler() {
    return scheduler;
  }

  public RandomGenerator random() {
    return random;
  }

  public GroupKeys keys() {
    return keys;
  }

  /** The process of the simulation itself, which has no faults. */
  public SimulatedProcess world() {
    return world;
  }

  public Env worldTime() {
    return worldTime;
  }

  public MemoryWire wire() {
    return wire;
  }

  Witness witness() {
    return witness;
  }

  public List<SimulatedNode> nodes() {
    return nodes;
  }

  public List<SimulatedServer> servers() {
    return servers;
  }

  public SimulatedServer server(String name) {
    return servers.stream().filter(server -> server.name().equals(name)).findFirst().orElseThrow();
  }

  /**
   * The export that clients of a server see now: a storage's volume or an archive's export. Empty
   * if it is not served.
   */
  public Optional<Export> export(SimulatedServer server, String name) {
    if (!server.isServing()) return Optional.empty();
    return Optional.ofNullable(endpoints.get(server.name()).export(name));
  }

  public SimulatedServer catalog() {
    return server("c0");
  }

  SimulatedServer storage() {
    return server("s0");
  }

  SimulatedServer receiver() {
    return server("s1");
  }

  SimulatedServer archive() {
    return server("a0");
  }

  /** The servers as seen by another server, which has a copy of the catalog on its own disk. */
  private RemoteServerClient remote(Peer self, SimulatedServer.Life life) throws IOException {
    GroupDialer dialer =
        new GroupDialer(
            life.network(),
            new HelloHandshake(GroupKeys.GROUP, self.name(), "simulation", life.env()));
    return new RemoteServerClient(
        GroupKeys.GROUP,
        catalog().address(),
        dialer,
        keys.records(),
        life.mount().directory("/known"),
        life.env());
  }

  /** The servers as seen by a client with this name, which has a copy of the catalog. */
  public RemoteServerClient remote(Peer self, MemoryNetwork network, Env env) {
    GroupDialer dialer =
        new GroupDialer(
            network, new HelloHandshake(GroupKeys.GROUP, self.name(), "simulation", env));
    MemoryDisk.Mount mount = clients.mount(self.name());
    try {
      return new RemoteServerClient(
          GroupKeys.GROUP,
          catalog().address(),
          dialer,
          keys.records(),
          mount.directory("/" + self.role().externalName()),
          env);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** The servers as seen by an operator. */
  public RemoteServerClient operators() {
    return operators;
  }

  /** Starts all servers and adds them to the catalog. */
  public void begin() throws IOException, InterruptedException {
    servers.forEach(SimulatedServer::start);
    Peer operator = new Peer(GroupKeys.GROUP, "operator", Role.OPERATOR);
    operators = remote(operator, new MemoryNetwork(wire, operator), worldTime);
    for (SimulatedServer server : servers) {
      ServerRecord record =
          new ServerRecord(
              server.name(), server.self().role(), server.node().name(), server.address(), "");
      while (!isEntered(operators, record)) scheduler.sleep(Duration.ofSeconds(1).toNanos());
    }
  }

  private static boolean isEntered(RemoteServerClient remote, ServerRecord record)
      throws InterruptedException {
    try {
      Reply reply = remote.call("c0", new Command.WriteServer(record, 0));
      return reply instanceof Reply.Written;
    } catch (UnreachableException e) {
      return false;
    }
  }

  /** Adds a listener for the starts of servers. */
  public void onBegin(Consumer<String> listener) {
    onBegin = listener;
  }

  public void begins(SimulatedServer server) {
    onBegin.accept(server.name());
  }

  /** Notifies the supervisor that a server died. The server is restarted after a while. */
  void died(SimulatedServer server) {
    long delay = random.nextLong(1_000_000, RESTART_NANOS_MAX);
    scheduler.at(scheduler.nanos() + delay, server::start);
  }

  public void say(String what) {
    scheduler.trace().line(scheduler.nanos(), "world", what);
  }
}
