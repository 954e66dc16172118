package io.backstay.pool;

import io.backstay.model.BackstayException;
import io.backstay.model.ErasureScheme;
import io.backstay.model.ErrorCode;
import io.backstay.model.PoolFileCheckReport;
import io.backstay.platform.CloseableLock;
import io.backstay.platform.Directory;
import io.backstay.platform.Env;
import io.backstay.platform.ErasureCode;
import io.backstay.platform.PeriodicTask;
import io.backstay.platform.PoolMounts;
import io.backstay.server.ServerConfig;
import io.backstay.wire.PoolInfo;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.NotDirectoryException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.SortedMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A {@link Directory} that is spread over several disks with an erasure code, so that any m of them
 * may fail. Decision 0037 gives the reasons for its design.
 *
 * <p><b>Names</b> and small files are in a {@link MirroredMetadataStore}, of which every disk has a
 * copy. The {@link PoolNamespace} makes directories of them.
 *
 * <p><b>Data</b> is in k+m {@link Shard} files on different disks. A {@link PoolFile} writes new
 * stripes straight to them, and changes old ones through the {@link OverwriteJournal}.
 *
 * <p><b>Disks</b> are recognized by their {@link DiskLabel}. The {@link DiskDiscoveryResult}
 * decides whether enough of them are there to start. {@link DiskSet} leaves out those that fail,
 * and {@link OpenPool} takes them back.
 *
 * <p><b>Repair.</b> The {@link ShardRepairer} runs a {@link ShardChecker} on every file that lacks
 * a shard.
 */
public final class Pool implements Closeable {
  private static final Duration POLL_INTERVAL = Duration.ofSeconds(1);
  private static final Duration RETRY_AFTER = Duration.ofSeconds(10);
  private static final Logger LOG = LoggerFactory.getLogger(Pool.class);

  /**
   * What a pool is made of.
   *
   * @param owner names the archive, such as {@code GROUP/a0}; disks of another owner are refused
   * @param paths the mount points that the pool was created with; later ones are remembered
   */
  public record Definition(String owner, ErasureScheme scheme, List<String> paths) {
    public static Definition of(ServerConfig.PoolDisks disks, String group, String archive) {
      return new Definition(group + "/" + archive, disks.scheme(), disks.paths());
    }
  }

  private final Definition definition;
  private final Directory serverDirectory;
  private final ErasureCode code;
  private final Env env;
  private final Runnable onHalt;
  private final MountPointRegistry mountPoints;
  private final Optional<Long> id;
  private final DiskAdmin changes;
  private final List<PeriodicTask> tasks = new CopyOnWriteArrayList<>();
  private final CountDownLatch decided = new CountDownLatch(1);

  /** By the name of the chore. An entry stays until an attempt succeeds. */
  private final Map<String, BackgroundTaskFailure> failures = new ConcurrentSkipListMap<>();

  /** Held while the pool is opened, and while its members change. */
  private final CloseableLock membershipLock = new CloseableLock();

  private volatile Optional<OpenPool> open = Optional.empty();
  private volatile PoolInfo whileClosed;
  private volatile boolean closed;

  private Pool(
      Definition definition,
      Directory serverDirectory,
      PoolMounts mounts,
      ErasureCode code,
      Env env,
      Runnable onHalt)
      throws IOException {
    this.definition = definition;
    this.serverDirectory = serverDirectory;
    this.code = code;
    this.env = env;
    this.onHalt = onHalt;
    this.mountPoints = new MountPointRegistry(mounts, env, definition.paths());
    Optional<MountPointRegistry.SavedState> note = MountPointRegistry.readState(serverDirectory);
    note.ifPresent(known -> known.paths().forEach(mountPoints::executor));
    this.id = note.map(MountPointRegistry.SavedState::pool);
    this.changes = new DiskAdmin(mountPoints, env);
    this.whileClosed =
        new DiskDiscoveryResult(List.of(), Optional.empty())
            .toPoolInfo(definition.scheme(), "the pool is being opened");
  }

  /**
   * Creates a pool on blank disks. Changes nothing unless all of them are acceptable. Can be
   * repeated after a crash. Does nothing if the disks already hold this owner's pool.
   */
  public static void createOnBlankDisks(Definition definition, PoolMounts mounts, Env env)
      throws BackstayException, IOException {
    MountPointRegistry mountPoints = new MountPointRegistry(mounts, env, definition.paths());
    try {
      new DiskAdmin(mountPoints, env).create(definition);
    } finally {
      mountPoints.close();
    }
  }

