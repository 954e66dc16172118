package io.backstay.archive;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.platform.CloseableLock;
import io.backstay.platform.Directory;
import io.backstay.platform.ErasureCode;
import io.backstay.platform.PeriodicTask;
import io.backstay.platform.PoolMounts;
import io.backstay.platform.WakeSignal;
import io.backstay.pool.NoRedundancyException;
import io.backstay.pool.Pool;
import io.backstay.server.CommandAuthoriser;
import io.backstay.server.RoleService;
import io.backstay.server.ServerConfig;
import io.backstay.server.ServerContext;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Channel;
import io.backstay.wire.Command;
import io.backstay.wire.CrashStatus;
import io.backstay.wire.Message;
import io.backstay.wire.Peer;
import io.backstay.wire.PoolInfo;
import io.backstay.wire.Reply;
import io.micrometer.core.instrument.MeterRegistry;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * An archive whose {@code volumes/} are in a {@link Pool}. It reports on its disks at any time, and
 * starts the {@link ArchiveService} as soon as enough of them are present. If too many are lost
 * later, the process stops, and its successor waits for them.
 */
public final class PooledArchive implements RoleService {
  private static final Logger LOG = LoggerFactory.getLogger(PooledArchive.class);

  /** In the archive's own directory. Only an archive with a pool has it. */
  private static final String CACHES = "caches";

  /** How long the server stays silent while its pool opens, so that nobody reports an outage. */
  private static final Duration START_TIMEOUT = Duration.ofMinutes(1);

  /** The same, once the pool has found a reason why it cannot open. */
  private static final Duration OBSTACLE_TIMEOUT = Duration.ofSeconds(5);

  private static final Duration METRICS_INTERVAL = Duration.ofSeconds(5);

  /** Creates the archive once the pool is open. */
  public interface ArchiveServiceFactory {
    ArchiveService create(ServerContext context) throws BackstayException, IOException;
  }

  private record OpenArchive(ArchiveService archive, Directory root) {}

  private final ServerContext context;
  private final ArchiveServiceFactory factory;
  private final Consumer<Optional<BackstayException>> stopProcess;
  private final Pool pool;
  private final PoolCommandHandler commands;
  private final CloseableLock changeLock = new CloseableLock();
  private volatile Optional<MeterRegistry> metrics = Optional.empty();
  private volatile Optional<OpenArchive> open = Optional.empty();
  private volatile boolean isStopping;

  /**
   * Starts to look for the disks.
   *
   * @param context with a configuration that has a pool
   * @param stopProcess receives the reason if the archive cannot start, and nothing if the pool has
   *     lost too many disks, which is no fault of the process
   */
  public PooledArchive(
      ServerContext context,
      PoolMounts mounts,
      ErasureCode code,
      ArchiveServiceFactory factory,
      Consumer<Optional<BackstayException>> stopProcess)
      throws IOException {
    ServerConfig config = context.config();
    this.context = context;
    this.factory = factory;
    this.stopProcess = stopProcess;
    context.directory().child(CACHES);
    context.directory().sync();
    Pool.Definition definition =
        Pool.Definition.of(config.pool().orElseThrow(), config.group(), config.name());
    this.pool =
        Pool.start(definition, context.directory(), mounts, code, context.env(), this::onHalted);
    this.commands =
        new PoolCommandHandler(
            config.name(), pool, context.directory(), context.grantVerifier(), context.env());
  }

  /** The place for the volumes' indexes, if the volumes are in a pool. */
  static Optional<Directory> indexCacheDirectory(ServerContext context) throws IOException {
    return context.usesDiskPool()
        ? Optional.of(context.directory().child(CACHES))
        : Optional.empty();
  }

  /**
   * Refuses to start an archive whose configuration has gained or lost its pool: it would claim to
   * have no volumes.
   */
  public static void requireUnchangedPoolMode(ServerContext context)
      throws BackstayException, IOException {
    boolean hasPool = context.config().pool().isPresent();
    String evidence = hasPool ? "volumes" : CACHES;
    if (!context.directory().exists(evidence)) return;
    throw ErrorCode.WRONG_STATE
        .exception(
            hasPool
                ? "the configuration has a pool, but the archive was created without one"
                : "the archive was created with a pool, but the configuration has none")
        .attempted("start " + context.config().name())
        .found(context.directory().description() + "/" + evidence)
        .next("restore the section 'pool' of the archive's configuration to what it was");
  }

