package io.backstay.pool;

import io.backstay.model.ObjectReport;
import io.backstay.model.PoolScheme;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.seam.Directory;
import io.backstay.seam.ErasureCode;
import io.backstay.seam.Guard;
import io.backstay.seam.Mounts;
import io.backstay.seam.PeriodicTask;
import io.backstay.seam.Time;
import io.backstay.server.ServerConfig;
import io.backstay.wire.PoolFacts;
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
 * <p><b>Names</b> and small files are in a {@link NameStore}, of which every disk has a copy. The
 * {@link FileTree} makes directories of them.
 *
 * <p><b>Data</b> is in k+m {@link Shard} files on different disks. A {@link PoolFile} writes new
 * stripes straight to them, and changes old ones through the {@link OverwriteJournal}.
 *
 * <p><b>Disks</b> are recognized by their {@link Label}. The {@link Assembly} decides whether
 * enough of them are there to start. {@link Disks} leaves out those that fail, and {@link OpenPool}
 * takes them back.
 *
 * <p><b>Repair.</b> The {@link Repairer} runs a {@link FileCheck} on every file that lacks a shard.
 */
public final class Pool implements Closeable {
  private static final Duration LOOK_EVERY = Duration.ofSeconds(1);
  private static final Duration RETRY_AFTER = Duration.ofSeconds(10);
  private static final Logger LOG = LoggerFactory.getLogger(Pool.class);

  /**
   * What a pool is made of.
   *
   * @param owner names the archive, such as {@code GROUP/a0}; disks of another owner are refused
   * @param paths the mount points that the pool was created with; later ones are remembered
   */
  public record Settings(String owner, PoolScheme scheme, List<String> paths) {
    public static Settings of(ServerConfig.Disks disks, String group, String archive) {
      return new Settings(group + "/" + archive, disks.scheme(), disks.paths());
    }
  }

  private final Settings settings;
  private final Directory own;
  private final ErasureCode code;
  private final Time time;
  private final Runnable halted;
  private final MountPoints points;
  private final Optional<Long> id;
  private final DiskChanges changes;
  private final List<PeriodicTask> tasks = new CopyOnWriteArrayList<>();
  private final CountDownLatch decided = new CountDownLatch(1);

  /** By the name of the chore. An entry stays until an attempt succeeds. */
  private final Map<String, Failure> failures = new ConcurrentSkipListMap<>();

  /** Held while the pool is opened, and while its members change. */
  private final Guard membership = new Guard();

  private volatile Optional<OpenPool> open = Optional.empty();
  private volatile PoolFacts whileClosed;
  private volatile boolean closed;

  private Pool(
      Settings settings, Directory own, Mounts mounts, ErasureCode code, Time time, Runnable halted)
      throws IOException {
    this.settings = settings;
    this.own = own;
    this.code = code;
    this.time = time;
    this.halted = halted;
    this.points = new MountPoints(mounts, time, settings.paths());
    Optional<MountPoints.Note> note = MountPoints.noteIn(own);
    note.ifPresent(known -> known.paths().forEach(points::lane));
    this.id = note.map(MountPoints.Note::pool);
    this.changes = new DiskChanges(points, time);
    this.whileClosed =
        new Assembly(List.of(), Optional.empty())
            .facts(settings.scheme(), "the pool is being opened");
  }

  /**
   * Creates a pool on blank disks. Changes nothing unless all of them are acceptable. Can be
   * repeated after a crash. Does nothing if the disks already hold this owner's pool.
   */
  public static void create(Settings settings, Mounts mounts, Time time)
      throws RefusedException, IOException {
    MountPoints points = new MountPoints(mounts, time, settings.paths());
    try {
      new DiskChanges(points, time).create(settings);
    } finally {
      points.close();
    }
  }

