package io.backstay.server;

import io.backstay.authority.PeerUri;
import io.backstay.authority.Pem;
import io.backstay.authority.SignatureVerifier;
import io.backstay.model.BackstayException;
import io.backstay.model.CatalogVersion;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.model.SignedContent;
import io.backstay.net.HttpPageServer;
import io.backstay.net.NettyNetwork;
import io.backstay.net.TlsCredentials;
import io.backstay.pki.CertificateAuthority;
import io.backstay.pki.CertificateFiles;
import io.backstay.pki.KitTrailer;
import io.backstay.platform.Directory;
import io.backstay.platform.Env;
import io.backstay.platform.PeriodicTask;
import io.backstay.platform.TaskFailure;
import io.backstay.space.DiskUsageMonitor;
import io.backstay.wire.CatalogCopyStatus;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Cbor;
import io.backstay.wire.Channel;
import io.backstay.wire.Command;
import io.backstay.wire.CrashSeries;
import io.backstay.wire.CrashStatus;
import io.backstay.wire.EncryptionInfo;
import io.backstay.wire.Membership;
import io.backstay.wire.Network;
import io.backstay.wire.Peer;
import io.backstay.wire.ProtocolVersion;
import io.backstay.wire.Reply;
import io.backstay.wire.UnreachableException;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Tags;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Everything in a server process except the role: network, certificates, metrics, access to the
 * catalog. The command line opens a ServerProcess, creates the role from its parts, and starts
 * serving.
 *
 * <pre>
 *   try (ServerProcess process = ServerProcess.open(config, software, directory, time)) {
 *     RoleService role = ... process.dialer(), process.authority(), process.metrics() ...
 *     process.serve(role);
 *     process.awaitStop();
 *   }
 * </pre>
 *
 * <p>The process answers /health at once, and other requests once the role has started. It shuts
 * down in reverse order: it stops accepting connections, stops the role in a steady state, and then
 * closes the connections and the network.
 */
