package io.backstay.pool;

import io.backstay.model.ErasureScheme;
import io.backstay.platform.BackgroundTask;
import io.backstay.platform.CloseableLock;
import io.backstay.platform.Directory;
import io.backstay.platform.Env;
import io.backstay.wire.PoolInfo;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.EnumMap;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Rebuilds stale shards, and moves shards off disks that have failed, are draining, or have been
 * missing for a while. It keeps no queue: what is to be done follows from the {@link
 * FileCountsByLayout}, so a restart loses at most the progress within one file.
 */
final class ShardRepairer {
  /** A missing disk gets this long to return before its shards are rebuilt on spare disks. */
  private static final Duration MISSING_DISK_GRACE = Duration.ofMinutes(10);

  /** The repair runs at half speed until the archive has left the pool alone for this long. */
  private static final Duration BUSY_FOR = Duration.ofSeconds(1);

  /**
   * Repairing a file of up to this size takes less time than flushing the disks afterwards. Such
   * files are repaired concurrently, so that their flushes overlap.
   */
  private static final long SMALL_BYTES = 1 << 20;

  private static final int SMALL_FILE_CONCURRENCY = 16;
  private static final Duration PAUSE_MAX = Duration.ofMillis(200);
  private static final Logger LOG = LoggerFactory.getLogger(ShardRepairer.class);

  /** What a file needs. */
  private enum RepairNeed {
    NOTHING,
    REPAIR,
    /** It lacks a shard, or should leave a disk, but no disk can take the shard. */
    SPARE_DISK
  }

  /** The repair since the queue was last empty. */
  private record Progress(
      Instant started, long files, long bytes, Optional<String> inFlight, long inFlightBytes) {}

  private final PoolContext context;
  private final DiskSet disks;
  private final PoolNamespace tree;
  private final Env env;

  /** Held while files are repaired, or orphans are deleted. */
  private final CloseableLock repairLock = new CloseableLock();

  private final AtomicBoolean recheck = new AtomicBoolean(true);
  private volatile boolean urgent;
  private volatile long lastUseNanos;
  private volatile boolean running;
  private volatile Optional<Progress> progress = Optional.empty();
  private volatile List<String> lostPaths = List.of();
  private FileCountsByLayout.Count lostWhenListed = FileCountsByLayout.Count.NONE;
  private long linkChangesWhenListed;

  ShardRepairer(PoolContext context, PoolNamespace tree) {
    this.context = context;
    this.disks = context.disks();
    this.tree = tree;
    this.env = disks.env();
    this.lastUseNanos = env.nanoTime() - BUSY_FOR.toNanos();
  }

  /** Notes that the archive is using the pool. */
  void recordForegroundIo() {
    lastUseNanos = env.nanoTime();
  }

  /** Stops throttling, and stops waiting for missing disks, until the queue is empty. */
  void expedite() {
    urgent = true;
    recheckDamaged();
  }

  /** Gives damaged files another try, because the disks have changed. */
  void recheckDamaged() {
    recheck.set(true);
  }

  private long present(List<Integer> ids) {
    return ids.stream().filter(id -> disks.get(id).isPresent()).count();
  }

  /** How many more current shards a file could lose. */
  private int margin(FileCountsByLayout.Layout layout) {
    return (int) present(layout.current()) - disks.scheme().data();
  }

  private boolean isLost(FileCountsByLayout.Layout layout) {
    return layout.health() != Inode.Health.FINE || present(layout.disks()) < disks.scheme().data();
  }

  private boolean mustLeave(PoolDisk disk) {
    return disk.status != DiskLabel.MemberStatus.ACTIVE
        || (disk.isMissing()
            && (urgent || disk.absentDuration().compareTo(MISSING_DISK_GRACE) > 0));
  }

  private Optional<PoolDisk> spare(Collection<Integer> taken) {
    return disks.present().stream()
        .filter(
            disk -> disk.isWritable() && !taken.contains(disk.id) && disk.space.freeBulkBytes() > 0)
        .max(Comparator.comparing(disk -> disk.space.usableBytes()));
  }

  private RepairNeed need(FileCountsByLayout.Layout layout) {
    if (layout.health() == Inode.Health.DAMAGED || present(layout.disks()) < disks.scheme().data())
      return RepairNeed.NOTHING;
    if (layout.health() == Inode.Health.RECHECK || present(layout.stale()) > 0)
      return RepairNeed.REPAIR;
    boolean mustMove = layout.disks().stream().map(disks::get).anyMatch(this::mustLeave);
    if (mustMove && spare(layout.disks()).isPresent()) return RepairNeed.REPAIR;
    return mustMove || margin(layout) < disks.scheme().parity()
        ? RepairNeed.SPARE_DISK
        : RepairNeed.NOTHING;
  }