  /**
   * Starts to look for the disks, and returns at once.
   *
   * @param serverDirectory the server's own directory
   * @param onHalt called once if an open pool loses too many disks. From then on every operation
   *     fails, and the process must stop.
   */
  public static Pool start(
      Definition definition,
      Directory serverDirectory,
      PoolMounts mounts,
      ErasureCode code,
      Env env,
      Runnable onHalt)
      throws IOException {
    Pool pool = new Pool(definition, serverDirectory, mounts, code, env, onHalt);
    pool.schedule("watch disks", pool::watch);
    return pool;
  }

  /** A single failure is not reported: it is normal while a disk leaves. */
  private record BackgroundTaskFailure(String text, boolean isRepeated) {}

  private void schedule(String name, PeriodicTask.Body body) {
    tasks.add(
        new PeriodicTask(env, name, POLL_INTERVAL, () -> attempt(name, body))
            .withRetryDelay(RETRY_AFTER)
            .withoutHangDetection()
            .startNow());
  }

  private void attempt(String name, PeriodicTask.Body body) throws Exception {
    if (closed || open.flatMap(pool -> pool.disks().haltReason()).isPresent()) return;
    try {
      body.run();
      failures.remove(name);
    } catch (IOException | RuntimeException e) {
      recordFailure(name, e instanceof IOException ? e.getMessage() : e.toString());
      throw e;
    }
  }

  private void recordFailure(String name, String reason) {
    String text = "the pool keeps failing to %s: %s".formatted(name, reason);
    failures.put(name, new BackgroundTaskFailure(text, failures.containsKey(name)));
  }

  private void watch() throws IOException, InterruptedException {
    try (var _ = membershipLock.acquireInterruptibly()) {
      if (closed) return;
      if (open.isPresent()) open.get().reconcileMembers();
      else tryToOpen();
    }
  }

  private void tryToOpen() throws IOException {
    DiskDiscoveryResult scanResult = DiskDiscoveryResult.scan(mountPoints, definition.owner(), id);
    Optional<String> obstacle =
        scanResult
            .cannotOpenReason()
            .or(() ->
                scanResult
                    .newest()
                    .filter(label -> !label.scheme().equals(definition.scheme()))
                    .map(label ->
                        "the disks have the erasure code %s, but the archive is configured for %s"
                            .formatted(label.scheme(), definition.scheme())));
    if (obstacle.isPresent()) {
      if (!obstacle.get().equals(whileClosed.reason()))
        LOG.error("the pool waits: {}", obstacle.get());
      whileClosed = scanResult.toPoolInfo(definition.scheme(), obstacle.get());
      return;
    }
    try {
      mountPoints.writeState(serverDirectory, scanResult.newest().orElseThrow().pool());
      OpenPool pool = new OpenPool(scanResult, mountPoints, code, env, onHalt);
      open = Optional.of(pool);
      schedule("free space and check disks", pool::probeAndCollectGarbage);
      schedule("merge its tables", pool::runMaintenance);
      schedule("repair", pool::repair);
      decided.countDown();
    } catch (IOException e) {
      whileClosed =
          scanResult.toPoolInfo(
              definition.scheme(), "the pool cannot be opened: " + e.getMessage());
      throw e;
    }
  }

  /**
   * Waits until enough disks are present, and returns the pool's root. Its {@link
   * Directory#requireSpace} also throws {@link NoRedundancyException}.
   *
   * @throws IOException if the pool is closed first
   */
  public Directory awaitRootDirectory() throws IOException, InterruptedException {
    decided.await();
    return new PoolDirectory(
        open.orElseThrow(() -> new IOException("the pool was closed")), List.of());
  }

  /** The current state. Never waits for a disk. Works while the pool is unavailable. */
  public PoolInfo info() {
    List<String> repeated =
        failures.values().stream()
            .filter(BackgroundTaskFailure::isRepeated)
            .map(BackgroundTaskFailure::text)
            .toList();
    return open.map(pool -> pool.info().withFailures(repeated)).orElse(whileClosed);
  }

  OpenPool requireOpen() throws BackstayException {
    return open.orElseThrow(() ->
        ErrorCode.WRONG_STATE
            .exception("the archive's pool is unavailable")
            .found(whileClosed.reason())
            .next("bring the missing disks back; see: backstay disk status"));
  }

  private interface DiskChangeAction {
    void apply(OpenPool pool, String path) throws BackstayException, IOException;
  }

