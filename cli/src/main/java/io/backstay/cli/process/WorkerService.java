package io.backstay.cli.process;

import io.backstay.authority.Signer;
import io.backstay.client.connection.ClientConnection;
import io.backstay.client.console.ConsoleRequestHandler;
import io.backstay.client.console.ConsoleRunStarter;
import io.backstay.client.console.TemporalLinks;
import io.backstay.client.status.RemoteGroupDiagnoser;
import io.backstay.model.ActiveTemporalHost;
import io.backstay.model.AuditEntry;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.platform.Env;
import io.backstay.platform.PeriodicTask;
import io.backstay.server.AuditLog;
import io.backstay.server.CommandAuthoriser;
import io.backstay.server.RoleService;
import io.backstay.server.ServerConfig;
import io.backstay.server.ServerProcess;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Command;
import io.backstay.wire.DiskSpaceInfo;
import io.backstay.wire.Membership;
import io.backstay.wire.Peer;
import io.backstay.wire.Reply;
import io.backstay.wire.ServerRpc;
import io.backstay.wire.UnreachableException;
import io.backstay.worker.BackstayWorker;
import io.backstay.worker.PayloadCipher;
import io.backstay.worker.TemporalClientConfig;
import io.backstay.worker.TemporalRunClient;
import io.backstay.worker.WorkerSettings;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The worker as a server of the group. It answers status queries, and reads and starts runs for the
 * gateways.
 */
final class WorkerService implements RoleService {
  private static final Logger LOG = LoggerFactory.getLogger(WorkerService.class);

  private static final Duration POLL_INTERVAL = Duration.ofSeconds(1);

  private final ServerConfig config;
  private final ServerProcess process;
  private final AuditLog auditLog;
  private final Env env;
  private Optional<BackstayWorker> worker = Optional.empty();
  private Optional<TemporalRunClient> runs = Optional.empty();
  private Optional<ConsoleRequestHandler> console = Optional.empty();
  private volatile TemporalAssignment assignment;

  /**
   * The Temporal server that this process works for.
   *
   * @param mismatch set if this host's configuration names a different server than the catalog
   */
  private record TemporalAssignment(
      String address, long generation, boolean isLocal, Optional<String> mismatch) {}

  WorkerService(ServerConfig config, ServerProcess process, AuditLog auditLog, Env env) {
    this.config = config;
    this.process = process;
    this.auditLog = auditLog;
    this.env = env;
  }

  @Override
  public void start() {
    ServerConfig.Temporal temporal =
        config
            .temporal()
            .orElseThrow(() ->
                new IllegalArgumentException(
                    "the configuration of %s has no 'temporal' section, which is required for a worker"
                        .formatted(config.name())));
    assignment = assignment(temporal);
    process.setWorkerGeneration(assignment.generation());
    new PeriodicTask(env, "follow Temporal", POLL_INTERVAL, () -> stopIfMoved(temporal)).start();
    if (assignment.mismatch().isPresent()) {
      LOG.error("{}", assignment.mismatch().get());
      return;
    }
    WorkerSettings settings =
        WorkerSettings.of(access(temporal), temporal.namespace(), config.group());
    worker =
        Optional.of(
            BackstayWorker.start(
                settings,
                process.serverClient(),
                new RemoteGroupDiagnoser(config.group(), process.serverClient(), env),
                process.metrics(),
                env));
    runs =
        Optional.of(
            TemporalRunClient.create(settings.access(), temporal.namespace(), config.group(), env));
    ClientConnection connection = new WorkerSideConnection();
    console =
        Optional.of(
            new ConsoleRequestHandler(
                connection,
                new ConsoleRunStarter(
                    connection, process.verifier().signatureVerifier(), config.host(), this::log),
                temporal
                    .webOrigin()
                    .filter(_ -> assignment.isLocal())
                    .map(origin -> new TemporalLinks(origin, temporal.namespace()))));
  }

  private boolean isDiskFull() {
    try {
      return process.directory().usableBytes() < DiskSpaceInfo.TEMPORAL_BYTES_MIN;
    } catch (IOException e) {
      return false;
    }
  }

  private TemporalAssignment assignment(ServerConfig.Temporal temporal) {
    Membership group = process.membership();
    boolean isOwn = !temporal.plain() && temporal.cluster().isEmpty();
    boolean isHere =
        group.catalogNodeOnActiveHost().map(node -> node.host().equals(config.host())).orElse(true);
    Optional<String> configured =
        isOwn
            ? Optional.empty()
            : Optional.of(
                ActiveTemporalHost.externalTemporalId(temporal.address(), temporal.namespace()));
    Optional<String> mismatch =
        group
            .active()
            .map(ActiveTemporalHost::external)
            .filter(wanted -> !wanted.equals(configured))
            .map(wanted ->
                "the group has moved to Temporal at %s; repeat the same 'backstay temporal move' command on %s"
                    .formatted(wanted.orElse("its active host"), config.host()));
    // This host's files know its own new address before the catalog does.
    String address =
        isOwn && !isHere ? group.temporalAddress(temporal.address()) : temporal.address();
    return new TemporalAssignment(address, group.activeHostGeneration(), isHere, mismatch);
  }

