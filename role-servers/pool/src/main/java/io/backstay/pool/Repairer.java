package io.backstay.pool;

import io.backstay.model.PoolScheme;
import io.backstay.seam.BackgroundTask;
import io.backstay.seam.Directory;
import io.backstay.seam.Guard;
import io.backstay.seam.Time;
import io.backstay.wire.PoolFacts;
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
 * missing for a while. It keeps no queue: what is to be done follows from the {@link Census}, so a
 * restart loses at most the progress within one file.
 */
final class Repairer {
  /** A missing disk gets this long to return before its shards are rebuilt on spare disks. */
  private static final Duration PATIENCE = Duration.ofMinutes(10);

  /** The repair runs at half speed until the archive has left the pool alone for this long. */
  private static final Duration BUSY_FOR = Duration.ofSeconds(1);

  /**
   * Repairing a file of up to this size takes less time than flushing the disks afterwards. Such
   * files are repaired concurrently, so that their flushes overlap.
   */
  private static final long SMALL_BYTES = 1 << 20;

  private static final int SMALL_AT_ONCE = 16;
  private static final Duration REST_MAX = Duration.ofMillis(200);
  private static final int LOST_PATHS_MAX = 20;
  private static final Logger LOG = LoggerFactory.getLogger(Repairer.class);

  /** What a file needs. */
  private enum Need {
    NOTHING,
    REPAIR,
    /** It lacks a shard, or should leave a disk, but no disk can take the shard. */
    A_DISK
  }

  /** The repair since the queue was last empty. */
  private record Progress(
      Instant started, long files, long bytes, Optional<String> inFlight, long inFlightBytes) {}

  private final PoolParts parts;
  private final Disks disks;
  private final FileTree tree;
  private final Time time;

  /** Held while files are repaired, or orphans are deleted. */
  private final Guard turn = new Guard();

  private final AtomicBoolean recheck = new AtomicBoolean(true);
  private volatile boolean urgent;
  private volatile long lastUseNanos;
  private volatile boolean running;
  private volatile Optional<Progress> progress = Optional.empty();
  private volatile List<String> lostPaths = List.of();
  private Census.Count lostWhenListed = Census.Count.NONE;

  Repairer(PoolParts parts, FileTree tree) {
    this.parts = parts;
    this.disks = parts.disks();
    this.tree = tree;
    this.time = disks.time();
    this.lastUseNanos = time.nanos() - BUSY_FOR.toNanos();
  }

  /** Notes that the archive is using the pool. */
  void noteUse() {
    lastUseNanos = time.nanos();
  }