  /** How many more disks may fail before a file becomes unreadable. */
  int failureTolerance() {
    ErasureScheme scheme = disks.scheme();
    int ofPool =
        Math.min(scheme.parity() - disks.missing().size(), disks.present().size() - scheme.data());
    return Math.min(
        ofPool,
        tree.shardCounts().all().keySet().stream().mapToInt(this::margin).min().orElse(ofPool));
  }

  /** Whether the repair is filling this disk. */
  boolean isRebuilding(PoolDisk disk) {
    Predicate<FileCountsByLayout.Layout> fills =
        layout ->
            layout.stale().contains(disk.id)
                || (present(layout.stale()) == 0
                    && layout.health() == Inode.Health.FINE
                    && spare(layout.disks()).equals(Optional.of(disk)));
    return tree.shardCounts()
            .count(layout -> need(layout) == RepairNeed.REPAIR && fills.test(layout))
            .files()
        > 0;
  }

  PoolInfo.RepairProgress info() {
    Map<FileCountsByLayout.Layout, FileCountsByLayout.Count> layouts = tree.shardCounts().all();
    Map<RepairNeed, FileCountsByLayout.Count> needs = new EnumMap<>(RepairNeed.class);
    layouts.forEach(
        (layout, count) -> needs.merge(need(layout), count, FileCountsByLayout.Count::plus));
    FileCountsByLayout.Count queued =
        needs.getOrDefault(RepairNeed.REPAIR, FileCountsByLayout.Count.NONE);
    Optional<Progress> shown = progress.filter(_ -> running || queued.files() == 0);
    long inFlightBytes = shown.map(Progress::inFlightBytes).orElse(0L);
    long doneBytes = shown.map(Progress::bytes).orElse(0L) + inFlightBytes;
    long leftBytes = Math.max(0, queued.bytes() - inFlightBytes);
    long lost = tree.shardCounts().count(this::isLost).files();
    return new PoolInfo.RepairProgress(
        lost == 0 || !recheck.get(),
        queued.files(),
        leftBytes,
        needs.getOrDefault(RepairNeed.SPARE_DISK, FileCountsByLayout.Count.NONE).files(),
        shown.map(Progress::files).orElse(0L),
        doneBytes,
        shown.flatMap(Progress::inFlight),
        shown.map(Progress::started),
        shown
            .filter(_ -> queued.files() > 0 && doneBytes > 0)
            .map(now -> Duration.between(now.started(), env.now()).toMillis() / 1000.0)
            .map(seconds -> Math.round(seconds * leftBytes / doneBytes)),
        lost,
        lost == 0 ? List.of() : lostPaths);
  }

  /** Repairs what can be repaired now: the files with the fewest shards first. */
  void repairPending() throws IOException, InterruptedException {
    if (recheck.get()) {
      markForRecheck();
      recheck.set(false);
    }
    listLost();
    boolean wasUrgent = urgent;
    int[] margins =
        tree.shardCounts().all().keySet().stream()
            .filter(layout -> need(layout) == RepairNeed.REPAIR)
            .mapToInt(this::margin)
            .distinct()
            .sorted()
            .toArray();
    if (margins.length == 0) {
      running = false;
      if (wasUrgent) urgent = false;
      return;
    }
    if (!running) progress = Optional.of(new Progress(env.now(), 0, 0, Optional.empty(), 0));
    running = true;
    List<PoolDisk> present = disks.present();
    AtomicReference<IOException> failure = new AtomicReference<>();
    for (int margin : margins) {
      Map<Long, String> small = new LinkedHashMap<>();
      tree.walkAll((path, file) -> {
        Optional<Inode> inode = tree.inode(file).filter(current -> isDue(current, margin));
        if (inode.isPresent() && inode.get().sizeBytes() > SMALL_BYTES)
          repairQueued(Map.of(file, path), failure);
        else if (inode.isPresent()) small.put(file, path);
        if (small.size() == SMALL_FILE_CONCURRENCY) {
          repairQueued(small, failure);
          small.clear();
        }
        return disks.present().equals(present);
      });
      if (!small.isEmpty()) repairQueued(small, failure);
    }
    listLost();
    if (failure.get() != null) throw failure.get();
  }

  private boolean isDue(Inode inode, int margin) {
    return layoutOf(inode)
        .filter(layout -> need(layout) == RepairNeed.REPAIR && margin(layout) <= margin)
        .isPresent();
  }