  /** Nothing of an earlier generation may survive, so the supervisor starts a new process. */
  private void stopIfMoved(ServerConfig.Temporal temporal) throws InterruptedException {
    try {
      // A worker that has never reached Temporal may have started from an outdated copy.
      if (worker.flatMap(BackstayWorker::notPollingReason).isPresent())
        process.serverClient().fetchCatalog();
    } catch (UnreachableException e) {
      LOG.debug("the catalog cannot be reached: {}", e.getMessage());
    }
    TemporalAssignment now = assignment(temporal);
    if (now.address().equals(assignment.address()) && now.generation() == assignment.generation())
      return;
    LOG.info(
        "Temporal is now at {}, in generation {}; restarting", now.address(), now.generation());
    process.stopWithReason(Optional.empty());
    throw new InterruptedException();
  }

  /** The run has already started, so a failure here must not look like a refusal. */
  private synchronized void log(AuditEntry command) {
    LOG.info("{}: {}", command.user(), command.command());
    try {
      auditLog.add(command);
    } catch (IOException e) {
      LOG.error("could not write to the command log: {}", e.toString());
    }
  }

  private TemporalClientConfig access(ServerConfig.Temporal temporal) {
    if (temporal.plain()) return TemporalClientConfig.unauthenticated(assignment.address());
    return new TemporalClientConfig(
        assignment.address(),
        Optional.of(
            new TemporalClientConfig.TlsIdentity(
                Path.of(config.certificateFile()),
                Path.of(config.keyFile()),
                Path.of(
                    temporal
                        .cluster()
                        .map(ServerConfig.ExternalTemporalCluster::caFile)
                        .orElse(config.caFile())))),
        temporal
            .cluster()
            .map(ServerConfig.ExternalTemporalCluster::name)
            .orElse(TemporalClientConfig.SERVER_NAME),
        temporal
            .cluster()
            .flatMap(ServerConfig.ExternalTemporalCluster::payloadKey)
            .map(PayloadCipher::new));
  }

  @Override
  public Reply handle(Peer peer, Command command)
      throws BackstayException, IOException, InterruptedException {
    CommandAuthoriser.requireRole(peer, command);
    if (command instanceof Command.ForConsole request)
      return console
          .orElseThrow(() ->
              ErrorCode.UNREACHABLE.exception(
                  assignment.mismatch().orElse("the worker is starting")))
          .handle(request);
    if (command instanceof Command.DescribeWorker)
      return new Reply.WorkerInfo(
          assignment.mismatch().or(() -> worker.flatMap(BackstayWorker::notPollingReason)),
          worker.map(BackstayWorker::stuckRuns).orElse(List.of()),
          worker.map(BackstayWorker::failingRetention).orElse(Map.of()),
          worker.filter(BackstayWorker::canReachTemporal).isEmpty(),
          worker.flatMap(BackstayWorker::replicaRepairProgress),
          Optional.of(assignment.generation()).filter(generation -> generation > 0),
          isDiskFull());
    throw ErrorCode.UNSUPPORTED.exception(
        "a worker does not support " + command.getClass().getSimpleName());
  }

  /** The only state that a worker stores is its copy of the catalog. */
  @Override
  public void beforeHistorySwitch(CatalogView view) {}

  @Override
  public void stop() {
    worker.ifPresent(BackstayWorker::close);
    runs.ifPresent(TemporalRunClient::close);
  }

  private final class WorkerSideConnection implements ClientConnection {
    @Override
    public String groupId() {
      return config.group();
    }

    @Override
    public String firstCatalogNodeName() {
      throw new IllegalStateException("the console's runs send no commands to the catalog");
    }

    @Override
    public ServerRpc serverRpc() {
      return process.serverClient();
    }

    /** Probes first, because other calls keep trying for longer than a gateway waits. */
    @Override
    public TemporalRunClient temporalRunClient() throws UnreachableException {
      if (worker.orElseThrow().canReachTemporal()) return runs.orElseThrow();
      throw new UnreachableException("Temporal does not answer the worker " + config.name(), null);
    }

    @Override
    public Signer signer() throws UnreachableException {
      throw new UnreachableException("a worker has no operator key", null);
    }

    @Override
    public Env env() {
      return env;
    }
  }
}
