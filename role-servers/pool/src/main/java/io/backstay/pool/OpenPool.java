package io.backstay.pool;

import io.backstay.platform.Env;
import io.backstay.platform.ErasureCode;
import io.backstay.platform.ExponentialBackoff;
import io.backstay.wire.PoolInfo;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArraySet;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** A pool that has enough disks: its recovery after a start, and the watch over its disks. */
final class OpenPool {
  private static final Duration LABEL_INTERVAL = Duration.ofMinutes(1);

  /** A disk that keeps failing soon after its return waits twice as long each time, up to this. */
  private static final Duration RETURN_DELAY_MAX = Duration.ofMinutes(30);

  /** The same for a disk that cannot even return, such as a read-only one. */
  private static final Duration REFUSED_DELAY_MAX = Duration.ofMinutes(1);

  private static final Logger LOG = LoggerFactory.getLogger(OpenPool.class);

  /** A disk's last attempt to return. */
  private record RejoinAttempt(long nanos, long errors, Duration delay) {}

  private final MountPointRegistry mountPoints;
  private final Env env;
  private final DiskSet disks;
  private final PoolContext context;
  private final PoolNamespace tree;
  private final ShardRepairer repairer;
  private final PoolCapacity capacity;
  private final Set<PoolDisk> unswept = new CopyOnWriteArraySet<>();
  private final Map<Integer, RejoinAttempt> attempts = new HashMap<>();
  private final Set<PoolDisk> refused = new HashSet<>();
  private volatile List<String> pathsAwaitingAdd = List.of();
  private long labelledNanos;
  private boolean changedSinceLabel;

  /**
   * Opens the pool. The order matters: absent disks must have been outranked by two new labels
   * before anything changes, and an interrupted overwrite must be completed before any other.
   */
  OpenPool(
      DiskDiscoveryResult scanResult,
      MountPointRegistry mountPoints,
      ErasureCode code,
      Env env,
      Runnable halted)
      throws IOException {
    this.mountPoints = mountPoints;
    this.env = env;
    AtomicBoolean isOpen = new AtomicBoolean();
    this.disks =
        new DiskSet(
            scanResult.newest().orElseThrow(),
            env,
            () -> {
              if (isOpen.get()) halted.run();
            });
    for (DiskLabel.Member member : scanResult.members())
      if (member.current() && scanResult.locate(member).isPresent()) {
        disks.get(member.id()).connect(mountPoints.connect(scanResult.locate(member).get()));
        disks.markPresent(disks.get(member.id()));
      }
    MirroredMetadataStore names = new MirroredMetadataStore(disks);
    StripeBatchPool batches = new StripeBatchPool(disks.scheme(), code);
    AtomicLong writes = new AtomicLong();
    OverwriteJournal overwrites = new OverwriteJournal(disks, batches, writes::incrementAndGet);
    this.context =
        new PoolContext(
            disks, names, batches, overwrites, writes::incrementAndGet, new AtomicLong());
    for (DiskLabel.Member member : scanResult.members())
      if (!member.current() && scanResult.locate(member).isPresent())
        tryToAdmit(disks.get(member.id()), scanResult.locate(member).get());
    disks.requireEnoughDisks();

    disks.publishLabel();
    names.checkpoint();
    disks.publishLabel();
    names.deleteUnused();
    disks.probe();

    // Each start has an epoch of its own, so ids and numbers that begin with it are new.
    writes.set(disks.label().epoch() << Integer.SIZE);
    this.tree = new PoolNamespace(context, new AtomicLong(writes.get())::incrementAndGet);
    replayOverwrites();
    this.repairer = new ShardRepairer(context, tree);
    this.capacity = new PoolCapacity(disks, tree);
    unswept.addAll(disks.present());
    labelledNanos = env.nanoTime();
    describeAbsent(scanResult.probes());
    isOpen.set(true);
    disks.requireRunning();
  }

  private void replayOverwrites() throws IOException {
    Map<PoolDisk, OverwriteJournal.Header> headers = context.overwrites().unfinishedBatch();
    if (!headers.isEmpty())
      tree.withFile(
          headers.values().iterator().next().file(),
          file -> {
            if (file.shards().isPresent())
              context.overwrites().replay(headers, file.shards().get(), file::commitStaleMarks);
            return file;
          });
    disks.writeAll(context.overwrites()::createOnDisk);
  }

  PoolContext context() {
    return context;
  }

  DiskSet disks() {
    return disks;
  }

  PoolNamespace tree() {
    return tree;
  }

  ShardRepairer repairer() {
    return repairer;
  }