  @Override
  public void registerMetrics(MeterRegistry registry) {
    metrics = Optional.of(registry);
    PoolMetrics meters = new PoolMetrics(registry);
    new PeriodicTask(
            context.env(),
            "update the pool's metrics",
            METRICS_INTERVAL,
            () -> {
              if (!isStopping) meters.update(pool.info());
            })
        .startNow();
  }

  @Override
  public void start() throws InterruptedException {
    WakeSignal done = context.env().startVirtualThreads("open the pool", List.of(this::open));
    for (long i = START_TIMEOUT.dividedBy(OBSTACLE_TIMEOUT); i > 0; i--) {
      if (done.await(OBSTACLE_TIMEOUT)) return;
      if (hasObstacle()) break;
    }
    LOG.warn(notOpenError().error().message());
  }

  /** A pool that is merely being opened lists no disks yet. */
  private boolean hasObstacle() {
    PoolInfo info = pool.info();
    return info.state() == PoolInfo.State.UNAVAILABLE && !info.disks().isEmpty();
  }

  private void open() {
    try {
      Directory root = pool.awaitRootDirectory();
      try (var _ = changeLock.acquire()) {
        if (isStopping) return;
        ArchiveService archive = factory.create(context.withPoolRoot(root));
        metrics.ifPresent(archive::registerMetrics);
        archive.start(Optional.of(pool));
        open = Optional.of(new OpenArchive(archive, root));
      }
    } catch (BackstayException e) {
      stopProcess.accept(Optional.of(e));
    } catch (IOException | RuntimeException e) {
      if (isStopping) return;
      LOG.error("the archive cannot start on its pool", e);
      stopProcess.accept(
          Optional.of(
              ErrorCode.SERVER_FAILED
                  .exception("the archive cannot start on its pool")
                  .attempted("start " + context.config().name())
                  .found(e.toString())));
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /** The caller may hold locks that the archive needs in order to stop. */
  private void onHalted() {
    isStopping = true;
    commands.stop();
    LOG.error("{} restarts, because its pool has lost too many disks", context.config().name());
    context
        .env()
        .startVirtualThread("stop for the pool", () -> stopProcess.accept(Optional.empty()));
  }

  @Override
  public Reply handle(Peer peer, Command command)
      throws BackstayException, IOException, InterruptedException {
    CommandAuthoriser.requireRole(peer, command);
    if (PoolCommandHandler.canHandle(command)) return commands.handle(peer, command);
    return archive().handle(peer, command);
  }

  @Override
  public void handleTransfer(Channel channel, Message opening)
      throws BackstayException, IOException, InterruptedException {
    try {
      archive().handleTransfer(channel, opening);
    } catch (NoRedundancyException e) {
      throw disksMissingError(e.getMessage());
    }
  }

  @Override
  public void beforeHistorySwitch(CatalogView view) throws BackstayException, IOException {
    archive().beforeHistorySwitch(view);
  }

  private ArchiveService archive() throws BackstayException {
    return open.filter(_ -> !isStopping).orElseThrow(this::notOpenError).archive();
  }

  private BackstayException notOpenError() {
    PoolInfo info = pool.info();
    List<String> missing =
        info.disks().stream()
            .filter(disk -> disk.state() == PoolInfo.DiskState.MISSING)
            .map(PoolInfo.Disk::path)
            .toList();
    String name = context.config().name();
    if (info.state() != PoolInfo.State.UNAVAILABLE)
      return ErrorCode.STARTING.exception(name + " is starting or stopping");
    return disksMissingError(
        "the pool of %s is unavailable: %s"
            .formatted(
                name,
                missing.isEmpty() ? info.reason() : "it waits for " + String.join(", ", missing)));
  }

  private static BackstayException disksMissingError(String message) {
    return ErrorCode.UNREACHABLE
        .exception(message)
        .next(
            "mount the missing disks, and the archive continues by itself; for details:"
                + " backstay disk status");
  }

  /** The underlying pool, on which the simulators replace disks. */
  public Pool pool() {
    return pool;
  }

  @Override
  public Optional<PoolInfo> poolInfo() {
    return Optional.of(pool.info());
  }

  @Override
  public Optional<Directory> poolRoot() {
    return open.map(OpenArchive::root);
  }

  @Override
  public List<CrashStatus.DelayedWork> delayedWork() {
    return context.crashLoopBreaker().delayedWork();
  }

  @Override
  public void stop() throws InterruptedException {
    isStopping = true;
    commands.stop();
    try (var _ = changeLock.acquire();
        pool) {
      if (open.isPresent()) open.get().archive().stop();
    } catch (IOException e) {
      LOG.warn("the pool was not closed cleanly; durable data is safe: {}", e.toString());
    }
  }
}
