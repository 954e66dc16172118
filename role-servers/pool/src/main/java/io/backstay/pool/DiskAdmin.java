package io.backstay.pool;

import io.backstay.model.BackstayException;
import io.backstay.model.ErasureScheme;
import io.backstay.model.ErrorCode;
import io.backstay.platform.Env;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Predicate;

/**
 * The operator's changes to the disks of a pool. Each checks everything before it changes anything.
 */
final class DiskAdmin {
  /**
   * How far the epoch advances when a disk is given up unseen. That disk may have newer labels than
   * the others, and must never outrank them.
   */
  private static final long EPOCH_JUMP = 1 << 20;

  private static final String NEXT_BLANK =
      "mount a new, empty file system there, and prepare it with: backstay disk init";

  private final MountPointRegistry mountPoints;
  private final Env env;

  DiskAdmin(MountPointRegistry mountPoints, Env env) {
    this.mountPoints = mountPoints;
    this.env = env;
  }

  private static BackstayException error(
      ErrorCode code, String attempted, String path, String found, String next) {
    return code.exception("cannot %s %s: %s".formatted(attempted, path, found))
        .attempted("%s the disk %s".formatted(attempted, path))
        .found(found)
        .next(next);
  }

  /** See {@link Pool#createOnBlankDisks}. */
  void create(Pool.Definition definition) throws BackstayException, IOException {
    List<String> paths = definition.paths();
    if (Set.copyOf(paths).size() < Math.max(paths.size(), definition.scheme().shardCount()))
      throw ErrorCode.BAD_INPUT
          .exception(
              "the erasure code %s needs at least %d different disks"
                  .formatted(definition.scheme(), definition.scheme().shardCount()))
          .attempted("create a pool for " + definition.owner())
          .found(String.join(", ", paths))
          .next("name each disk once, and add disks or choose a smaller code");
    List<MountPointRegistry.MountProbe> sightings = mountPoints.probe(paths);
    Predicate<DiskLabel> isOurs = label -> label.owner().equals(definition.owner());
    if (sightings.stream()
        .flatMap(seen -> seen.label().stream())
        .anyMatch(isOurs.and(label -> label.epoch() > DiskLabel.FIRST_EPOCH))) return;
    for (MountPointRegistry.MountProbe seen : sightings)
      if (seen.label().filter(isOurs).isEmpty())
        requireBlank(seen, paths.stream().filter(path -> !path.equals(seen.path())).toList());
    List<DiskLabel.Member> members = new ArrayList<>();
    for (String path : paths)
      members.add(
          new DiskLabel.Member(
              members.size() + 1,
              path,
              DiskLabel.MemberStatus.ACTIVE,
              true,
              0,
              0,
              Optional.empty()));
    DiskLabel label =
        new DiskLabel(
            definition.owner(),
            env.random().nextLong(1, Long.MAX_VALUE),
            definition.scheme(),
            PoolDisk.NONE,
            DiskLabel.FIRST_EPOCH,
            members,
            List.of(),
            MirroredMetadataStore.NO_JOURNAL);
    for (int i = 0; i < paths.size(); i++)
      mountPoints.writeLabel(sightings.get(i), label.forDisk(i + 1));
  }

  private void requireBlank(MountPointRegistry.MountProbe seen, List<String> others)
      throws BackstayException {
    String next = "mount a new, empty file system there; nothing was changed";
    if (seen.label().isPresent())
      throw error(
          ErrorCode.NOT_EMPTY,
          "initialize",
          seen.path(),
          "it belongs to another pool, of the archive " + seen.label().get().owner(),
          next);
    try {
      mountPoints.requireBlank(seen, others);
    } catch (IOException e) {
      throw error(ErrorCode.UNUSABLE_PATH, "initialize", seen.path(), e.getMessage(), next);
    }
  }

  void init(OpenPool pool, String path) throws BackstayException, IOException {
    DiskLabel newest = pool.disks().currentLabel();
    MountPointRegistry.MountProbe seen = mountPoints.probe(path);
    if (seen.isInitializedFor(newest.pool())) return;
    if (seen.label().filter(label -> label.pool() == newest.pool()).isPresent())
      throw error(
          ErrorCode.NOT_EMPTY,
          "initialize",
          path,
          seen.rejectionReason(newest).orElse("it is a member of the pool"),
          "mount a new, empty file system there; nothing was changed");
    List<String> others =
        new ArrayList<>(pool.disks().present().stream().map(disk -> disk.path).toList());
    others.addAll(pool.pathsAwaitingAdd());
    others.remove(path);
    requireBlank(seen, others);
    int id = env.random().nextInt(1 << 16, Integer.MAX_VALUE);
    mountPoints.writeLabel(
        seen,
        new DiskLabel(
            newest.owner(),
            newest.pool(),
            newest.scheme(),
            id,
            0,
            List.of(),
            List.of(),
            MirroredMetadataStore.NO_JOURNAL));
  }

