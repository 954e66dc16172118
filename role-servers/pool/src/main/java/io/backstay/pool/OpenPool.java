package io.backstay.pool;

import io.backstay.seam.Delays;
import io.backstay.seam.ErasureCode;
import io.backstay.seam.Time;
import io.backstay.wire.PoolFacts;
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
  private static final Duration LABEL_EVERY = Duration.ofMinutes(1);

  /** A disk that keeps failing soon after its return waits twice as long each time, up to this. */
  private static final Duration RETURN_DELAY_MAX = Duration.ofMinutes(30);

  /** The same for a disk that cannot even return, such as a read-only one. */
  private static final Duration REFUSED_DELAY_MAX = Duration.ofMinutes(1);

  private static final Logger LOG = LoggerFactory.getLogger(OpenPool.class);

  /** A disk's last attempt to return. */
  private record Attempt(long nanos, long errors, Duration delay) {}

  private final MountPoints points;
  private final Time time;
  private final Disks disks;
  private final PoolParts parts;
  private final FileTree tree;
  private final Repairer repairer;
  private final Room room;
  private final Set<Disk> unswept = new CopyOnWriteArraySet<>();
  private final Map<Integer, Attempt> attempts = new HashMap<>();
  private final Set<Disk> refused = new HashSet<>();
  private volatile List<String> initialized = List.of();
  private long labelledNanos;
  private boolean changedSinceLabel;

  /**
   * Opens the pool. The order matters: absent disks must have been outranked by two new labels
   * before anything changes, and an interrupted overwrite must be completed before any other.
   */
  OpenPool(Assembly assembly, MountPoints points, ErasureCode code, Time time, Runnable halted)
      throws IOException {
    this.points = points;
    this.time = time;
    AtomicBoolean isOpen = new AtomicBoolean();
    this.disks =
        new Disks(
            assembly.newest().orElseThrow(),
            time,
            () -> {
              if (isOpen.get()) halted.run();
            });
    for (Label.Member member : assembly.members())
      if (member.current() && assembly.of(member).isPresent()) {
        disks.get(member.id()).connect(points.connect(assembly.of(member).get()));
        disks.enter(disks.get(member.id()));
      }
    NameStore names = new NameStore(disks);
    Batches batches = new Batches(disks.scheme(), code);
    AtomicLong writes = new AtomicLong();
    OverwriteJournal overwrites = new OverwriteJournal(disks, batches, writes::incrementAndGet);
    this.parts =
        new PoolParts(disks, names, batches, overwrites, writes::incrementAndGet, new AtomicLong());
    for (Label.Member member : assembly.members())
      if (!member.current() && assembly.of(member).isPresent())
        tryToAdmit(disks.get(member.id()), assembly.of(member).get());
    disks.requireEnough();

    disks.publish();
    names.checkpoint();
    disks.publish();
    names.deleteUnused();
    disks.probe();

    // Each start has an epoch of its own, so ids and numbers that begin with it are new.
    writes.set(disks.label().epoch() << Integer.SIZE);
    this.tree = new FileTree(parts, new AtomicLong(writes.get())::incrementAndGet);
    replayOverwrites();
    this.repairer = new Repairer(parts, tree);
    this.room = new Room(disks, tree);
    unswept.addAll(disks.present());
    labelledNanos = time.nanos();
    describeAbsent(assembly.sightings());
    isOpen.set(true);
    disks.requireRunning();
  }

  private void replayOverwrites() throws IOException {
    Map<Disk, OverwriteJournal.Header> headers = parts.overwrites().unfinished();
    if (!headers.isEmpty())
      tree.with(
          headers.values().iterator().next().file(),
          file -> {
            if (file.shards().isPresent())
              parts.overwrites().replay(headers, file.shards().get(), file::commitMarks);
            return file;
          });
    disks.writeAll(parts.overwrites()::prepare);
  }

  PoolParts parts() {
    return parts;
  }

  Disks disks() {
    return disks;
  }

  FileTree tree() {
    return tree;
  }

  Repairer repairer() {
    return repairer;
  }

  /** The mount points of the disks that wait to be added. */
  List<String> initialized() {
    return initialized;
  }

  Room room() {
    return room;
  }

  /** Gives a disk the names and an empty journal, and makes it present. */
  void admit(Disk disk, MountPoints.Sighting seen) throws IOException {
    Link link = points.connect(seen);
    try {
      Round.run(seen.lane(), time, scratch -> parts.overwrites().prepare(link, scratch));
      disk.connect(link);
      parts.names().admit(disk);
    } catch (IOException e) {
      disk.disconnect(e.getMessage());
      throw e;
    }
    LOG.info("the pool now uses {}", disk.path);
    unswept.add(disk);
  }

  private boolean tryToAdmit(Disk disk, MountPoints.Sighting seen) {
    try {
      admit(disk, seen);
      return true;
    } catch (IOException e) {
      disk.disconnect(e.getMessage());
      LOG.warn("{} cannot return to the pool: {}", seen.path(), e.getMessage());
      refused.add(disk);
      return false;
    }
  }

  /** After a disk has joined or left: makes that durable, and lets the repair reconsider. */
  void disksChanged() throws IOException {
    disks.publishChanges();
    disks.probe();
    tree.openShards().forEach(ShardSet::closeAbsent);
    repairer.recheckDamaged();
  }

  /** Notices disks that have gone, and frees the space of deleted files. Called every second. */
  void tend() throws IOException {
    disks.probe();
    tree.openShards().forEach(ShardSet::closeAbsent);
    changedSinceLabel |= tree.collect();
    // A new epoch exposes a disk that is rolled back later. It also stores the error counts.
    boolean counted = disks.present().stream().allMatch(disks::isLabelledWithItsErrors);
    if (counted && (!changedSinceLabel || time.nanos() - labelledNanos < LABEL_EVERY.toNanos()))
      return;
    disks.publish();
    changedSinceLabel = false;
    labelledNanos = time.nanos();
  }

  /** Takes back disks that have returned, and lets go of those that hold nothing any more. */
  void watchMembers() throws IOException {
    List<String> unused = new ArrayList<>(points.paths());
    disks.present().forEach(disk -> unused.remove(disk.path));
    List<MountPoints.Sighting> sightings = points.look(unused);
    describeAbsent(sightings);
    for (MountPoints.Sighting seen : sightings) {
      if (seen.objection(disks.currentLabel()).isPresent()) continue;
      Disk disk = disks.get(seen.label().orElseThrow().disk());
      if (disk.isMissing() && isTimeToReturn(disk) && tryToAdmit(disk, seen)) disksChanged();
    }
    for (Disk disk : disks.all())
      if (disk.status != Label.Status.ACTIVE && tree.census().shardsOn(disk) == 0) retire(disk);
  }

  private void retire(Disk disk) throws IOException {
    if (tree.openShards().stream()
        .anyMatch(shards -> shards.diskIds().contains(disk.id) && disk.isPresent())) return;
    if (disk.isPresent() && disks.present().size() <= disks.scheme().shards()) return;
    // The disk goes only when it is durable that no file needs it.
    parts.names().commit();
    disks.giveUp(disk, "it was drained");
    disks.forget(disk);
    disks.publishChanges();
    LOG.info("{} has left the pool", disk.path);
  }

  private boolean isTimeToReturn(Disk disk) {
    Attempt last =
        attempts.getOrDefault(disk.id, new Attempt(time.nanos(), disk.errors(), Duration.ZERO));
    boolean hasNewErrors = disk.errors() > last.errors();
    boolean failedAgain = hasNewErrors || refused.contains(disk);
    Duration since = Duration.ofNanos(time.nanos() - last.nanos());
    if (failedAgain && since.compareTo(last.delay()) < 0) return false;
    Duration max = hasNewErrors ? RETURN_DELAY_MAX : REFUSED_DELAY_MAX;
    Duration next = failedAgain ? Delays.longer(last.delay(), max) : Duration.ofSeconds(2);
    refused.remove(disk);
    attempts.put(disk.id, new Attempt(time.nanos(), disk.errors(), next));
    return true;
  }

  private void describeAbsent(List<MountPoints.Sighting> sightings) {
    initialized =
        sightings.stream()
            .filter(seen -> seen.isInitializedFor(disks.label().pool()))
            .map(MountPoints.Sighting::path)
            .toList();
    for (Disk disk : disks.missing()) {
      for (MountPoints.Sighting seen : sightings)
        if (seen.path().equals(disk.path))
          seen.objection(disks.currentLabel()).ifPresent(reason -> disk.detail = reason);
      if (disks.present().stream()
          .anyMatch(other -> other.id != disk.id && other.path.equals(disk.path)))
        disk.detail = MountPoints.TAKEN;
    }
  }

  /** Slow housekeeping: mends and merges tables, and reads SMART data. */
  void keepUp() throws IOException {
    parts.names().mend();
    parts.names().compact();
    for (Disk disk : disks.present()) disk.readSmartIfDue(points);
  }

  /** Repairs, and deletes orphans on the disks that have not been swept since they appeared. */
  void repair() throws IOException, InterruptedException {
    try {
      repairer.work();
    } finally {
      for (Disk disk : List.copyOf(unswept)) {
        unswept.remove(disk);
        repairer.deleteOrphans(disk);
      }
    }
  }

  /** Has the orphans of all disks deleted again. */
  void sweep() {
    unswept.addAll(disks.present());
  }

  PoolFacts facts() {
    PoolFacts.Repair repair = repairer.facts();
    int tolerance = repairer.tolerance();
    List<Disk> missing = disks.missing();
    Optional<String> waiting = room.withoutRedundancy();
    Optional<String> degraded = Optional.empty();
    if (repair.lostFiles() > 0) degraded = Optional.of("some files have too few shards");
    else if (!missing.isEmpty())
      degraded = Optional.of("disks are missing: " + Disks.paths(missing));
    else if (tolerance < disks.scheme().parity())
      degraded =
          Optional.of(
              repair.queuedFiles() > 0
                  ? "shards are being rebuilt"
                  : "the pool needs another disk");
    PoolFacts.State state = PoolFacts.State.HEALTHY;
    if (disks.halted().isPresent()) state = PoolFacts.State.UNAVAILABLE;
    else if (waiting.isPresent()) state = PoolFacts.State.RESTORE_ONLY;
    else if (degraded.isPresent()) state = PoolFacts.State.DEGRADED;
    String reason =
        Stream.of(disks.halted(), waiting, degraded)
            .flatMap(Optional::stream)
            .findFirst()
            .orElse("");
    return new PoolFacts(disks.scheme(), state, reason, tolerance, diskFacts(), repair);
  }

  private List<PoolFacts.Disk> diskFacts() {
    List<PoolFacts.Disk> lines = new ArrayList<>();
    List<String> used = disks.present().stream().map(disk -> disk.path).toList();
    List<String> ready = initialized.stream().filter(path -> !used.contains(path)).toList();
    for (Disk disk : disks.all()) {
      if (disk.status == Label.Status.FAILED
          && (used.contains(disk.path) || ready.contains(disk.path))) continue;
      Disk.Space space = disk.space;
      lines.add(
          new PoolFacts.Disk(
              disk.path,
              stateOf(disk),
              tree.census().shardsOn(disk),
              space.totalBytes() - space.usableBytes(),
              space.totalBytes(),
              disk.errors(),
              disk.remark()));
    }
    for (String path : ready)
      lines.add(new PoolFacts.Disk(path, PoolFacts.DiskState.INITIALIZED, 0, 0, 0, 0, ""));
    lines.sort(Comparator.comparing(PoolFacts.Disk::path));
    return lines;
  }

  private PoolFacts.DiskState stateOf(Disk disk) {
    if (disk.status == Label.Status.FAILED) return PoolFacts.DiskState.FAILED;
    if (!disk.isPresent()) return PoolFacts.DiskState.MISSING;
    if (disk.status == Label.Status.DRAINING) return PoolFacts.DiskState.DRAINING;
    if (repairer.isRebuilding(disk)) return PoolFacts.DiskState.REBUILDING;
    return disk.isSuspect() ? PoolFacts.DiskState.SUSPECT : PoolFacts.DiskState.HEALTHY;
  }
}