  /** Makes a change at a mount point, which the pool watches from then on if the change is made. */
  private void change(String path, DiskChangeAction change) throws BackstayException, IOException {
    try (var _ = membershipLock.acquire()) {
      OpenPool pool = requireOpen();
      boolean isNew = !mountPoints.paths().contains(path);
      try {
        change.apply(pool, path);
      } catch (BackstayException e) {
        if (isNew) mountPoints.remove(path);
        throw e;
      }
      mountPoints.writeState(serverDirectory, pool.disks().label().pool());
      pool.reconcileMembers();
    }
  }

  /** Prepares a blank disk for this pool. Idempotent. */
  public void initDisk(String path) throws BackstayException, IOException {
    change(path, changes::init);
  }

  /**
   * Makes an initialized disk a member; the repair then starts by itself. For a member, cancels its
   * drain and clears its errors. Idempotent.
   */
  public void addDisk(String path) throws BackstayException, IOException {
    change(path, changes::add);
  }

  /** Whether {@link #failDisk} may leave files with too few shards. */
  public enum DataLossPolicy {
    REFUSED,
    ACCEPTED
  }

  /**
   * Gives up a disk for good. Works while the pool is unavailable. Idempotent until the disk's
   * shards have been rebuilt, and it has left the pool.
   */
  public void failDisk(String path, DataLossPolicy lossPolicy)
      throws BackstayException, IOException {
    try (var _ = membershipLock.acquire()) {
      if (open.isPresent()) changes.fail(open.get(), path, lossPolicy);
      else
        changes.fail(
            DiskDiscoveryResult.scan(mountPoints, definition.owner(), id), path, lossPolicy);
    }
  }

  /**
   * Checks now whether the disks respond, so that {@link #info} shows one that was just removed.
   */
  public void probeDisks() throws IOException {
    try (var _ = membershipLock.acquire()) {
      if (open.isPresent()) open.get().disks().probe();
    }
  }

  /**
   * Starts to move a disk's shards to other disks. When it holds none, it leaves the pool and
   * {@link #info}. Idempotent until then. {@link #addDisk} cancels it.
   */
  public void drainDisk(String path) throws BackstayException, IOException {
    change(path, changes::drain);
  }

  /** Repairs without throttling or waiting for missing disks, until the queue is empty. */
  public void expediteRepair() throws BackstayException {
    requireOpen().repairer().expedite();
  }

  /**
   * The paths of the files at or below a path, such as {@code volumes/vol0}; at most {@code limit},
   * in order, after the given one.
   */
  public List<String> listFiles(String path, Optional<String> after, int limit)
      throws BackstayException, IOException {
    PoolNamespace.DirEntry dirEntry = find(path);
    if (!dirEntry.isDirectory()) return after.isEmpty() ? List.of(path) : List.of();
    String prefix = path.isEmpty() ? "" : path + "/";
    List<String> begun =
        after
            .filter(last -> last.startsWith(prefix))
            .map(last -> List.of(last.substring(prefix.length()).split("/")))
            .orElse(List.of());
    List<String> found = new ArrayList<>();
    requireOpen()
        .tree()
        .walk(dirEntry.id(), prefix, begun, (file, _) -> found.add(file) && found.size() < limit);
    return found;
  }

  private PoolNamespace.DirEntry find(String path) throws BackstayException, IOException {
    PoolNamespace tree = requireOpen().tree();
    if (path.isEmpty()) return new PoolNamespace.DirEntry(PoolNamespace.ROOT, true);
    List<String> names = List.of(path.split("/", -1));
    try {
      return tree.find(names.subList(0, names.size() - 1), names.getLast())
          .orElseThrow(() -> fileNotFound(path));
    } catch (NotDirectoryException e) {
      throw fileNotFound(path);
    }
  }

  private static BackstayException fileNotFound(String path) {
    return ErrorCode.NOT_FOUND.exception("the pool has no file " + path);
  }

  /** Receives the progress of a check, and may slow it down or interrupt it. */
  public interface CheckProgressListener {
    /**
     * Called after each step of about 1 MiB, while the file is not locked.
     *
     * @param readBytes read from the disks in this step
     * @param fileBytes how far this step has advanced in the file, including holes
     */
    void onProgress(long readBytes, long fileBytes) throws InterruptedException;
  }