  void add(OpenPool pool, String path) throws BackstayException, IOException {
    DiskSet disks = pool.disks();
    disks.probe();
    DiskLabel newest = disks.currentLabel();
    MountPointRegistry.MountProbe seen = mountPoints.probe(path);
    Optional<DiskLabel> label = seen.label().filter(found -> found.pool() == newest.pool());
    PoolDisk disk = disks.get(label.map(DiskLabel::disk).orElse(PoolDisk.NONE));
    boolean isUnused = label.filter(found -> found.epoch() == 0).isPresent();
    if (disk.isPresent() ? !disk.path.equals(path) : isUnused && disk.labelEpoch > 0)
      throw error(
          ErrorCode.WRONG_STATE,
          "add",
          path,
          "it is a copy or a second mount of the pool's disk " + disk.path,
          NEXT_BLANK);
    if (isUnused) {
      if (disk.status == DiskLabel.MemberStatus.FAILED)
        disk = PoolDisk.unlisted(label.get().disk(), path, DiskLabel.MemberStatus.ACTIVE, env);
      requireLargeEnough(pool, seen);
    } else if (seen.rejectionReason(newest).isPresent() && !holdsLostShards(pool, disk))
      throw error(
          ErrorCode.WRONG_STATE,
          "add",
          path,
          seen.rejectionReason(newest).get(),
          seen.label().isPresent()
              ? NEXT_BLANK
              : "if it is a new, empty file system, prepare it first: backstay disk init ARCHIVE PATH");
    if (!disk.isPresent()) pool.admitDisk(disk, seen);
    disk.status = DiskLabel.MemberStatus.ACTIVE;
    disk.resetErrors();
    disks.publishLabel();
    pool.onDisksChanged();
  }

  /** A disk that was given up may come back if files cannot be read without it. */
  private static boolean holdsLostShards(OpenPool pool, PoolDisk disk) {
    return pool.disks().all().contains(disk)
        && disk.status == DiskLabel.MemberStatus.FAILED
        && pool.repairer().info().lostFiles() > 0;
  }

  /** Without further disks, a replacement must take a shard of every file. */
  private void requireLargeEnough(OpenPool pool, MountPointRegistry.MountProbe seen)
      throws BackstayException, IOException {
    List<PoolDisk> others = pool.disks().present().stream().filter(PoolDisk::isWritable).toList();
    if (others.size() >= pool.disks().scheme().shardCount()) return;
    long needed =
        others.stream()
            .mapToLong(disk -> disk.space.totalBytes() - disk.space.usableBytes())
            .min()
            .orElse(0);
    AtomicLong total = new AtomicLong();
    DiskFanOut.run(
        seen.executor(), env, scratch -> total.set(seen.directory().orElseThrow().totalBytes()));
    if (total.get() < needed)
      throw error(
          ErrorCode.TOO_SMALL,
          "add",
          seen.path(),
          "it has %d MiB, but each of the other disks holds at least %d MiB"
              .formatted(total.get() >> 20, needed >> 20),
          "use a larger disk");
  }

  /**
   * The member at a path. After a replacement, the missing one is meant rather than the new one.
   */
  private static Optional<PoolDisk> member(DiskSet disks, String path) {
    return disks.all().stream()
        .filter(disk -> disk.path.equals(path) && disk.status != DiskLabel.MemberStatus.FAILED)
        .min(Comparator.comparing(PoolDisk::isPresent));
  }

  private static BackstayException unknownDiskError(String attempted, String path) {
    return error(
        ErrorCode.NOT_FOUND,
        attempted,
        path,
        "the pool has no such disk",
        "list its disks with: backstay disk status");
  }