  private Optional<FileCountsByLayout.Layout> layoutOf(long file) throws IOException {
    return tree.inode(file).flatMap(ShardRepairer::layoutOf);
  }

  /** Empty for a file that is stored in its inode, and so has no shards. */
  private static Optional<FileCountsByLayout.Layout> layoutOf(Inode inode) {
    return inode.isSmall() ? Optional.empty() : Optional.of(FileCountsByLayout.Layout.of(inode));
  }

  private void markForRecheck() throws IOException {
    if (tree.shardCounts().count(layout -> layout.health() == Inode.Health.DAMAGED).files() == 0)
      return;
    tree.walkAll((path, id) -> {
      if (layoutOf(id).filter(layout -> layout.health() == Inode.Health.DAMAGED).isPresent())
        tree.withFile(
            id,
            file ->
                file.withWriteLock(() -> {
                  file.setHealth(Inode.Health.RECHECK);
                  return file.saveShardState();
                }));
      return true;
    });
  }

  private void listLost() throws IOException {
    FileCountsByLayout.Count lost = tree.shardCounts().count(this::isLost);
    long linkChanges = tree.linkChanges();
    if (lost.equals(lostWhenListed) && linkChanges == linkChangesWhenListed) return;
    List<String> paths = new ArrayList<>();
    if (lost.files() > 0)
      tree.walkAll((path, file) -> {
        if (layoutOf(file).filter(this::isLost).isPresent()) paths.add(path);
        return paths.size() < PoolInfo.RepairProgress.LOST_PATHS_MAX;
      });
    if (!paths.isEmpty() && !(lost.equals(lostWhenListed) && paths.equals(lostPaths)))
      LOG.error("{} files have too few shards: {}", lost.files(), paths);
    lostPaths = List.copyOf(paths);
    lostWhenListed = lost;
    linkChangesWhenListed = linkChanges;
  }