  /**
   * Starts to look for the disks, and returns at once.
   *
   * @param own the server's own directory
   * @param halted called once if an open pool loses too many disks. From then on every operation
   *     fails, and the process must stop.
   */
  public static Pool start(
      Settings settings, Directory own, Mounts mounts, ErasureCode code, Time time, Runnable halted)
      throws IOException {
    Pool pool = new Pool(settings, own, mounts, code, time, halted);
    pool.repeat("watch disks", pool::watch);
    return pool;
  }

  /** A single failure is not reported: it is normal while a disk leaves. */
  private record Failure(String text, boolean isRepeated) {}

  private void repeat(String name, PeriodicTask.Body body) {
    tasks.add(
        new PeriodicTask(time, name, LOOK_EVERY, () -> attempt(name, body))
            .retryingAfter(RETRY_AFTER)
            .longRunning()
            .startNow());
  }

  private void attempt(String name, PeriodicTask.Body body) throws Exception {
    if (closed || open.flatMap(pool -> pool.disks().halted()).isPresent()) return;
    try {
      body.run();
      failures.remove(name);
    } catch (IOException | RuntimeException e) {
      noteFailure(name, e instanceof IOException ? e.getMessage() : e.toString());
      throw e;
    }
  }

  private void noteFailure(String name, String reason) {
    String text = "the pool keeps failing to %s: %s".formatted(name, reason);
    failures.put(name, new Failure(text, failures.containsKey(name)));
  }

  private void watch() throws IOException, InterruptedException {
    try (var _ = membership.holdInterruptibly()) {
      if (closed) return;
      if (open.isPresent()) open.get().watchMembers();
      else tryToOpen();
    }
  }

  private void tryToOpen() throws IOException {
    Assembly assembly = Assembly.look(points, settings.owner(), id);
    Optional<String> obstacle =
        assembly
            .obstacle()
            .or(() ->
                assembly
                    .newest()
                    .filter(label -> !label.scheme().equals(settings.scheme()))
                    .map(label ->
                        "the disks have the erasure code %s, but the archive is configured for %s"
                            .formatted(label.scheme(), settings.scheme())));
    if (obstacle.isPresent()) {
      if (!obstacle.get().equals(whileClosed.reason()))
        LOG.error("the pool waits: {}", obstacle.get());
      whileClosed = assembly.facts(settings.scheme(), obstacle.get());
      return;
    }
    try {
      points.writeNote(own, assembly.newest().orElseThrow().pool());
      OpenPool pool = new OpenPool(assembly, points, code, time, halted);
      open = Optional.of(pool);
      repeat("free space and check disks", pool::tend);
      repeat("merge its tables", pool::keepUp);
      repeat("repair", pool::repair);
      decided.countDown();
    } catch (IOException e) {
      whileClosed =
          assembly.facts(settings.scheme(), "the pool cannot be opened: " + e.getMessage());
      throw e;
    }
  }

  /**
   * Waits until enough disks are present, and returns the pool's root. Its {@link
   * Directory#requireRoom} also throws {@link NoRedundancyException}.
   *
   * @throws IOException if the pool is closed first
   */
  public Directory awaitRoot() throws IOException, InterruptedException {
    decided.await();
    return new PoolDirectory(
        open.orElseThrow(() -> new IOException("the pool was closed")), List.of());
  }

  /** The current state. Never waits for a disk. Works while the pool is unavailable. */
  public PoolFacts facts() {
    List<String> repeated =
        failures.values().stream().filter(Failure::isRepeated).map(Failure::text).toList();
    return open.map(pool -> pool.facts().withFailures(repeated)).orElse(whileClosed);
  }

  private OpenPool requireOpen() throws RefusedException {
    return open.orElseThrow(() ->
        new RefusedException(
            Refusal.of(RefusalCode.WRONG_STATE, "the archive's pool is unavailable")
                .found(whileClosed.reason())
                .next("bring the missing disks back; see: backstay disk status")));
  }

  private interface Change {
    void make(OpenPool pool, String path) throws RefusedException, IOException;
  }