  /** Stops throttling, and stops waiting for missing disks, until the queue is empty. */
  void hurry() {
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
  private int margin(Census.Layout layout) {
    return (int) present(layout.current()) - disks.scheme().data();
  }

  private boolean isLost(Census.Layout layout) {
    return layout.health() != Inode.Health.FINE || present(layout.disks()) < disks.scheme().data();
  }

  private boolean mustLeave(Disk disk) {
    return disk.status != Label.Status.ACTIVE
        || (disk.isMissing() && (urgent || disk.absence().compareTo(PATIENCE) > 0));
  }

  private Optional<Disk> spare(Collection<Integer> taken) {
    return disks.present().stream()
        .filter(disk -> disk.isWritable() && !taken.contains(disk.id) && disk.space.bulkBytes() > 0)
        .max(Comparator.comparing(disk -> disk.space.usableBytes()));
  }

  private Need need(Census.Layout layout) {
    if (layout.health() == Inode.Health.DAMAGED || present(layout.disks()) < disks.scheme().data())
      return Need.NOTHING;
    if (layout.health() == Inode.Health.RECHECK || present(layout.stale()) > 0) return Need.REPAIR;
    boolean mustMove = layout.disks().stream().map(disks::get).anyMatch(this::mustLeave);
    if (mustMove && spare(layout.disks()).isPresent()) return Need.REPAIR;
    return mustMove || margin(layout) < disks.scheme().parity() ? Need.A_DISK : Need.NOTHING;
  }

  /** How many more disks may fail before a file becomes unreadable. */
  int tolerance() {
    PoolScheme scheme = disks.scheme();
    int ofPool =
        Math.min(scheme.parity() - disks.missing().size(), disks.present().size() - scheme.data());
    return Math.min(
        ofPool, tree.census().all().keySet().stream().mapToInt(this::margin).min().orElse(ofPool));
  }

  /** Whether the repair is filling this disk. */
  boolean isRebuilding(Disk disk) {
    Predicate<Census.Layout> fills =
        layout ->
            layout.stale().contains(disk.id)
                || (present(layout.stale()) == 0
                    && layout.health() == Inode.Health.FINE
                    && spare(layout.disks()).equals(Optional.of(disk)));
    return tree.census().of(layout -> need(layout) == Need.REPAIR && fills.test(layout)).files()
        > 0;
  }

  PoolFacts.Repair facts() {
    Map<Census.Layout, Census.Count> layouts = tree.census().all();
    Map<Need, Census.Count> needs = new EnumMap<>(Need.class);
    layouts.forEach((layout, count) -> needs.merge(need(layout), count, Census.Count::plus));
    Census.Count queued = needs.getOrDefault(Need.REPAIR, Census.Count.NONE);
    Optional<Progress> shown = progress.filter(any -> running || queued.files() == 0);
    long inFlightBytes = shown.map(Progress::inFlightBytes).orElse(0L);
    long doneBytes = shown.map(Progress::bytes).orElse(0L) + inFlightBytes;
    long leftBytes = Math.max(0, queued.bytes() - inFlightBytes);
    long lost = tree.census().of(this::isLost).files();
    return new PoolFacts.Repair(
        lost == 0 || !recheck.get(),
        queued.files(),
        leftBytes,
        needs.getOrDefault(Need.A_DISK, Census.Count.NONE).files(),
        shown.map(Progress::files).orElse(0L),
        doneBytes,
        shown.flatMap(Progress::inFlight),
        shown.map(Progress::started),
        shown
            .filter(any -> queued.files() > 0 && doneBytes > 0)
            .map(now -> Duration.between(now.started(), time.now()).toMillis() / 1000.0)
            .map(seconds -> Math.round(seconds * leftBytes / doneBytes)),
        lost,
        lost == 0 ? List.of() : lostPaths);
  }

  /** Repairs what can be repaired now: the files with the fewest shards first. */
  void work() throws IOException, InterruptedException {
    if (recheck.get()) {
      markForRecheck();
      recheck.set(false);
    }
    listLost();
    boolean wasUrgent = urgent;
    int[] margins =
        tree.census().all().keySet().stream()
            .filter(layout -> need(layout) == Need.REPAIR)
            .mapToInt(this::margin)
            .distinct()
            .sorted()
            .toArray();
    if (margins.length == 0) {
      running = false;
      if (wasUrgent) urgent = false;
      return;
    }
    if (!running) progress = Optional.of(new Progress(time.now(), 0, 0, Optional.empty(), 0));
    running = true;
    List<Disk> present = disks.present();
    AtomicReference<IOException> failure = new AtomicReference<>();
    for (int margin : margins) {
      Map<Long, String> small = new LinkedHashMap<>();
      tree.walkAll((path, file) -> {
        Optional<Inode> inode = tree.inode(file).filter(one -> isDue(one, margin));
        if (inode.isPresent() && inode.get().sizeBytes() > SMALL_BYTES)
          repairQueued(Map.of(file, path), failure);
        else if (inode.isPresent()) small.put(file, path);
        if (small.size() == SMALL_AT_ONCE) {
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
        .filter(layout -> need(layout) == Need.REPAIR && margin(layout) <= margin)
        .isPresent();
  }

  private Optional<Census.Layout> layoutOf(long file) throws IOException {
    return tree.inode(file).flatMap(Repairer::layoutOf);
  }

  /** Empty for a file that is stored in its inode, and so has no shards. */
  private static Optional<Census.Layout> layoutOf(Inode inode) {
    return inode.isSmall() ? Optional.empty() : Optional.of(Census.Layout.of(inode));
  }

  private void markForRecheck() throws IOException {
    if (tree.census().of(layout -> layout.health() == Inode.Health.DAMAGED).files() == 0) return;
    tree.walkAll((path, id) -> {
      if (layoutOf(id).filter(layout -> layout.health() == Inode.Health.DAMAGED).isPresent())
        tree.with(
            id,
            file ->
                file.exclusively(() -> {
                  file.setHealth(Inode.Health.RECHECK);
                  return file.saveMarks();
                }));
      return true;
    });
  }

  private void listLost() throws IOException {
    Census.Count lost = tree.census().of(this::isLost);
    if (lost.equals(lostWhenListed)) return;
    List<String> paths = new ArrayList<>();
    if (lost.files() > 0)
      tree.walkAll((path, file) -> {
        if (layoutOf(file).filter(this::isLost).isPresent()) paths.add(path);
        return paths.size() < Math.min(lost.files(), LOST_PATHS_MAX);
      });
    if (!paths.isEmpty()) LOG.error("{} files have too few shards: {}", lost.files(), paths);
    lostPaths = List.copyOf(paths);
    lostWhenListed = lost;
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
    List<BackgroundTask.Work> repairs = new ArrayList<>();
    files.forEach((id, path) ->
        repairs.add(() -> {
          AtomicLong bytes = new AtomicLong();
          try {
            tree.with(id, file -> repair(file, this::mustLeave, pace(before, path, bytes)));
            doneFiles.incrementAndGet();
            doneBytes.addAndGet(bytes.get());
          } catch (IOException e) {
            failure.compareAndSet(null, new IOException(path + ": " + e.getMessage(), e));
          } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
          }
        }));
    try (var _ = turn.holdInterruptibly()) {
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
   * Unlike {@link Time#forkAll}, this runs the first repair in the calling thread. A large file is
   * repaired alone, so interrupting the caller stops its repair.
   */
  private void runAll(List<BackgroundTask.Work> all) throws IOException {
    List<BackgroundTask> others =
        all.stream().skip(1).map(work -> new BackgroundTask("repair", work, time)).toList();
    try {
      all.getFirst().run();
    } finally {
      others.forEach(BackgroundTask::end);
    }
    for (BackgroundTask other : others) other.await();
  }

  /** Shows the progress within a file, and throttles its repair. */
  private Pool.Pace pace(Progress before, String path, AtomicLong doneBytes) {
    AtomicLong stepBegan = new AtomicLong(time.nanos());
    return (readBytes, fileBytes) -> {
      progress =
          Optional.of(
              new Progress(
                  before.started(),
                  before.files(),
                  before.bytes(),
                  Optional.of(path),
                  doneBytes.addAndGet(fileBytes)));
      long now = time.nanos();
      if (!urgent && !turn.hasQueuedThreads() && now - lastUseNanos < BUSY_FOR.toNanos())
        time.sleep(Duration.ofNanos(Math.min(REST_MAX.toNanos(), now - stepBegan.get())));
      stepBegan.set(time.nanos());
    };
  }

  /** Repairs one file now, also if its missing disks may still return. */
  FileCheck repair(PoolFile file, Pool.Pace pace) throws IOException, InterruptedException {
    try (var _ = turn.holdInterruptibly()) {
      return repair(file, disk -> !disk.isWritable(), pace);
    }
  }

  /** The caller, or the thread that waits for it in {@link #runAll}, must hold {@link #turn}. */
  private FileCheck repair(PoolFile file, Predicate<Disk> leave, Pool.Pace pace)
      throws IOException, InterruptedException {
    ShardSet shards = file.shards().orElseThrow();
    try {
      file.exclusively(() -> begin(file, shards, leave));
      FileCheck check = FileCheck.repairing(file, parts);
      check.all((readBytes, fileBytes) -> {
        if (Thread.interrupted()) throw new InterruptedException();
        // Stop moving a shard when its new disk runs short of space. The old shard stays valid.
        for (Shard copy : shards.copies())
          if (copy.disk.space.bulkBytes() <= 0) shards.dropCopy(copy);
        pace.step(readBytes, fileBytes);
      });
      List<Shard> replaced = check.concludeRebuild();
      // Delete the old shards only after the inode that names their verified copies is durable.
      if (!replaced.isEmpty()) parts.names().commit();
      for (Shard shard : replaced) delete(shard.disk, file.id);
      return check;
    } finally {
      shards.copies().forEach(shards::dropCopy);
    }
  }

  private boolean begin(PoolFile file, ShardSet shards, Predicate<Disk> leave) throws IOException {
    // A file with too few shards keeps its disks, because they may return.
    if (Integer.bitCount(shards.present()) < disks.scheme().data()) return false;
    List<Integer> taken = new ArrayList<>(shards.diskIds());
    for (Shard shard : shards.shards()) {
      Optional<Disk> spare = spare(taken).filter(any -> leave.test(shard.disk));
      if (spare.isEmpty()) continue;
      taken.add(spare.get().id);
      if (shard.disk.status == Label.Status.FAILED) shards.reassign(shard.position, spare.get());
      else shards.beginCopy(shard.position, spare.get());
    }
    shards.reopen();
    shards.prepare(shards.at(shards.present() & shards.stale()));
    shards.beginRebuild();
    return file.saveMarks();
  }

  private void delete(Disk disk, long file) throws IOException {
    Disks.Io io = disks.io();
    if (disk.isPresent()) io.write(disk, (link, scratch) -> Shard.delete(link, file));
    io.await();
  }

  /**
   * Deletes the shard files on a disk that belong to no file. A crash leaves such files behind, and
   * so does a deletion while the disk is away.
   */
  void deleteOrphans(Disk disk) throws IOException, InterruptedException {
    for (String folder : list(disk, Link::shards)) {
      if (!folder.matches(Shard.NAME)) continue;
      try (var _ = turn.holdInterruptibly()) {
        List<String> names = list(disk, link -> link.shards().child(folder));
        List<Long> orphans = new ArrayList<>();
        for (String name : names)
          if (name.matches(Shard.NAME) && tree.isOrphan(HexFormat.fromHexDigitsToLong(name), disk))
            orphans.add(HexFormat.fromHexDigitsToLong(name));
        boolean isUnused = tree.isFolderUnused(HexFormat.fromHexDigitsToLong(folder));
        if (isUnused || !orphans.isEmpty()) parts.names().commit();
        for (long file : orphans) delete(disk, file);
        if (!isUnused || orphans.size() < names.size()) continue;
        Disks.Io io = disks.io();
        io.write(disk, (link, scratch) -> link.shards().delete(folder));
        io.await();
      }
    }
  }

  private interface Folder {
    Directory on(Link link) throws IOException;
  }

  private List<String> list(Disk disk, Folder folder) throws IOException {
    AtomicReference<List<String>> names = new AtomicReference<>();
    Disks.Io io = disks.io();
    Disks.Call call = io.read(disk, (link, scratch) -> names.set(folder.on(link).list()));
    io.await();
    return call.succeeded() && disk.isPresent() ? names.get() : List.of();
  }
}