public final class ServerProcess implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(ServerProcess.class);

  private static final Duration CATALOG_INTERVAL = Duration.ofSeconds(10);

  /** With several nodes, nodes and workers must notice quickly that Temporal has moved. */
  private static final Duration REPLICATED_INTERVAL = Duration.ofSeconds(2);

  /** The catalog's member list is local, so the catalog can check it often. */
  private static final Duration CATALOG_ITSELF_INTERVAL = Duration.ofSeconds(1);

  /**
   * A file in the catalog's directory, read by the Temporal server on the same host. See
   * deployment/temporal/roster.go.
   */
  public static final String TEMPORAL_MEMBERS = "temporal-members";

  /**
   * A file in a catalog node's directory with the {@link io.backstay.model.ActiveTemporalHost} in
   * JSON. The supervisor starts and stops Temporal accordingly.
   */
  public static final String ACTIVE_HOST = "active-host";

  /** A file in a server's directory with an invitation for the supervisor. */
  public static final String INVITATION = "invitation";

  /** The newest recovery kit of the group, in the directory of a server. */
  public static final String KIT_FILE = "recovery.kit";

  private static final int DELAYED_MAX = 10;

  private final ServerConfig config;
  private final String software;
  private final Env env;
  private final Instant started;
  private final Directory directory;
  private final OperatorKeyStore operators;
  private final NettyNetwork network;
  private final Network reached;
  private final GroupSignatureVerifier verifier;
  private final HelloHandshake hello;
  private final GroupDialer dialer;
  private final RemoteServerClient serverClient;
  private final ServerMetrics metrics;
  private final DiskUsageMonitor ownDisk;
  private final Optional<DiskUsageMonitor> poolDisks;
  private final ClonedHostDetector hostDetector;
  private final CloneHeartbeatSender heartbeatSender;
  private final Optional<HttpPageServer> health;
  private final AtomicReference<ServerPhase> phase = new AtomicReference<>(ServerPhase.STARTING);
  private final CountDownLatch stopped = new CountDownLatch(1);
  private final List<PeriodicTask> tasks = new CopyOnWriteArrayList<>();
  private volatile Optional<ConnectionAcceptor> acceptor = Optional.empty();
  private volatile Optional<RoleService> service = Optional.empty();

  /** Used only by the thread that polls the catalog. */
  private final Map<String, String> published = new HashMap<>();

  private volatile Optional<Long> generation = Optional.empty();

  private volatile AuditLog auditLog = AuditLog.NONE;
  private volatile Supplier<List<CrashSeries>> crashes = List::of;
  private volatile Optional<Supplier<EncryptionInfo>> encryption = Optional.empty();
  private volatile Optional<BackstayException> failure = Optional.empty();

  private ServerProcess(
      ServerConfig config,
      String software,
      NettyNetwork network,
      Network reached,
      Directory directory,
      Env env)
      throws IOException {
    this.config = config;
    this.software = software;
    this.env = env;
    this.started = env.now();
    this.directory = directory;
    this.operators = new OperatorKeyStore(directory);
    this.network = network;
    this.reached = reached;
    SignatureVerifier ca =
        SignatureVerifier.load(config.group(), Path.of(config.caFile()))
            .restrictedToOperators(operators);
    this.verifier = new GroupSignatureVerifier(ca, config.name(), config.host(), env);
    this.hello =
        new HelloHandshake(config.group(), config.name(), software, new CatalogGroupState(), env);
    this.dialer = new GroupDialer(reached, hello);
    this.serverClient =
        new RemoteServerClient(config.group(), config.catalog(), dialer, verifier, directory, env);
    this.metrics = new ServerMetrics(config, this::certificateDaysLeft);
    Tags own = config.pool().isEmpty() ? Tags.empty() : Tags.of("store", "directory");
    this.ownDisk =
        DiskUsageMonitor.start(() -> Optional.of(directory), env, metrics.registry(), own);
    this.poolDisks =
        config
            .pool()
            .map(_ ->
                DiskUsageMonitor.start(
                    this::poolRoot, env, metrics.registry(), Tags.of("store", "pool")));
    this.hostDetector = new ClonedHostDetector(env);
    this.heartbeatSender =
        new CloneHeartbeatSender(
            directory,
            Files.readString(Path.of(config.keyFile())),
            this::heartbeatRecipients,
            serverClient::callServer,
            env);
    Gauge.builder("backstay.payload.buffers", network, NettyNetwork::payloadBuffersInUse)
        .description("receive buffers that are still in use")
        .register(metrics.registry());
    Gauge.builder("backstay.tasks.failing", () -> failingTasks().size())
        .description("background tasks that keep failing or hang, and recently crashed threads")
        .register(metrics.registry());
    this.health =
        config.metricsListen().isEmpty()
            ? Optional.empty()
            : Optional.of(
                HealthEndpoint.open(
                    network, config.metricsListen().get(), metrics::scrape, phase::get));
  }

  /**
   * Reads the certificates and opens the metrics endpoint; no other requests are answered yet.
   *
   * @param software display name, such as "backstay 0.1.0"
   * @param directory the server's directory, which holds the copy of the catalog; other parts may
   *     use it too
   * @throws IOException naming the missing or invalid file or address
   */
  public static ServerProcess open(
      ServerConfig config, String software, Directory directory, Env env) throws IOException {
    return open(config, software, directory, network -> network, env);
  }

  /**
   * Like the other {@code open}, but wraps the network to simulate faults.
   *
   * @param through wraps the real network for connections to other servers
   */
  public static ServerProcess open(
      ServerConfig config,
      String software,
      Directory directory,
      UnaryOperator<Network> through,
      Env env)
      throws IOException {
    NettyNetwork network = new NettyNetwork(credentials(config), env);
    boolean opened = false;
    try {
      ServerProcess process =
          new ServerProcess(config, software, network, through.apply(network), directory, env);
      opened = true;
      return process;
    } finally {
      if (!opened) network.close();
    }
  }

  /** The server's credentials files. */
  public static TlsCredentials credentials(ServerConfig config) {
    return new TlsCredentials(
        config.group(),
        Path.of(config.certificateFile()),
        Path.of(config.keyFile()),
        Path.of(config.caFile()));
  }

  /** Lets other servers see the commands that were run on this host. */
  public void setAuditLog(AuditLog log) {
    auditLog = log;
  }

  /** Makes this server report crashes of the processes on its host. */
  public void setCrashReportSupplier(Supplier<List<CrashSeries>> onHost) {
    crashes = onHost;
    Gauge.builder("backstay.server.crashes", this::countCrashes)
        .description("crashes since this server last stopped cleanly or ran for a full day")
        .register(metrics.registry());
  }

  private int countCrashes() {
    return crashes.get().stream()
        .filter(series ->
            series.server().equals(config.name())
                && series.cause() != CrashSeries.Cause.FAILED_START)
        .mapToInt(CrashSeries::count)
        .sum();
  }

  /** The server's directory, which contains that of the role. */
  public Directory directory() {
    return directory;
  }

  public Dialer dialer() {
    return dialer;
  }

  /** Checks records and grants against the group's CA. */
  public GroupSignatureVerifier verifier() {
    return verifier;
  }

  /** All servers of the group by name, and the newest copy of the catalog. */
  public RemoteServerClient serverClient() {
    return serverClient;
  }

  /** Like {@link #verifier}, but also refuses new records from removed catalog nodes. */
  public RecordVerifier recordVerifier() {
    return new CurrentSignerVerifier(verifier, serverClient::cachedCatalog);
  }

  /** Makes a worker name its generation of Temporal in each Hello. */
  public void setWorkerGeneration(long itsGeneration) {
    generation = Optional.of(itsGeneration);
  }

  /** The number of operators that this server accepts. */
  public int operatorCount() {
    return operators.operatorCount();
  }

  public MeterRegistry metrics() {
    return metrics.registry();
  }

  /** Tests whether a key belongs to a current operator. Used by all listeners. */
  public Predicate<String> operatorKeyFilter() {
    return operators;
  }

  /** The address of /metrics, /health and /ready, with the actual port. */
  public Optional<String> metricsAddress() {
    return health.map(HttpPageServer::address);
  }

  /**
   * Starts the role and then accepts connections for it.
   *
   * @return the listening address host:port, with the actual port
   * @throws BackstayException if this server is an older clone and the original is running on
   *     another host
   */
  public String serve(RoleService role)
      throws IOException, InterruptedException, BackstayException {
    service = Optional.of(role);
    role.registerMetrics(metrics.registry());
    Gauge.builder("backstay.work.delayed", () -> role.delayedWork().size())
        .description(
            "operations and exports that are delayed because the server crashed" + " repeatedly")
        .register(metrics.registry());
    // The catalog needs its own state to find the other hosts, so start it first.
    if (config.role() == Role.CATALOG) role.start();
    sendHeartbeat();
    if (config.role() != Role.CATALOG) role.start();
    Network.Listener listener = reached.listen(config.listen());
    ConnectionAcceptor taking =
        new ConnectionAcceptor(
            listener, hello, role, new ProcessRequestHandler(role), metrics.registry(), env);
    acceptor = Optional.of(taking);
    taking.start();
    markReady();
    tasks.add(
        new PeriodicTask(
                env, "follow the catalog", this::refreshInterval, () -> refreshCatalog(taking))
            .start());
    tasks.add(
        new PeriodicTask(env, "send a heartbeat", CloneHeartbeatSender.INTERVAL, this::heartbeat)
            .start());
    LOG.info(
        "{} {} of group {} is listening on {}",
        config.role().externalName(),
        config.name(),
        config.group(),
        taking.address());
    return taking.address();
  }

  /**
   * Keeps the copy of the catalog up to date, so that the group knows the catalog's newest state
   * and detects a rollback to an older copy. Disconnects servers that were removed from the
   * catalog.
   */
  private void refreshCatalog(ConnectionAcceptor taking) throws IOException, InterruptedException {
    try {
      if (keepsCopy()) serverClient.fetchCatalog();
    } catch (UnreachableException e) {
      LOG.debug("the catalog cannot be reached: {}", e.getMessage());
    }
    taking.closeRemovedPeers();
    if (config.role() == Role.CATALOG) publishTemporalMembers();
  }

  private Duration refreshInterval() {
    if (!keepsCopy()) return CATALOG_ITSELF_INTERVAL;
    boolean isUrgent =
        config.role() == Role.CATALOG
            || config.role() == Role.WORKER && membership().isCatalogReplicated();
    return isUrgent ? REPLICATED_INTERVAL : CATALOG_INTERVAL;
  }

  /** Only a single catalog node needs no copy. One of several may be behind, or empty. */
  private boolean keepsCopy() {
    return config.role() != Role.CATALOG
        || service.filter(RoleService::isCatalogReplica).isPresent();
  }

  /** Who does what, from this node's own state or from the copy, whichever is newer. */
  public Membership membership() {
    return catalogMark()
        .flatMap(_ -> service)
        .flatMap(RoleService::membership)
        .orElseGet(serverClient::membership);
  }

  /**
   * Sends a heartbeat, to detect whether this server is a clone. A clone would send different data
   * under the same numbers and delete data that the original needs. A clone of a stateless server
   * is harmless.
   */
  private void sendHeartbeat() throws IOException, InterruptedException, BackstayException {
    if (config.role().isStateless()) return;
    try {
      heartbeatSender.send();
    } catch (BackstayException e) {
      // A cloned catalog needs no marker: it will be refused again on its next start. Other clones
      // need the marker because they might start while the original is down.
      if (config.role() != Role.CATALOG)
        directory.writeAtomically(
            CloneHeartbeatSender.COPY, e.error().found().getBytes(StandardCharsets.UTF_8));
      throw e;
    }
  }

  private void heartbeat() throws IOException, InterruptedException {
    try {
      sendHeartbeat();
    } catch (BackstayException e) {
      LOG.error("{} stops: {}", config.name(), e.error());
      stopWithReason(Optional.of(e));
    }
  }

  /**
   * The heartbeat recipients: one server on each other host. The catalog sends to all servers, so
   * that they learn its address.
   */
  private List<ServerRecord> heartbeatRecipients() {
    if (config.role() == Role.CATALOG)
      return group().stream().filter(server -> !server.name().equals(config.name())).toList();
    Map<String, ServerRecord> byHost = new TreeMap<>();
    for (ServerRecord server : group()) {
      if (server.host().equals(config.host()) || server.role().isStateless()) continue;
      if (server.role() == Role.CATALOG) byHost.put(server.host(), server);
      else byHost.putIfAbsent(server.host(), server);
    }
    return List.copyOf(byHost.values());
  }

  private List<ServerRecord> group() {
    return membership().servers();
  }

  private void publishTemporalMembers() throws IOException {
    Membership group = membership();
    GroupMembers members = new GroupMembers(group.servers(), operators);
    if (!members.isComplete()) return;
    // The Temporal server of a removed node has an operator's certificate.
    Stream<String> retired =
        group.list().stream().flatMap(list -> list.retiredKeys().stream()).map("!"::concat);
    publish(
        TEMPORAL_MEMBERS,
        Stream.of(members.workerKeys(), operators.removedKeys().stream(), retired)
            .flatMap(lines -> lines)
            .sorted()
            .collect(Collectors.joining("\n")));
    if (group.active().isPresent())
      publish(ACTIVE_HOST, Cbor.jsonMapper().writeValueAsString(group.active().get()));
  }

  private void publish(String file, String content) throws IOException {
    if (content.equals(published.get(file))) return;
    directory.writeAtomically(file, content.getBytes(StandardCharsets.UTF_8));
    published.put(file, content);
  }

  /** Reports readiness for a process that accepts no connections, such as a worker. */
  public void markReady() {
    phase.compareAndSet(ServerPhase.STARTING, ServerPhase.SERVING);
  }

  /** Only for an encrypted archive. */
  public void setEncryptionSupplier(Supplier<EncryptionInfo> info) {
    encryption = Optional.of(info);
    Gauge.builder(
            "backstay.encryption.key.recoverable",
            () -> info.get().kit() == EncryptionInfo.KitState.STORED ? 1 : 0)
        .description("1 once the archive's data disks have a recovery kit with its key")
        .register(metrics.registry());
  }

  private Reply.ServerInfo info() {
    return new Reply.ServerInfo(
        config.name(),
        config.role(),
        config.host(),
        config.group(),
        ProcessHandle.current().pid(),
        started,
        software,
        network.certificate().getNotAfter().toInstant(),
        poolDisks.orElse(ownDisk).measureSpace(),
        catalogMark()
            .map(mark -> new CatalogCopyStatus(mark, Optional.empty()))
            .or(serverClient::catalogCopyStatus),
        hostDetector.detectedClones(),
        new CrashStatus(
            crashes.get(),
            service.stream()
                .flatMap(role -> role.delayedWork().stream())
                .limit(DELAYED_MAX)
                .toList(),
            failingTasks(),
            Runtime.getRuntime().maxMemory()),
        service
            .flatMap(RoleService::poolInfo)
            .map(pool -> pool.withOwnDisk(ownDisk.measureSpace())),
        encryption.map(Supplier::get));
  }

  private List<TaskFailure> failingTasks() {
    return env.taskMonitor().map(monitor -> monitor.failures(env.now())).orElse(List.of());
  }

  private Optional<Directory> poolRoot() {
    return service.flatMap(RoleService::poolRoot);
  }

  /** A catalog node's own state, unless its copy is at least as new. */
  private Optional<CatalogVersion> catalogMark() {
    Optional<CatalogView> copy = serverClient.cachedCatalog().filter(_ -> keepsCopy());
    return service
        .flatMap(RoleService::catalogVersion)
        .filter(own -> copy.isEmpty() || own.revision() > copy.get().version().revision());
  }

  private final class CatalogGroupState implements HelloHandshake.GroupState {
    @Override
    public Optional<String> groupHistoryId() {
      return catalogMark().map(mark -> mark.history().id()).or(serverClient::groupHistoryId);
    }

    @Override
    public boolean hasMember(Channel other) {
      X509Certificate shown = other.peerCertificate().orElseThrow();
      // On a joined host, commands use the certificate of one of that host's servers.
      if (PeerUri.keyHash(shown).equals(PeerUri.keyHash(network.certificate()))) return true;
      return new GroupMembers(group(), operators).contains(other.peer(), shown);
    }

    @Override
    public long temporalGeneration() {
      return membership().activeHostGeneration();
    }

    @Override
    public Optional<Long> workerGeneration() {
      return generation;
    }

    @Override
    public int protocolVersion() {
      return ProtocolVersion.groupVersion(group());
    }

    @Override
    public void refresh() throws InterruptedException {
      // A node would have to wait for other nodes, which may be waiting for this Hello.
      if (config.role() == Role.CATALOG) return;
      try {
        serverClient.fetchCatalog();
      } catch (UnreachableException e) {
        LOG.debug("the catalog cannot be reached: {}", e.getMessage());
      }
    }
  }

  private final class ProcessRequestHandler implements CommonRequestHandler {
    private final RoleService role;

    ProcessRequestHandler(RoleService role) {
      this.role = role;
    }

    @Override
    public Reply.ServerInfo info() {
      return ServerProcess.this.info();
    }

    @Override
    public void installRenewedCertificate(byte[] certificate)
        throws BackstayException, IOException {
      Path own = Path.of(config.certificateFile());
      // A node also looks after the certificate of the Temporal server on its host.
      boolean isOfTemporal =
          config.role() == Role.CATALOG
              && !PeerUri.keyHash(Pem.parseCertificate(certificate, "the renewed certificate"))
                  .equals(PeerUri.keyHash(network.certificate()));
      CertificateFiles.installRenewed(
          isOfTemporal ? own.resolveSibling(Peer.TEMPORAL + ".crt") : own,
          Path.of(config.caFile()),
          certificate);
    }

    @Override
    public void storeInvitation(String line) throws IOException {
      directory.writeAtomically(INVITATION, line.getBytes(StandardCharsets.UTF_8));
    }

    @Override
    public void storeKit(byte[] kit) throws IOException {
      KitTrailer.replaceKeepingKeys(directory, KIT_FILE, kit);
    }

    @Override
    public byte[] copyOfCatalog() throws IOException {
      Optional<CatalogCopy> own = role.ownCatalogCopy();
      return own.isPresent() ? own.get().encode() : directory.read(CatalogCopy.FILE);
    }

    @Override
    public void replaceOperators(SignedContent list) throws BackstayException, IOException {
      operators.updateIfNewer(verifier.signatureVerifier().verifyOperatorList(list));
      LOG.info("the group's list of operators has changed");
    }

    @Override
    public AuditLog auditLog() {
      return auditLog;
    }

    @Override
    public Reply handleCloneHeartbeat(
        Peer server, Command.CloneDetectionHeartbeat heartbeat, String address) {
      Reply reply = hostDetector.handleHeartbeat(server.name(), heartbeat, address);
      if (reply instanceof Reply.Done && server.role() == Role.CATALOG)
        serverClient.recordCatalogHost(address.substring(0, address.lastIndexOf(':')));
      return reply;
    }

    @Override
    public void adoptGroupHistory(String history)
        throws BackstayException, IOException, InterruptedException {
      serverClient.adoptGroupHistory(history, role::beforeHistorySwitch);
      LOG.warn("{} now follows history {} of the group", config.name(), history);
    }
  }

  private long certificateDaysLeft() {
    return CertificateAuthority.daysUntilExpiry(network.certificate(), env.now());
  }

  /** Makes SIGTERM and SIGINT stop the process cleanly. */
  public void stopOnSignal() {
    Runtime.getRuntime().addShutdownHook(new Thread(this::close, "stop"));
  }

  /**
   * Returns when the process has stopped.
   *
   * @throws BackstayException if this server is an older clone and the original is running on
   *     another host, or if its role has failed
   */
  public void awaitStop() throws InterruptedException, BackstayException {
    stopped.await();
    if (failure.isPresent()) throw failure.get();
  }

  /**
   * Stops the process on its own initiative.
   *
   * @param reason what {@link #awaitStop} throws; empty if a restart is all that is needed
   */
  public void stopWithReason(Optional<BackstayException> reason) {
    if (phase.get() == ServerPhase.STARTING || phase.get() == ServerPhase.SERVING) failure = reason;
    close();
  }

  /** Stops the process. Idempotent. */
  @Override
  public void close() {
    ServerPhase before =
        phase.getAndUpdate(now -> now == ServerPhase.STOPPED ? now : ServerPhase.STOPPING);
    if (before == ServerPhase.STOPPING || before == ServerPhase.STOPPED) return;
    LOG.info("{} stops", config.name());
    tasks.forEach(PeriodicTask::stop);
    acceptor.ifPresent(ConnectionAcceptor::stopListening);
    service.ifPresent(this::stop);
    acceptor.ifPresent(ConnectionAcceptor::close);
    serverClient.close();
    health.ifPresent(HttpPageServer::close);
    network.close();
    metrics.close();
    phase.set(ServerPhase.STOPPED);
    stopped.countDown();
  }

  private void stop(RoleService role) {
    try {
      role.stop();
    } catch (InterruptedException e) {
      LOG.warn("{} was interrupted while stopping; durable data is safe", config.name());
      Thread.currentThread().interrupt();
    } catch (RuntimeException e) {
      LOG.error("{} did not stop cleanly; durable data is safe", config.name(), e);
    }
  }
}