  /** Makes a change at a mount point, which the pool watches from then on if the change is made. */
  private void change(String path, Change change) throws RefusedException, IOException {
    try (var _ = membership.hold()) {
      OpenPool pool = requireOpen();
      boolean isNew = !points.paths().contains(path);
      try {
        change.make(pool, path);
      } catch (RefusedException e) {
        if (isNew) points.forget(path);
        throw e;
      }
      points.writeNote(own, pool.disks().label().pool());
      pool.watchMembers();
    }
  }

  /** Prepares a blank disk for this pool. Idempotent. */
  public void init(String path) throws RefusedException, IOException {
    change(path, changes::init);
  }

  /**
   * Makes an initialized disk a member; the repair then starts by itself. For a member, cancels its
   * drain and clears its errors. Idempotent.
   */
  public void add(String path) throws RefusedException, IOException {
    change(path, changes::add);
  }

  /** Whether {@link #fail} may leave files with too few shards. */
  public enum Loss {
    REFUSED,
    ACCEPTED
  }

  /**
   * Gives up a disk for good. Works while the pool is unavailable. Idempotent until the disk's
   * shards have been rebuilt, and it has left the pool.
   */
  public void fail(String path, Loss loss) throws RefusedException, IOException {
    try (var _ = membership.hold()) {
      if (open.isPresent()) changes.fail(open.get(), path, loss);
      else changes.fail(Assembly.look(points, settings.owner(), id), path, loss);
    }
  }

  /**
   * Checks now whether the disks respond, so that {@link #facts} shows one that was just removed.
   */
  public void probe() throws IOException {
    try (var _ = membership.hold()) {
      if (open.isPresent()) open.get().disks().probe();
    }
  }

  /**
   * Starts to move a disk's shards to other disks. When it holds none, it leaves the pool and
   * {@link #facts}. Idempotent until then. {@link #add} cancels it.
   */
  public void drain(String path) throws RefusedException, IOException {
    change(path, changes::drain);
  }

  /** Repairs without throttling or waiting for missing disks, until the queue is empty. */
  public void repairNow() throws RefusedException {
    requireOpen().repairer().hurry();
  }

  /**
   * The paths of the files at or below a path, such as {@code volumes/vol0}; at most {@code limit},
   * in order, after the given one.
   */
  public List<String> files(String path, Optional<String> after, int limit)
      throws RefusedException, IOException {
    FileTree.Node node = find(path);
    if (!node.isDirectory()) return after.isEmpty() ? List.of(path) : List.of();
    String prefix = path.isEmpty() ? "" : path + "/";
    List<String> begun =
        after
            .filter(last -> last.startsWith(prefix))
            .map(last -> List.of(last.substring(prefix.length()).split("/")))
            .orElse(List.of());
    List<String> found = new ArrayList<>();
    requireOpen()
        .tree()
        .walk(node.id(), prefix, begun, (file, any) -> found.add(file) && found.size() < limit);
    return found;
  }

  private FileTree.Node find(String path) throws RefusedException, IOException {
    FileTree tree = requireOpen().tree();
    if (path.isEmpty()) return new FileTree.Node(FileTree.ROOT, true);
    List<String> names = List.of(path.split("/", -1));
    try {
      return tree.find(names.subList(0, names.size() - 1), names.getLast())
          .orElseThrow(() -> noFile(path));
    } catch (NotDirectoryException e) {
      throw noFile(path);
    }
  }

  private static RefusedException noFile(String path) {
    return new RefusedException(RefusalCode.NOT_FOUND, "the pool has no file " + path);
  }

  /** Receives the progress of a check, and may slow it down or interrupt it. */
  public interface Pace {
    /**
     * Called after each step of about 1 MiB, while the file is not locked.
     *
     * @param readBytes read from the disks in this step
     * @param fileBytes how far this step has advanced in the file, including holes
     */
    void step(long readBytes, long fileBytes) throws InterruptedException;
  }

  /** Reads every shard of a file and checks the parity. Changes no shard. */
  public ObjectReport verify(String path, Pace pace)
      throws RefusedException, IOException, InterruptedException {
    PoolParts parts = requireOpen().parts();
    return report(
        path,
        pace,
        file -> {
          FileCheck check = FileCheck.verifying(file, parts);
          check.all(pace);
          check.conclude();
          return check;
        });
  }

