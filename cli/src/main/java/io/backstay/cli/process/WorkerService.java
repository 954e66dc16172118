package io.backstay.cli.process;

import io.backstay.authority.Signer;
import io.backstay.client.connection.Connection;
import io.backstay.client.console.ConsoleRuns;
import io.backstay.client.console.RunStarter;
import io.backstay.client.console.TemporalLinks;
import io.backstay.client.status.WorkerDiagnoser;
import io.backstay.model.ActiveHost;
import io.backstay.model.GivenCommand;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.seam.PeriodicTask;
import io.backstay.seam.Time;
import io.backstay.server.CommandRights;
import io.backstay.server.GivenCommands;
import io.backstay.server.RoleService;
import io.backstay.server.ServerConfig;
import io.backstay.server.ServerProcess;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Command;
import io.backstay.wire.DiskFacts;
import io.backstay.wire.Membership;
import io.backstay.wire.Peer;
import io.backstay.wire.Reply;
import io.backstay.wire.Servers;
import io.backstay.wire.UnreachableException;
import io.backstay.worker.BackstayWorker;
import io.backstay.worker.PayloadKey;
import io.backstay.worker.Runs;
import io.backstay.worker.TemporalAccess;
import io.backstay.worker.WorkerSettings;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The worker as a server of the group. It answers status queries, and reads and starts runs for the
 * gateways (rules W10, W11).
 */
final class WorkerService implements RoleService {
  private static final Logger LOG = LoggerFactory.getLogger(WorkerService.class);

  private static final Duration LOOK_EVERY = Duration.ofSeconds(1);

  private final ServerConfig config;
  private final ServerProcess process;
  private final GivenCommands commands;
  private final Time time;
  private Optional<BackstayWorker> worker = Optional.empty();
  private Optional<Runs> runs = Optional.empty();
  private Optional<ConsoleRuns> console = Optional.empty();
  private volatile Assignment assignment;

  /**
   * The Temporal server that this process works for (rule C13).
   *
   * @param mismatch set if this host's configuration names a different server than the catalog
   */
  private record Assignment(
      String address, long generation, boolean isHere, Optional<String> mismatch) {}