  /** The mount points of the disks that wait to be added. */
  List<String> pathsAwaitingAdd() {
    return pathsAwaitingAdd;
  }

  PoolCapacity capacity() {
    return capacity;
  }

  /** Gives a disk the names and an empty journal, and makes it present. */
  void admitDisk(PoolDisk disk, MountPointRegistry.MountProbe seen) throws IOException {
    DiskHandle handle = mountPoints.connect(seen);
    try {
      DiskFanOut.run(
          seen.executor(), env, scratch -> context.overwrites().createOnDisk(handle, scratch));
      disk.connect(handle);
      context.names().admitDisk(disk);
    } catch (IOException e) {
      disk.disconnect(e.getMessage());
      throw e;
    }
    LOG.info("the pool now uses {}", disk.path);
    unswept.add(disk);
  }

  private boolean tryToAdmit(PoolDisk disk, MountPointRegistry.MountProbe seen) {
    try {
      admitDisk(disk, seen);
      return true;
    } catch (IOException e) {
      disk.disconnect(e.getMessage());
      LOG.warn("{} cannot return to the pool: {}", seen.path(), e.getMessage());
      refused.add(disk);
      return false;
    }
  }

  /** After a disk has joined or left: makes that durable, and lets the repair reconsider. */
  void onDisksChanged() throws IOException {
    disks.publishLabelIfChanged();
    disks.probe();
    tree.openedShardSets().forEach(ShardSet::closeAbsent);
    repairer.recheckDamaged();
  }

  /** Notices disks that have gone, and frees the space of deleted files. Called every second. */
  void probeAndCollectGarbage() throws IOException {
    disks.probe();
    tree.openedShardSets().forEach(ShardSet::closeAbsent);
    changedSinceLabel |= tree.collectGarbage();
    // A new epoch exposes a disk that is rolled back later. It also stores the error counts.
    boolean counted = disks.present().stream().allMatch(disks::isErrorCountSaved);
    if (counted
        && (!changedSinceLabel || env.nanoTime() - labelledNanos < LABEL_INTERVAL.toNanos()))
      return;
    disks.publishLabel();
    changedSinceLabel = false;
    labelledNanos = env.nanoTime();
  }

  /** Takes back disks that have returned, and lets go of those that hold nothing any more. */
  void reconcileMembers() throws IOException {
    List<String> unused = new ArrayList<>(mountPoints.paths());
    disks.present().forEach(disk -> unused.remove(disk.path));
    List<MountPointRegistry.MountProbe> probes = mountPoints.probe(unused);
    describeAbsent(probes);
    for (MountPointRegistry.MountProbe seen : probes) {
      if (seen.rejectionReason(disks.currentLabel()).isPresent()) continue;
      PoolDisk disk = disks.get(seen.label().orElseThrow().disk());
      if (disk.isMissing() && isTimeToReturn(disk) && tryToAdmit(disk, seen)) onDisksChanged();
    }
    for (PoolDisk disk : disks.all())
      if (disk.status != DiskLabel.MemberStatus.ACTIVE && tree.shardCounts().shardsOn(disk) == 0)
        retire(disk);
  }

  private void retire(PoolDisk disk) throws IOException {
    if (tree.openedShardSets().stream()
        .anyMatch(shards -> shards.diskIds().contains(disk.id) && disk.isPresent())) return;
    if (disk.isPresent() && disks.present().size() <= disks.scheme().shardCount()) return;
    // The disk goes only when it is durable that no file needs it.
    context.names().commit();
    disks.markFailed(disk, "it was drained");
    disks.remove(disk);
    disks.publishLabelIfChanged();
    LOG.info("{} has left the pool", disk.path);
  }

  private boolean isTimeToReturn(PoolDisk disk) {
    RejoinAttempt last =
        attempts.getOrDefault(
            disk.id, new RejoinAttempt(env.nanoTime(), disk.errors(), Duration.ZERO));
    boolean hasNewErrors = disk.errors() > last.errors();
    boolean failedAgain = hasNewErrors || refused.contains(disk);
    Duration since = Duration.ofNanos(env.nanoTime() - last.nanos());
    if (failedAgain && since.compareTo(last.delay()) < 0) return false;
    Duration max = hasNewErrors ? RETURN_DELAY_MAX : REFUSED_DELAY_MAX;
    Duration next =
        failedAgain ? ExponentialBackoff.nextDelay(last.delay(), max) : Duration.ofSeconds(2);
    refused.remove(disk);
    attempts.put(disk.id, new RejoinAttempt(env.nanoTime(), disk.errors(), next));
    return true;
  }

