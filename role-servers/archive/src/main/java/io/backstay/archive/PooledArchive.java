package io.backstay.archive;

import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.pool.NoRedundancyException;
import io.backstay.pool.Pool;
import io.backstay.seam.Directory;
import io.backstay.seam.ErasureCode;
import io.backstay.seam.Gate;
import io.backstay.seam.Guard;
import io.backstay.seam.Mounts;
import io.backstay.seam.PeriodicTask;
import io.backstay.server.CommandRights;
import io.backstay.server.RoleParts;
import io.backstay.server.RoleService;
import io.backstay.server.ServerConfig;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Channel;
import io.backstay.wire.Command;
import io.backstay.wire.Message;
import io.backstay.wire.Peer;
import io.backstay.wire.PoolFacts;
import io.backstay.wire.Reply;
import io.backstay.wire.Stability;
import io.micrometer.core.instrument.MeterRegistry;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * An archive whose {@code volumes/} are in a {@link Pool} (rules Q13, Q15). It reports on its disks
 * at any time, and starts the {@link ArchiveService} as soon as enough of them are present. If too
 * many are lost later, the process stops, and its successor waits for them.
 */
public final class PooledArchive implements RoleService {
  private static final Logger LOG = LoggerFactory.getLogger(PooledArchive.class);

  /** In the archive's own directory. Only an archive with a pool has it. */
  private static final String CACHES = "caches";

  /** How long the server stays silent while its pool opens, so that nobody reports an outage. */
  private static final Duration START_PATIENCE = Duration.ofMinutes(1);

  /** The same, once the pool has found a reason why it cannot open. */
  private static final Duration OBSTACLE_PATIENCE = Duration.ofSeconds(5);

  private static final Duration METERS_EVERY = Duration.ofSeconds(5);

  /** Creates the archive once the pool is open. */
  public interface Factory {
    ArchiveService create(RoleParts parts) throws IOException;
  }

  private record Open(ArchiveService archive, Directory root) {}

  private final RoleParts parts;
  private final Factory factory;
  private final Consumer<Optional<RefusedException>> stopProcess;
  private final Pool pool;
  private final PoolCommands commands;
  private final Guard changing = new Guard();
  private volatile Optional<MeterRegistry> metrics = Optional.empty();
  private volatile Optional<Open> open = Optional.empty();
  private volatile boolean isEnding;

  /**
   * Starts to look for the disks.
   *
   * @param parts with a configuration that has a pool
   * @param stopProcess receives the reason if the archive cannot start, and nothing if the pool has
   *     lost too many disks, which is no fault of the process
   */
  public PooledArchive(
      RoleParts parts,
      Mounts mounts,
      ErasureCode code,
      Factory factory,
      Consumer<Optional<RefusedException>> stopProcess)
      throws IOException {
    ServerConfig config = parts.config();
    this.parts = parts;
    this.factory = factory;
    this.stopProcess = stopProcess;
    parts.directory().child(CACHES);
    parts.directory().sync();
    Pool.Settings settings =
        Pool.Settings.of(config.pool().orElseThrow(), config.group(), config.name());
    this.pool = Pool.start(settings, parts.directory(), mounts, code, parts.time(), this::halted);
    this.commands =
        new PoolCommands(config.name(), pool, parts.directory(), parts.grants(), parts.time());
  }

  /** The place for the volumes' indexes, if the volumes are in a pool. */
  static Optional<Directory> caches(RoleParts parts) throws IOException {
    return parts.isInPool() ? Optional.of(parts.directory().child(CACHES)) : Optional.empty();
  }

  /**
   * Refuses to start an archive whose configuration has gained or lost its pool: it would claim to
   * have no volumes (rule P1).
   */
  public static void requireSameLayout(RoleParts parts) throws RefusedException, IOException {
    boolean hasPool = parts.config().pool().isPresent();
    String evidence = hasPool ? "volumes" : CACHES;
    if (!parts.directory().has(evidence)) return;
    throw new RefusedException(
        Refusal.of(
                RefusalCode.WRONG_STATE,
                hasPool
                    ? "the configuration has a pool, but the archive was created without one"
                    : "the archive was created with a pool, but the configuration has none")
            .attempted("start " + parts.config().name())
            .found(parts.directory().description() + "/" + evidence)
            .next("restore the section 'pool' of the archive's configuration to what it was"));
  }

