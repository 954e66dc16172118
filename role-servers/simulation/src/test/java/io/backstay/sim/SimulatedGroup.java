package io.backstay.sim;

import io.backstay.archive.ArchiveService;
import io.backstay.archive.PooledArchive;
import io.backstay.archive.encryption.ArchiveEncryption;
import io.backstay.catalog.CatalogService;
import io.backstay.fake.MemoryDisk;
import io.backstay.fake.MemoryNetwork;
import io.backstay.fake.MemoryNetworkFabric;
import io.backstay.model.BackstayException;
import io.backstay.model.LogFullPolicy;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.nbd.Export;
import io.backstay.nbd.MemoryEndpoint;
import io.backstay.pki.ArchiveKey;
import io.backstay.platform.BufferPool;
import io.backstay.platform.Directory;
import io.backstay.platform.Env;
import io.backstay.proxy.ProxyService;
import io.backstay.server.FixedGroupKeys;
import io.backstay.server.GroupDialer;
import io.backstay.server.GroupSignatureVerifier;
import io.backstay.server.HelloHandshake;
import io.backstay.server.PathClaimRegistry;
import io.backstay.server.RemoteServerClient;
import io.backstay.server.RoleService;
import io.backstay.server.ServerConfig;
import io.backstay.server.ServerContext;
import io.backstay.space.ReserveBackedDirectory;
import io.backstay.storage.StorageService;
import io.backstay.storage.log.LogSettings;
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
  public record ServerSpec(String host, Role role, String name) {}

  /** A second storage, s1, receives restores. */
  static final List<ServerSpec> WITHOUT_LOGS =
      List.of(
          new ServerSpec("nc", Role.CATALOG, "c0"),
          new ServerSpec("n0", Role.STORAGE, "s0"),
          new ServerSpec("n1", Role.ARCHIVE, "a0"),
          new ServerSpec("n2", Role.STORAGE, "s1"));

  /** Add {@link SimulatedPool#FIRST_SEED} for encrypted pools. */
  public static final long FIRST_ENCRYPTED_SEED = 50_000_000;

  private static final int RANGE_BYTES = 1 << 20;
  private static final int BUFFERS = 8;

  /** Small, so that a full disk sometimes uses all of it. */
  private static final long RESERVED_BYTES = 256 << 10;

  /** So few that most histories have both bundles and loose diffs. */
  private static final int DIFFS_PER_BUNDLE = 3;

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
  private final FixedGroupKeys keys;
  private final SimulatedProcess worldProcess = new SimulatedProcess("world");
  private final Env worldEnv;
  private final MemoryNetworkFabric wire;
  private final RpcObserver observer;
  private final BiConsumer<String, String> beforeDisk;
  private RemoteServerClient operatorClient;
  private Consumer<String> onServerStart = server -> {};
  private final ServerConfig.TransferLimits transfers;
  private final MemoryDisk clients = new MemoryDisk();
  private final List<SimulatedHost> hosts = new ArrayList<>();
  private final List<SimulatedServer> servers = new ArrayList<>();
  private final Map<String, MemoryEndpoint> endpoints = new HashMap<>();

  /** Whether the group's volumes have logs. If so, its archives also serve exports. */
  private final boolean logged;

  /**
   * @param beforeDisk called with the host and the operation before each disk operation
   */
  public SimulatedGroup(
      SeededScheduler scheduler,
      FixedGroupKeys keys,
      RpcObserver observer,
      BiConsumer<String, String> beforeDisk,
      List<ServerSpec> seats) {
    this.scheduler = scheduler;
    this.beforeDisk = beforeDisk;
    this.random = scheduler.splitRandom();
    this.keys = keys;
    this.observer = observer;
    this.worldEnv = new SimulatedEnv(scheduler, worldProcess, () -> 0);
    this.wire = new MemoryNetworkFabric(worldEnv);
    this.logged = seats.stream().anyMatch(serverSpec -> serverSpec.role() == Role.PROXY);
    this.transfers =
        new ServerConfig.TransferLimits(
            logged ? BUFFERS_LOGGED : BUFFERS,
            RANGE_BYTES << random.nextInt(3),
            5 << random.nextInt(7),
            logged && random.nextInt(4) > 0 ? 1 : 2);
    seats.forEach(this::place);
  }

  /** Gives each archive a key and a pool, if the seed calls for them. Call it before the start. */
  public void configureArchives(long seed) {
    for (SimulatedServer server : servers)
      if (server.self().role() == Role.ARCHIVE
          && seed % SimulatedPool.FIRST_SEED >= FIRST_ENCRYPTED_SEED)
        server.host().encryptWith(ArchiveKey.generate(random));
    if (seed < SimulatedPool.FIRST_SEED) return;
    for (SimulatedServer server : servers)
      if (server.self().role() == Role.ARCHIVE)
        server.host().add(new SimulatedPool(server, random, beforeDisk));
  }

  private void place(ServerSpec serverSpec) {
    SimulatedHost host = newHost(serverSpec.host());
    Peer self = new Peer(FixedGroupKeys.GROUP, serverSpec.name(), serverSpec.role());
    servers.add(
        new SimulatedServer(this, host, self, incarnation -> service(serverSpec, incarnation)));
  }

  private SimulatedHost newHost(String name) {
    SimulatedHost host =
        new SimulatedHost(
            name,
            random.nextBoolean() ? 4096 : 512,
            operation -> beforeDisk.accept(name, operation));
    hosts.add(host);
    return host;
  }

  private RoleService service(ServerSpec serverSpec, SimulatedServer.Incarnation incarnation)
      throws IOException {
    return switch (serverSpec.role()) {
      case CATALOG -> catalogService(incarnation);
      case STORAGE -> {
        MemoryEndpoint endpoint = new MemoryEndpoint();
        endpoints.put(serverSpec.name(), endpoint);
        yield new StorageService(
            context(serverSpec.name(), incarnation),
            incarnation.mount().sharedMemoryStore(),
            endpoint,
            LOGS);
      }
      case PROXY -> new ProxyService(context(serverSpec.name(), incarnation), INTERVAL_BYTES_MAX);
      case ARCHIVE -> {
        MemoryEndpoint endpoint = new MemoryEndpoint();
        endpoints.put(serverSpec.name(), endpoint);
        ArchiveEncryption encryption =
            new ArchiveEncryption(server(serverSpec.name()).host().key());
        PooledArchive.ArchiveServiceFactory archive =
            context ->
                logged
                    ? new ArchiveService(
                            encryption.open(context),
                            incarnation.mount().sharedMemoryStore(),
                            endpoint)
                        .withDiffsPerBundle(DIFFS_PER_BUNDLE)
                    : new ArchiveService(encryption.open(context));
        ServerContext context = context(serverSpec.name(), incarnation);
        Optional<SimulatedPool> pool = server(serverSpec.name()).host().pool();
        try {
          yield pool.isPresent() ? pool.get().start(context, archive) : archive.create(context);
        } catch (BackstayException e) {
          throw new AssertionError(e);
        }
      }
      default -> throw new IllegalArgumentException("no server is a " + serverSpec.role());
    };
  }

  private static Directory state(SimulatedServer.Incarnation incarnation) throws IOException {
    return ReserveBackedDirectory.wrap(
        incarnation.mount().directory(SimulatedHost.STATE), RESERVED_BYTES);
  }

  private RoleService catalogService(SimulatedServer.Incarnation incarnation) throws IOException {
    return new CatalogService(
        FixedGroupKeys.GROUP,
        state(incarnation),
        keys.catalogSigner()::sign,
        incarnation.env(),
        new SimpleMeterRegistry());
  }

  private ServerContext context(String name, SimulatedServer.Incarnation incarnation)
      throws IOException {
    SimulatedServer server = server(name);
    return new ServerContext(
        config(server),
        "simulation",
        state(incarnation),
        incarnation.mount().devices(),
        incarnation.env(),
        new GroupDialer(
            incarnation.network(),
            new HelloHandshake(FixedGroupKeys.GROUP, name, "simulation", incarnation.env())),
        remoteClient(server.self(), incarnation),
        keys.recordVerifier(),
        new GroupSignatureVerifier(
            keys.signatureVerifier(), name, server.host().name(), incarnation.env()),
        new PathClaimRegistry(
            incarnation.mount().directory("/machine"),
            incarnation.mount().devices(),
            config(server),
            incarnation.mount().directory(SimulatedHost.STATE),
            List.of()),
        new BufferPool(transfers.buffers(), RANGE_BYTES));
  }

  private ServerConfig config(SimulatedServer server) {
    return new ServerConfig(
        FixedGroupKeys.GROUP,
        server.name(),
        server.self().role(),
        server.host().name(),
        server.address(),
        Optional.empty(),
        catalog().address(),
        SimulatedHost.STATE,
        "",
        "",
        "",
        List.of("/restore"),
        List.of("/"),
        Optional.empty(),
        transfers,
        Optional.empty(),
        Optional.empty(),
        server.host().pool().map(SimulatedPool::config),
        Optional.empty());
  }

  /** Whether a new process has metrics. Only some have them, because they are slow. */
  boolean shouldEnableMetrics() {
    return !logged || random.nextInt(MEASURED_ONE_OF) == 0;
  }

  public SeededScheduler scheduler() {
    return scheduler;
  }

  public RandomGenerator random() {
    return random;
  }

  public FixedGroupKeys keys() {
    return keys;
  }

  /** The process of the simulation itself, which has no faults. */
  public SimulatedProcess worldProcess() {
    return worldProcess;
  }

  public Env worldEnv() {
    return worldEnv;
  }

  public MemoryNetworkFabric wire() {
    return wire;
  }

  RpcObserver observer() {
    return observer;
  }

  public List<SimulatedHost> hosts() {
    return hosts;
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
  private RemoteServerClient remoteClient(Peer self, SimulatedServer.Incarnation incarnation)
      throws IOException {
    GroupDialer dialer =
        new GroupDialer(
            incarnation.network(),
            new HelloHandshake(FixedGroupKeys.GROUP, self.name(), "simulation", incarnation.env()));
    return new RemoteServerClient(
        FixedGroupKeys.GROUP,
        catalog().address(),
        dialer,
        keys.recordVerifier(),
        incarnation.mount().directory("/known"),
        incarnation.env());
  }

  /** The servers as seen by a client with this name, which has a copy of the catalog. */
  public RemoteServerClient remoteClient(Peer self, MemoryNetwork network, Env env) {
    GroupDialer dialer =
        new GroupDialer(
            network, new HelloHandshake(FixedGroupKeys.GROUP, self.name(), "simulation", env));
    MemoryDisk.Mount mount = clients.mount(self.name());
    try {
      return new RemoteServerClient(
          FixedGroupKeys.GROUP,
          catalog().address(),
          dialer,
          keys.recordVerifier(),
          mount.directory("/" + self.role().externalName()),
          env);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** The servers as seen by an operator. */
  public RemoteServerClient operatorClient() {
    return operatorClient;
  }

  /** Starts all servers and adds them to the catalog. */
  public void start() throws IOException, InterruptedException {
    servers.forEach(SimulatedServer::start);
    Peer operator = new Peer(FixedGroupKeys.GROUP, "operator", Role.OPERATOR);
    operatorClient = remoteClient(operator, new MemoryNetwork(wire, operator), worldEnv);
    for (SimulatedServer server : servers) {
      ServerRecord record =
          new ServerRecord(
              server.name(), server.self().role(), server.host().name(), server.address(), "");
      while (!isEntered(operatorClient, record)) scheduler.sleep(Duration.ofSeconds(1).toNanos());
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
  public void onServerStart(Consumer<String> listener) {
    onServerStart = listener;
  }

  public void notifyStarted(SimulatedServer server) {
    onServerStart.accept(server.name());
  }

  /** Notifies the supervisor that a server died. The server is restarted after a while. */
  void notifyDied(SimulatedServer server) {
    long delay = random.nextLong(1_000_000, RESTART_NANOS_MAX);
    scheduler.scheduleAt(scheduler.nanos() + delay, server::start);
  }

  public void trace(String what) {
    scheduler.trace().addLine(scheduler.nanos(), "world", what);
  }
}