  private void describeAbsent(List<MountPointRegistry.MountProbe> probes) {
    pathsAwaitingAdd =
        probes.stream()
            .filter(seen -> seen.isInitializedFor(disks.label().pool()))
            .map(MountPointRegistry.MountProbe::path)
            .toList();
    for (PoolDisk disk : disks.missing()) {
      for (MountPointRegistry.MountProbe seen : probes)
        if (seen.path().equals(disk.path))
          seen.rejectionReason(disks.currentLabel()).ifPresent(reason -> disk.detail = reason);
      if (disks.present().stream()
          .anyMatch(other -> other.id != disk.id && other.path.equals(disk.path)))
        disk.detail = MountPointRegistry.TAKEN;
    }
  }

  /** Slow housekeeping: mends and merges tables, and reads SMART data. */
  void runMaintenance() throws IOException {
    context.names().repair();
    context.names().compact();
    for (PoolDisk disk : disks.present()) disk.readSmartIfDue(mountPoints);
  }

  /** Repairs, and deletes orphans on the disks that have not been swept since they appeared. */
  void repair() throws IOException, InterruptedException {
    try {
      repairer.repairPending();
    } finally {
      for (PoolDisk disk : List.copyOf(unswept)) {
        unswept.remove(disk);
        repairer.deleteOrphans(disk);
      }
    }
  }

  /** Has the orphans of all disks deleted again. */
  void requestOrphanSweep() {
    unswept.addAll(disks.present());
  }

  PoolInfo info() {
    PoolInfo.RepairProgress repair = repairer.info();
    int tolerance = repairer.failureTolerance();
    List<PoolDisk> missing = disks.missing();
    Optional<String> waiting = capacity.noRedundancyReason();
    Optional<String> degraded = Optional.empty();
    if (repair.lostFiles() > 0) degraded = Optional.of("some files have too few shards");
    else if (!missing.isEmpty())
      degraded = Optional.of("disks are missing: " + DiskSet.formatPaths(missing));
    else if (tolerance < disks.scheme().parity())
      degraded =
          Optional.of(
              repair.queuedFiles() > 0
                  ? "shards are being rebuilt"
                  : "the pool needs another disk");
    PoolInfo.State state = PoolInfo.State.HEALTHY;
    if (disks.haltReason().isPresent()) state = PoolInfo.State.UNAVAILABLE;
    else if (waiting.isPresent()) state = PoolInfo.State.RESTORE_ONLY;
    else if (degraded.isPresent()) state = PoolInfo.State.DEGRADED;
    String reason =
        Stream.of(disks.haltReason(), waiting, degraded)
            .flatMap(Optional::stream)
            .findFirst()
            .orElse("");
    return new PoolInfo(disks.scheme(), state, reason, tolerance, diskInfo(), repair);
  }

  private List<PoolInfo.Disk> diskInfo() {
    List<PoolInfo.Disk> lines = new ArrayList<>();
    List<String> used = disks.present().stream().map(disk -> disk.path).toList();
    List<String> ready = pathsAwaitingAdd.stream().filter(path -> !used.contains(path)).toList();
    for (PoolDisk disk : disks.all()) {
      if (disk.status == DiskLabel.MemberStatus.FAILED
          && (used.contains(disk.path) || ready.contains(disk.path))) continue;
      PoolDisk.Space space = disk.space;
      lines.add(
          new PoolInfo.Disk(
              disk.path,
              stateOf(disk),
              tree.shardCounts().shardsOn(disk),
              space.totalBytes() - space.usableBytes(),
              space.totalBytes(),
              disk.errors(),
              disk.statusDetail()));
    }
    for (String path : ready)
      lines.add(new PoolInfo.Disk(path, PoolInfo.DiskState.INITIALIZED, 0, 0, 0, 0, ""));
    lines.sort(Comparator.comparing(PoolInfo.Disk::path));
    return lines;
  }

  private PoolInfo.DiskState stateOf(PoolDisk disk) {
    if (disk.status == DiskLabel.MemberStatus.FAILED) return PoolInfo.DiskState.FAILED;
    if (!disk.isPresent()) return PoolInfo.DiskState.MISSING;
    if (disk.status == DiskLabel.MemberStatus.DRAINING) return PoolInfo.DiskState.DRAINING;
    if (repairer.isRebuilding(disk)) return PoolInfo.DiskState.REBUILDING;
    return disk.isSuspect() ? PoolInfo.DiskState.SUSPECT : PoolInfo.DiskState.HEALTHY;
  }
}