  @Override
  public void measure(MeterRegistry registry) {
    metrics = Optional.of(registry);
    PoolMeters meters = new PoolMeters(registry);
    new PeriodicTask(
            parts.time(),
            "update the pool's metrics",
            METERS_EVERY,
            () -> {
              if (!isEnding) meters.show(pool.facts());
            })
        .startNow();
  }

  @Override
  public void start() throws InterruptedException {
    Gate done = parts.time().forkAll("open the pool", List.of(this::open));
    for (long i = START_PATIENCE.dividedBy(OBSTACLE_PATIENCE); i > 0; i--) {
      if (done.await(OBSTACLE_PATIENCE)) return;
      if (hasObstacle()) break;
    }
    LOG.warn(notOpen().refusal().message());
  }

  /** A pool that is merely being opened lists no disks yet. */
  private boolean hasObstacle() {
    PoolFacts facts = pool.facts();
    return facts.state() == PoolFacts.State.UNAVAILABLE && !facts.disks().isEmpty();
  }

  private void open() {
    try {
      Directory root = pool.awaitRoot();
      try (var _ = changing.hold()) {
        if (isEnding) return;
        ArchiveService archive = factory.create(parts.inPool(root));
        metrics.ifPresent(archive::measure);
        archive.start(Optional.of(pool));
        open = Optional.of(new Open(archive, root));
      }
    } catch (IOException | RuntimeException e) {
      if (isEnding) return;
      LOG.error("the archive cannot start on its pool", e);
      stopProcess.accept(
          Optional.of(
              new RefusedException(
                  Refusal.of(RefusalCode.SERVER_FAILED, "the archive cannot start on its pool")
                      .attempted("start " + parts.config().name())
                      .found(e.toString()))));
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /** The caller may hold locks that the archive needs in order to stop. */
  private void halted() {
    isEnding = true;
    commands.stop();
    LOG.error("{} restarts, because its pool has lost too many disks", parts.config().name());
    parts.time().fork("stop for the pool", () -> stopProcess.accept(Optional.empty()));
  }

  @Override
  public Reply answer(Peer peer, Command command)
      throws RefusedException, IOException, InterruptedException {
    CommandRights.requireRole(peer, command);
    if (PoolCommands.concern(command)) return commands.answer(peer, command);
    return archive().answer(peer, command);
  }

  @Override
  public void converse(Channel channel, Message opening)
      throws RefusedException, IOException, InterruptedException {
    try {
      archive().converse(channel, opening);
    } catch (NoRedundancyException e) {
      throw waitForDisks(e.getMessage());
    }
  }

  @Override
  public void leaveFor(CatalogView view) throws RefusedException, IOException {
    archive().leaveFor(view);
  }

  private ArchiveService archive() throws RefusedException {
    return open.filter(_ -> !isEnding).orElseThrow(this::notOpen).archive();
  }

  private RefusedException notOpen() {
    PoolFacts facts = pool.facts();
    List<String> missing =
        facts.disks().stream()
            .filter(disk -> disk.state() == PoolFacts.DiskState.MISSING)
            .map(PoolFacts.Disk::path)
            .toList();
    String name = parts.config().name();
    if (facts.state() != PoolFacts.State.UNAVAILABLE)
      return new RefusedException(RefusalCode.STARTING, name + " is starting or stopping");
    return waitForDisks(
        "the pool of %s is unavailable: %s"
            .formatted(
                name,
                missing.isEmpty() ? facts.reason() : "it waits for " + String.join(", ", missing)));
  }

  private static RefusedException waitForDisks(String message) {
    return new RefusedException(
        Refusal.of(RefusalCode.UNREACHABLE, message)
            .next(
                "mount the missing disks, and the archive continues by itself; for details:"
                    + " backstay disk status"));
  }

  @Override
  public Optional<PoolFacts> pool() {
    return Optional.of(pool.facts());
  }

  @Override
  public Optional<Directory> poolRoot() {
    return open.map(Open::root);
  }

  @Override
  public List<Stability.Delayed> delayed() {
    return parts.crashes().delayed();
  }

  @Override
  public void stop() throws InterruptedException {
    isEnding = true;
    commands.stop();
    try (var _ = changing.hold();
        pool) {
      if (open.isPresent()) open.get().archive().stop();
    } catch (IOException e) {
      LOG.warn("the pool was not closed cleanly; durable data is safe: {}", e.toString());
    }
  }
}