  /**
   * Repairs the files concurrently.
   *
   * @param files their paths, by id
   * @param failure receives the first error
   */
  private void repairQueued(Map<Long, String> files, AtomicReference<IOException> failure)
      throws IOException, InterruptedException {
    Progress before = progress.orElseThrow();
    AtomicLong doneFiles = new AtomicLong(before.files());
    AtomicLong doneBytes = new AtomicLong(before.bytes());
    List<BackgroundTask.Body> repairs = new ArrayList<>();
    files.forEach((id, path) ->
        repairs.add(() -> {
          AtomicLong bytes = new AtomicLong();
          try {
            tree.withFile(id, file -> repair(file, this::mustLeave, throttle(before, path, bytes)));
            doneFiles.incrementAndGet();
            doneBytes.addAndGet(bytes.get());
          } catch (IOException e) {
            failure.compareAndSet(null, new IOException(path + ": " + e.getMessage(), e));
          } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
          }
        }));
    try (var _ = repairLock.acquireInterruptibly()) {
      runAll(repairs);
    } finally {
      progress =
          Optional.of(
              new Progress(
                  before.started(), doneFiles.get(), doneBytes.get(), Optional.empty(), 0));
    }
    if (Thread.interrupted()) throw new InterruptedException();
  }

  /**
   * Unlike {@link Env#startVirtualThreads}, this runs the first repair in the calling thread. A
   * large file is repaired alone, so interrupting the caller stops its repair.
   */
  private void runAll(List<BackgroundTask.Body> all) throws IOException {
    List<BackgroundTask> others =
        all.stream().skip(1).map(body -> new BackgroundTask("repair", body, env)).toList();
    try {
      all.getFirst().run();
    } finally {
      others.forEach(BackgroundTask::awaitQuietly);
    }
    for (BackgroundTask other : others) other.await();
  }

  /** Shows the progress within a file, and throttles its repair. */
  private Pool.CheckProgressListener throttle(Progress before, String path, AtomicLong doneBytes) {
    AtomicLong stepBegan = new AtomicLong(env.nanoTime());
    return (readBytes, fileBytes) -> {
      progress =
          Optional.of(
              new Progress(
                  before.started(),
                  before.files(),
                  before.bytes(),
                  Optional.of(path),
                  doneBytes.addAndGet(fileBytes)));
      long now = env.nanoTime();
      if (!urgent && !repairLock.hasQueuedThreads() && now - lastUseNanos < BUSY_FOR.toNanos())
        env.sleep(Duration.ofNanos(Math.min(PAUSE_MAX.toNanos(), now - stepBegan.get())));
      stepBegan.set(env.nanoTime());
    };
  }

  /** Repairs one file now, also if its missing disks may still return. */
  ShardChecker repair(PoolFile file, Pool.CheckProgressListener throttle)
      throws IOException, InterruptedException {
    try (var _ = repairLock.acquireInterruptibly()) {
      return repair(file, disk -> !disk.isWritable(), throttle);
    }
  }

  /**
   * The caller, or the thread that waits for it in {@link #runAll}, must hold {@link #repairLock}.
   */
  private ShardChecker repair(
      PoolFile file, Predicate<PoolDisk> leave, Pool.CheckProgressListener throttle)
      throws IOException, InterruptedException {
    ShardSet shards = file.shards().orElseThrow();
    try {
      file.withWriteLock(() -> begin(file, shards, leave));
      ShardChecker check = ShardChecker.forRepair(file, context);
      check.checkAll((readBytes, fileBytes) -> {
        if (Thread.interrupted()) throw new InterruptedException();
        // Stop moving a shard when its new disk runs short of space. The old shard stays valid.
        for (Shard copy : shards.copies())
          if (copy.disk.space.freeBulkBytes() <= 0) shards.dropCopy(copy);
        throttle.onProgress(readBytes, fileBytes);
      });
      List<Shard> replaced = check.finishRebuild();
      // Delete the old shards only after the inode that names their verified copies is durable.
      if (!replaced.isEmpty()) context.names().commit();
      for (Shard shard : replaced) delete(shard.disk, file.id);
      return check;
    } finally {
      shards.copies().forEach(shards::dropCopy);
    }
  }

  private boolean begin(PoolFile file, ShardSet shards, Predicate<PoolDisk> leave)
      throws IOException {
    // A file with too few shards keeps its disks, because they may return.
    if (Integer.bitCount(shards.presentMask()) < disks.scheme().data()) return false;
    List<Integer> taken = new ArrayList<>(shards.diskIds());
    for (Shard shard : shards.shards()) {
      Optional<PoolDisk> spare = spare(taken).filter(_ -> leave.test(shard.disk));
      if (spare.isEmpty()) continue;
      taken.add(spare.get().id);
      if (shard.disk.status == DiskLabel.MemberStatus.FAILED)
        shards.reassign(shard.position, spare.get());
      else shards.beginShardMove(shard.position, spare.get());
    }
    shards.closeForReopen();
    shards.createMissingFiles(shards.shardsAt(shards.presentMask() & shards.staleMask()));
    shards.beginRebuild();
    return file.saveShardState();
  }

  private void delete(PoolDisk disk, long file) throws IOException {
    DiskSet.IoBatch io = disks.newIoBatch();
    if (disk.isPresent()) io.write(disk, (handle, scratch) -> Shard.delete(handle, file));
    io.await();
  }

  /**
   * Deletes the shard files on a disk that belong to no file. A crash leaves such files behind, and
   * so does a deletion while the disk is missing.
   */
  void deleteOrphans(PoolDisk disk) throws IOException, InterruptedException {
    for (String folder : list(disk, DiskHandle::shardDirectory)) {
      if (!folder.matches(Shard.NAME)) continue;
      try (var _ = repairLock.acquireInterruptibly()) {
        List<String> names = list(disk, handle -> handle.shardDirectory().child(folder));
        List<Long> orphans = new ArrayList<>();
        for (String name : names)
          if (name.matches(Shard.NAME) && tree.isOrphan(HexFormat.fromHexDigitsToLong(name), disk))
            orphans.add(HexFormat.fromHexDigitsToLong(name));
        boolean isUnused = tree.isShardFolderUnused(HexFormat.fromHexDigitsToLong(folder));
        if (isUnused || !orphans.isEmpty()) context.names().commit();
        for (long file : orphans) delete(disk, file);
        if (!isUnused || orphans.size() < names.size()) continue;
        DiskSet.IoBatch io = disks.newIoBatch();
        io.write(disk, (handle, scratch) -> handle.shardDirectory().delete(folder));
        io.await();
      }
    }
  }

  private interface FolderOpener {
    Directory open(DiskHandle handle) throws IOException;
  }

  private List<String> list(PoolDisk disk, FolderOpener folder) throws IOException {
    AtomicReference<List<String>> names = new AtomicReference<>();
    DiskSet.IoBatch io = disks.newIoBatch();
    DiskSet.IoCall call = io.read(disk, (handle, scratch) -> names.set(folder.open(handle).list()));
    io.await();
    return call.succeeded() && disk.isPresent() ? names.get() : List.of();
  }
}