  /** Like {@link #verify}, but rewrites bad units, and moves missing shards to spare disks. */
  public ObjectReport repair(String path, Pace pace)
      throws RefusedException, IOException, InterruptedException {
    Repairer repairer = requireOpen().repairer();
    return report(path, pace, file -> repairer.repair(file, pace));
  }

  private ObjectReport report(
      String path, Pace pace, FileTree.Use<FileCheck, InterruptedException> check)
      throws RefusedException, IOException, InterruptedException {
    return requireOpen()
        .tree()
        .with(
            find(path).id(),
            file -> {
              if (file.shards().isPresent()) return check.with(file).report(path);
              pace.step(0, file.sizeBytes());
              return new ObjectReport(path, file.sizeBytes(), List.of(), 0);
            })
        .orElseThrow(() -> noFile(path));
  }

  /** A place in the pool's scrub, which can be stored to continue after a restart. */
  public record Cursor(long file, long stripe) {
    public static final Cursor START = new Cursor(0, 0);
  }

  /**
   * The result of one step of a scrub.
   *
   * @param next empty at the end of the pool
   * @param fileBytes how far the step has advanced; a whole scrub adds up to about {@link
   *     #fileBytes}
   */
  public record Scrubbed(
      Optional<Cursor> next,
      long readBytes,
      long fileBytes,
      long repairedUnits,
      long lostStripes) {}

  /**
   * Checks about 1 MiB of data and parity, and repairs what it can. The first step checks every
   * copy of the names and labels instead.
   */
  public Scrubbed scrub(Cursor cursor) throws IOException {
    OpenPool pool = open.orElseThrow(() -> new IOException(whileClosed.reason()));
    if (cursor.equals(Cursor.START)) {
      pool.sweep();
      return new Scrubbed(Optional.of(new Cursor(1, 0)), 0, 0, pool.parts().names().scrub(), 0);
    }
    SortedMap<Long, Inode> inodes = pool.tree().inodesFrom(cursor.file());
    if (inodes.isEmpty()) return new Scrubbed(Optional.empty(), 0, 0, 0, 0);
    long id =
        inodes.entrySet().stream()
            .filter(entry -> !entry.getValue().isSmall())
            .map(Map.Entry::getKey)
            .findFirst()
            .orElse(inodes.lastKey());
    Scrubbed skipped = new Scrubbed(Optional.of(new Cursor(id + 1, 0)), 0, 0, 0, 0);
    if (inodes.get(id).isSmall()) return skipped;
    long stripe = id == cursor.file() ? cursor.stripe() : 0;
    return pool.tree()
        .with(
            id,
            file -> {
              FileCheck check = FileCheck.repairing(file, pool.parts());
              OptionalLong next = check.step(stripe);
              check.conclude();
              return new Scrubbed(
                  next.isEmpty() ? skipped.next() : Optional.of(new Cursor(id, next.getAsLong())),
                  check.readBytes(),
                  check.offsetOf(next) - check.offsetOf(OptionalLong.of(stripe)),
                  check.repairedUnits(),
                  check.lostStripes());
            })
        .orElse(skipped);
  }

  /** The total size of the pool's striped files, including holes. */
  public long fileBytes() {
    return open.map(pool -> pool.tree().census().of(layout -> true).bytes()).orElse(0L);
  }

  /** Commits the names, and stops. Every later operation fails. */
  @Override
  public void close() throws IOException {
    closed = true;
    tasks.forEach(PeriodicTask::cancel);
    try (var _ = membership.hold()) {
      if (open.isPresent() && open.get().disks().halted().isEmpty()) open.get().tree().collect();
    } finally {
      open.ifPresent(pool -> pool.disks().stop("the archive is stopping"));
      open.ifPresent(pool -> pool.tree().openShards().forEach(ShardSet::close));
      decided.countDown();
      points.close();
    }
  }
}