  /** Reads every shard of a file and checks the parity. Changes no shard. */
  public PoolFileCheckReport verifyFile(String path, CheckProgressListener listener)
      throws BackstayException, IOException, InterruptedException {
    PoolContext context = requireOpen().context();
    return report(
        path,
        listener,
        file -> {
          ShardChecker check = ShardChecker.forVerify(file, context);
          check.checkAll(listener);
          check.finish();
          return check;
        });
  }

  /** Like {@link #verifyFile}, but rewrites bad units, and moves missing shards to spare disks. */
  public PoolFileCheckReport repairFile(String path, CheckProgressListener listener)
      throws BackstayException, IOException, InterruptedException {
    ShardRepairer repairer = requireOpen().repairer();
    return report(path, listener, file -> repairer.repair(file, listener));
  }

  private PoolFileCheckReport report(
      String path,
      CheckProgressListener listener,
      PoolNamespace.FileAction<ShardChecker, InterruptedException> check)
      throws BackstayException, IOException, InterruptedException {
    return requireOpen()
        .tree()
        .withFile(
            find(path).id(),
            file -> {
              if (file.shards().isPresent()) return check.apply(file).report(path);
              listener.onProgress(0, file.sizeBytes());
              return new PoolFileCheckReport(path, file.sizeBytes(), List.of(), 0);
            })
        .orElseThrow(() -> fileNotFound(path));
  }

  /** A place in the pool's scrub, which can be stored to continue after a restart. */
  public record ScrubCursor(long file, long stripe) {
    public static final ScrubCursor START = new ScrubCursor(0, 0);
  }

  /**
   * The result of one step of a scrub.
   *
   * @param next empty at the end of the pool
   * @param fileBytes how far the step has advanced; a whole scrub adds up to about {@link
   *     #fileBytes}
   */
  public record ScrubStepResult(
      Optional<ScrubCursor> next,
      long readBytes,
      long fileBytes,
      long repairedUnits,
      long lostStripes) {}

  /**
   * Checks about 1 MiB of data and parity, and repairs what it can. The first step checks every
   * copy of the names and labels instead.
   */
  public ScrubStepResult scrubStep(ScrubCursor cursor) throws IOException {
    OpenPool pool = open.orElseThrow(() -> new IOException(whileClosed.reason()));
    if (cursor.equals(ScrubCursor.START)) {
      pool.requestOrphanSweep();
      return new ScrubStepResult(
          Optional.of(new ScrubCursor(1, 0)), 0, 0, pool.context().names().scrub(), 0);
    }
    SortedMap<Long, Inode> inodes = pool.tree().inodesFrom(cursor.file());
    if (inodes.isEmpty()) return new ScrubStepResult(Optional.empty(), 0, 0, 0, 0);
    long id =
        inodes.entrySet().stream()
            .filter(entry -> !entry.getValue().isSmall())
            .map(Map.Entry::getKey)
            .findFirst()
            .orElse(inodes.lastKey());
    ScrubStepResult skipped =
        new ScrubStepResult(Optional.of(new ScrubCursor(id + 1, 0)), 0, 0, 0, 0);
    if (inodes.get(id).isSmall()) return skipped;
    long stripe = id == cursor.file() ? cursor.stripe() : 0;
    return pool.tree()
        .withFile(
            id,
            file -> {
              ShardChecker check = ShardChecker.forRepair(file, pool.context());
              OptionalLong next = check.checkNextBatch(stripe);
              check.finish();
              return new ScrubStepResult(
                  next.isEmpty()
                      ? skipped.next()
                      : Optional.of(new ScrubCursor(id, next.getAsLong())),
                  check.readBytes(),
                  check.offsetOf(next) - check.offsetOf(OptionalLong.of(stripe)),
                  check.repairedUnits(),
                  check.lostStripes());
            })
        .orElse(skipped);
  }

  /** The total size of the pool's striped files, including holes. */
  public long totalStripedFileBytes() {
    return open.map(pool -> pool.tree().shardCounts().count(layout -> true).bytes()).orElse(0L);
  }

  /** Commits the names, and stops. Every later operation fails. */
  @Override
  public void close() throws IOException {
    closed = true;
    tasks.forEach(PeriodicTask::cancel);
    try (var _ = membershipLock.acquire()) {
      if (open.isPresent() && open.get().disks().haltReason().isEmpty())
        open.get().tree().collectGarbage();
    } finally {
      open.ifPresent(pool -> pool.disks().haltQuietly("the archive is stopping"));
      open.ifPresent(pool -> pool.tree().openedShardSets().forEach(ShardSet::close));
      decided.countDown();
      mountPoints.close();
    }
  }
}