  WorkerService(ServerConfig config, ServerProcess process, GivenCommands commands, Time time) {
    this.config = config;
    this.process = process;
    this.commands = commands;
    this.time = time;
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
    process.workFor(assignment.generation());
    new PeriodicTask(time, "follow Temporal", LOOK_EVERY, () -> stopIfMoved(temporal)).start();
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
                process.servers(),
                new WorkerDiagnoser(config.group(), process.servers(), time),
                process.metrics(),
                time));
    runs = Optional.of(Runs.connect(settings.access(), temporal.namespace(), config.group(), time));
    Connection connection = new OwnConnection();
    console =
        Optional.of(
            new ConsoleRuns(
                connection,
                new RunStarter(
                    connection, process.authority().authority(), config.node(), this::log),
                temporal
                    .webOrigin()
                    .filter(_ -> assignment.isHere())
                    .map(origin -> new TemporalLinks(origin, temporal.namespace()))));
  }

  private boolean isDiskFull() {
    try {
      return process.directory().usableBytes() < DiskFacts.TEMPORAL_BYTES_MIN;
    } catch (IOException e) {
      return false;
    }
  }

  private Assignment assignment(ServerConfig.Temporal temporal) {
    Membership group = process.membership();
    boolean isOwn = !temporal.plain() && temporal.cluster().isEmpty();
    boolean isHere = group.activeNode().map(node -> node.node().equals(config.node())).orElse(true);
    Optional<String> configured =
        isOwn
            ? Optional.empty()
            : Optional.of(ActiveHost.place(temporal.address(), temporal.namespace()));
    Optional<String> mismatch =
        group
            .active()
            .map(ActiveHost::external)
            .filter(wanted -> !wanted.equals(configured))
            .map(wanted ->
                "the group has moved to Temporal at %s; repeat the same 'backstay temporal move' command on %s"
                    .formatted(wanted.orElse("its active host"), config.node()));
    // This host's files know its own new address before the catalog does.
    String address =
        isOwn && !isHere ? group.temporalAddress(temporal.address()) : temporal.address();
    return new Assignment(address, group.generation(), isHere, mismatch);
  }

  /** Nothing of an earlier generation may survive, so the supervisor starts a new process. */
  private void stopIfMoved(ServerConfig.Temporal temporal) throws InterruptedException {
    try {
      // A worker that has never reached Temporal may have started from an outdated copy.
      if (worker.flatMap(BackstayWorker::trouble).isPresent()) process.servers().catalog();
    } catch (UnreachableException e) {
      LOG.debug("the catalog cannot be reached: {}", e.getMessage());
    }
    Assignment now = assignment(temporal);
    if (now.address().equals(assignment.address()) && now.generation() == assignment.generation())
      return;
    LOG.info(
        "Temporal is now at {}, in generation {}; restarting", now.address(), now.generation());
    process.stopFor(Optional.empty());
    throw new InterruptedException();
  }

  /** The run has already started, so a failure here must not look like a refusal. */
  private synchronized void log(GivenCommand command) {
    LOG.info("{}: {}", command.user(), command.command());
    try {
      commands.add(command);
    } catch (IOException e) {
      LOG.error("could not write to the command log: {}", e.toString());
    }
  }

  private TemporalAccess access(ServerConfig.Temporal temporal) {
    if (temporal.plain()) return TemporalAccess.open(assignment.address());
    return new TemporalAccess(
        assignment.address(),
        Optional.of(
            new TemporalAccess.Member(
                Path.of(config.certificateFile()),
                Path.of(config.keyFile()),
                Path.of(
                    temporal.cluster().map(ServerConfig.Cluster::caFile).orElse(config.caFile())))),
        temporal.cluster().map(ServerConfig.Cluster::name).orElse(TemporalAccess.SERVER_NAME),
        temporal.cluster().flatMap(ServerConfig.Cluster::payloadKey).map(PayloadKey::new));
  }

  @Override
  public Reply answer(Peer peer, Command command)
      throws RefusedException, IOException, InterruptedException {
    CommandRights.requireRole(peer, command);
    if (command instanceof Command.ForConsole request)
      return console
          .orElseThrow(() ->
              new RefusedException(
                  RefusalCode.UNREACHABLE, assignment.mismatch().orElse("the worker is starting")))
          .answer(request);
    if (command instanceof Command.DescribeWorker)
      return new Reply.WorkerFacts(
          assignment.mismatch().or(() -> worker.flatMap(BackstayWorker::trouble)),
          worker.map(BackstayWorker::stuck).orElse(List.of()),
          worker.filter(BackstayWorker::reachesTemporal).isEmpty(),
          worker.flatMap(BackstayWorker::newCopies),
          Optional.of(assignment.generation()).filter(generation -> generation > 0),
          isDiskFull());
    throw new RefusedException(
        RefusalCode.UNSUPPORTED, "a worker does not support " + command.getClass().getSimpleName());
  }

  /** The only state that a worker stores is its copy of the catalog. */
  @Override
  public void leaveFor(CatalogView view) {}

  @Override
  public void stop() {
    worker.ifPresent(BackstayWorker::close);
    runs.ifPresent(Runs::close);
  }

  private final class OwnConnection implements Connection {
    @Override
    public String group() {
      return config.group();
    }

    @Override
    public String catalogName() {
      throw new IllegalStateException("the console's runs send no commands to the catalog");
    }

    @Override
    public Servers servers() {
      return process.servers();
    }

    /** Probes first, because other calls keep trying for longer than a gateway waits. */
    @Override
    public Runs runs() throws UnreachableException {
      if (worker.orElseThrow().reachesTemporal()) return runs.orElseThrow();
      throw new UnreachableException("Temporal does not answer the worker " + config.name(), null);
    }

    @Override
    public Signer signer() throws UnreachableException {
      throw new UnreachableException("a worker has no operator key", null);
    }

    @Override
    public Time time() {
      return time;
    }
  }
}