  void fail(OpenPool pool, String path, Pool.DataLossPolicy lossPolicy)
      throws BackstayException, IOException {
    DiskSet disks = pool.disks();
    disks.probe();
    Optional<PoolDisk> found = member(disks, path);
    if (found.isEmpty() && disks.all().stream().anyMatch(disk -> disk.path.equals(path))) return;
    PoolDisk disk = found.orElseThrow(() -> unknownDiskError("give up", path));
    requireEnoughLeft(path, disks.present().size() - (disk.isPresent() ? 1 : 0), disks.scheme());
    long lost =
        pool.tree()
            .shardCounts()
            .count(layout ->
                layout.disks().contains(disk.id)
                    && layout.current().stream()
                            .filter(id -> id != disk.id && disks.get(id).isPresent())
                            .count()
                        < disks.scheme().data())
            .files();
    if (lost > 0 && lossPolicy == Pool.DataLossPolicy.REFUSED)
      throw error(
          ErrorCode.WRONG_STATE,
          "give up",
          path,
          "%d files would be left with too few current shards".formatted(lost),
          "wait for the repair, or bring missing disks back; to go on anyway, add --accept-loss");
    disks.markFailed(
        disk, disk.isPresent() || disk.detail.isEmpty() ? "it was given up" : disk.detail);
    pool.onDisksChanged();
  }

  private static void requireEnoughLeft(String path, int left, ErasureScheme scheme)
      throws BackstayException {
    if (left < scheme.data())
      throw error(
          ErrorCode.WRONG_STATE,
          "give up",
          path,
          "only %d disks would be left, and nothing can be read with fewer than %d"
              .formatted(left, scheme.data()),
          "bring missing disks back first");
  }

  /** Gives up a disk without which the pool refuses to open. */
  void fail(DiskDiscoveryResult scanResult, String path, Pool.DataLossPolicy lossPolicy)
      throws BackstayException, IOException {
    DiskLabel.Member gone =
        scanResult.missingMembers().stream()
            .filter(member -> member.path().equals(path))
            .findFirst()
            .orElseThrow(() ->
                error(
                    ErrorCode.WRONG_STATE,
                    "give up",
                    path,
                    "the pool is unavailable, and this is not one of its missing disks",
                    "list its disks with: backstay disk status"));
    DiskLabel newest = scanResult.newest().orElseThrow();
    requireEnoughLeft(
        path, scanResult.members().size() - scanResult.missingMembers().size(), newest.scheme());
    if (lossPolicy == Pool.DataLossPolicy.REFUSED)
      throw error(
          ErrorCode.WRONG_STATE,
          "give up",
          path,
          "the newest points may need this disk",
          "bring it back if at all possible; to go on without it, add --accept-loss");
    List<DiskLabel.Member> members = new ArrayList<>(newest.members());
    members.set(
        members.indexOf(gone),
        new DiskLabel.Member(
            gone.id(),
            path,
            DiskLabel.MemberStatus.FAILED,
            false,
            gone.epoch(),
            gone.errors(),
            gone.lastError()));
    DiskLabel next =
        new DiskLabel(
            newest.owner(),
            newest.pool(),
            newest.scheme(),
            PoolDisk.NONE,
            newest.epoch() + EPOCH_JUMP,
            members,
            newest.tables(),
            newest.journal());
    for (DiskLabel.Member member : scanResult.members())
      if (member.current() && scanResult.locate(member).isPresent())
        mountPoints.writeLabel(scanResult.locate(member).get(), next.forDisk(member.id()));
  }

  void drain(OpenPool pool, String path) throws BackstayException, IOException {
    DiskSet disks = pool.disks();
    PoolDisk disk = member(disks, path).orElseThrow(() -> unknownDiskError("drain", path));
    if (!disk.isPresent())
      throw error(
          ErrorCode.WRONG_STATE,
          "drain",
          path,
          "it is missing",
          "bring it back, or give it up: backstay disk fail ARCHIVE PATH");
    long others =
        disks.present().stream().filter(other -> other.isWritable() && !other.equals(disk)).count();
    if (others < disks.scheme().shardCount())
      throw error(
          ErrorCode.WRONG_STATE,
          "drain",
          path,
          "each file needs %d disks, but the pool has only %d others"
              .formatted(disks.scheme().shardCount(), others),
          "mount a blank disk at another path, and run: backstay disk init ARCHIVE PATH && backstay disk add ARCHIVE PATH");
    disk.status = DiskLabel.MemberStatus.DRAINING;
    disks.publishLabel();
  }
}
