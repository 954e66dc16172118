package io.backstay.pool;

import io.backstay.model.PoolScheme;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.seam.Time;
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
final class DiskChanges {
  /**
   * How far the epoch advances when a disk is given up unseen. That disk may have newer labels than
   * the others, and must never outrank them.
   */
  private static final long EPOCH_JUMP = 1 << 20;

  private static final String NEXT_BLANK =
      "mount a new, empty file system there, and prepare it with: backstay disk init";

  private final MountPoints points;
  private final Time time;

  DiskChanges(MountPoints points, Time time) {
    this.points = points;
    this.time = time;
  }

  private static RefusedException refusal(
      RefusalCode code, String attempted, String path, String found, String next) {
    return new RefusedException(
        Refusal.of(code, "cannot %s %s: %s".formatted(attempted, path, found))
            .attempted("%s the disk %s".formatted(attempted, path))
            .found(found)
            .next(next));
  }

  /** See {@link Pool#create}. */
  void create(Pool.Settings settings) throws RefusedException, IOException {
    List<String> paths = settings.paths();
    if (Set.copyOf(paths).size() < Math.max(paths.size(), settings.scheme().shards()))
      throw new RefusedException(
          Refusal.of(
                  RefusalCode.BAD_INPUT,
                  "the erasure code %s needs at least %d different disks"
                      .formatted(settings.scheme(), settings.scheme().shards()))
              .attempted("create a pool for " + settings.owner())
              .found(String.join(", ", paths))
              .next("name each disk once, and add disks or choose a smaller code"));
    List<MountPoints.Sighting> sightings = points.look(paths);
    Predicate<Label> isOurs = label -> label.owner().equals(settings.owner());
    if (sightings.stream()
        .flatMap(seen -> seen.label().stream())
        .anyMatch(isOurs.and(label -> label.epoch() > Label.FIRST_EPOCH))) return;
    for (MountPoints.Sighting seen : sightings)
      if (seen.label().filter(isOurs).isEmpty())
        requireBlank(seen, paths.stream().filter(path -> !path.equals(seen.path())).toList());
    List<Label.Member> members = new ArrayList<>();
    for (String path : paths)
      members.add(
          new Label.Member(
              members.size() + 1, path, Label.Status.ACTIVE, true, 0, 0, Optional.empty()));
    Label label =
        new Label(
            settings.owner(),
            time.random().nextLong(1, Long.MAX_VALUE),
            settings.scheme(),
            Disk.NONE,
            Label.FIRST_EPOCH,
            members,
            List.of(),
            NameStore.NO_JOURNAL);
    for (int i = 0; i < paths.size(); i++) points.label(sightings.get(i), label.forDisk(i + 1));
  }

  private void requireBlank(MountPoints.Sighting seen, List<String> others)
      throws RefusedException {
    String next = "mount a new, empty file system there; nothing was changed";
    if (seen.label().isPresent())
      throw refusal(
          RefusalCode.NOT_EMPTY,
          "initialize",
          seen.path(),
          "it belongs to another pool, of the archive " + seen.label().get().owner(),
          next);
    try {
      points.requireBlank(seen, others);
    } catch (IOException e) {
      throw refusal(RefusalCode.UNUSABLE_PATH, "initialize", seen.path(), e.getMessage(), next);
    }
  }

  void init(OpenPool pool, String path) throws RefusedException, IOException {
    Label newest = pool.disks().currentLabel();
    MountPoints.Sighting seen = points.look(path);
    if (seen.isInitializedFor(newest.pool())) return;
    if (seen.label().filter(label -> label.pool() == newest.pool()).isPresent())
      throw refusal(
          RefusalCode.NOT_EMPTY,
          "initialize",
          path,
          seen.objection(newest).orElse("it is a member of the pool"),
          "mount a new, empty file system there; nothing was changed");
    List<String> others =
        new ArrayList<>(pool.disks().present().stream().map(disk -> disk.path).toList());
    others.addAll(pool.initialized());
    others.remove(path);
    requireBlank(seen, others);
    int id = time.random().nextInt(1 << 16, Integer.MAX_VALUE);
    points.label(
        seen,
        new Label(
            newest.owner(),
            newest.pool(),
            newest.scheme(),
            id,
            0,
            List.of(),
            List.of(),
            NameStore.NO_JOURNAL));
  }

  void add(OpenPool pool, String path) throws RefusedException, IOException {
    Disks disks = pool.disks();
    disks.probe();
    Label newest = disks.currentLabel();
    MountPoints.Sighting seen = points.look(path);
    Optional<Label> label = seen.label().filter(found -> found.pool() == newest.pool());
    Disk disk = disks.get(label.map(Label::disk).orElse(Disk.NONE));
    boolean isUnused = label.filter(found -> found.epoch() == 0).isPresent();
    if (disk.isPresent() ? !disk.path.equals(path) : isUnused && disk.labelEpoch > 0)
      throw refusal(
          RefusalCode.WRONG_STATE,
          "add",
          path,
          "it is a copy or a second mount of the pool's disk " + disk.path,
          NEXT_BLANK);
    if (isUnused) {
      if (disk.status == Label.Status.FAILED)
        disk = Disk.unlisted(label.get().disk(), path, Label.Status.ACTIVE, time);
      requireLargeEnough(pool, seen);
    } else if (seen.objection(newest).isPresent() && !holdsLostShards(pool, disk))
      throw refusal(
          RefusalCode.WRONG_STATE,
          "add",
          path,
          seen.objection(newest).get(),
          seen.label().isPresent()
              ? NEXT_BLANK
              : "if it is a new, empty file system, prepare it first: backstay disk init ARCHIVE PATH");
    if (!disk.isPresent()) pool.admit(disk, seen);
    disk.status = Label.Status.ACTIVE;
    disk.forgetErrors();
    disks.publish();
    pool.disksChanged();
  }

  /** A disk that was given up may come back if files cannot be read without it. */
  private static boolean holdsLostShards(OpenPool pool, Disk disk) {
    return pool.disks().all().contains(disk)
        && disk.status == Label.Status.FAILED
        && pool.repairer().facts().lostFiles() > 0;
  }

  /** Without further disks, a replacement must take a shard of every file. */
  private void requireLargeEnough(OpenPool pool, MountPoints.Sighting seen)
      throws RefusedException, IOException {
    List<Disk> others = pool.disks().present().stream().filter(Disk::isWritable).toList();
    if (others.size() >= pool.disks().scheme().shards()) return;
    long needed =
        others.stream()
            .mapToLong(disk -> disk.space.totalBytes() - disk.space.usableBytes())
            .min()
            .orElse(0);
    AtomicLong total = new AtomicLong();
    Round.run(seen.lane(), time, scratch -> total.set(seen.directory().orElseThrow().totalBytes()));
    if (total.get() < needed)
      throw refusal(
          RefusalCode.TOO_SMALL,
          "add",
          seen.path(),
          "it has %d MiB, but each of the other disks holds at least %d MiB"
              .formatted(total.get() >> 20, needed >> 20),
          "use a larger disk");
  }

  /**
   * The member at a path. After a replacement, the missing one is meant rather than the new one.
   */
  private static Optional<Disk> member(Disks disks, String path) {
    return disks.all().stream()
        .filter(disk -> disk.path.equals(path) && disk.status != Label.Status.FAILED)
        .min(Comparator.comparing(Disk::isPresent));
  }

  private static RefusedException unknown(String attempted, String path) {
    return refusal(
        RefusalCode.NOT_FOUND,
        attempted,
        path,
        "the pool has no such disk",
        "list its disks with: backstay disk status");
  }

  void fail(OpenPool pool, String path, Pool.Loss loss) throws RefusedException, IOException {
    Disks disks = pool.disks();
    disks.probe();
    Optional<Disk> found = member(disks, path);
    if (found.isEmpty() && disks.all().stream().anyMatch(disk -> disk.path.equals(path))) return;
    Disk disk = found.orElseThrow(() -> unknown("give up", path));
    requireEnoughLeft(path, disks.present().size() - (disk.isPresent() ? 1 : 0), disks.scheme());
    long lost =
        pool.tree()
            .census()
            .of(layout ->
                layout.disks().contains(disk.id)
                    && layout.current().stream()
                            .filter(id -> id != disk.id && disks.get(id).isPresent())
                            .count()
                        < disks.scheme().data())
            .files();
    if (lost > 0 && loss == Pool.Loss.REFUSED)
      throw refusal(
          RefusalCode.WRONG_STATE,
          "give up",
          path,
          "%d files would be left with too few current shards".formatted(lost),
          "wait for the repair, or bring missing disks back; to go on anyway, add --accept-loss");
    disks.giveUp(disk, disk.isPresent() || disk.detail.isEmpty() ? "it was given up" : disk.detail);
    pool.disksChanged();
  }

  private static void requireEnoughLeft(String path, int left, PoolScheme scheme)
      throws RefusedException {
    if (left < scheme.data())
      throw refusal(
          RefusalCode.WRONG_STATE,
          "give up",
          path,
          "only %d disks would be left, and nothing can be read with fewer than %d"
              .formatted(left, scheme.data()),
          "bring missing disks back first");
  }

  /** Gives up a disk without which the pool refuses to open. */
  void fail(Assembly assembly, String path, Pool.Loss loss) throws RefusedException, IOException {
    Label.Member gone =
        assembly.unseen().stream()
            .filter(member -> member.path().equals(path))
            .findFirst()
            .orElseThrow(() ->
                refusal(
                    RefusalCode.WRONG_STATE,
                    "give up",
                    path,
                    "the pool is unavailable, and this is not one of its missing disks",
                    "list its disks with: backstay disk status"));
    Label newest = assembly.newest().orElseThrow();
    requireEnoughLeft(path, assembly.members().size() - assembly.unseen().size(), newest.scheme());
    if (loss == Pool.Loss.REFUSED)
      throw refusal(
          RefusalCode.WRONG_STATE,
          "give up",
          path,
          "the newest points may need this disk",
          "bring it back if at all possible; to go on without it, add --accept-loss");
    List<Label.Member> members = new ArrayList<>(newest.members());
    members.set(
        members.indexOf(gone),
        new Label.Member(
            gone.id(),
            path,
            Label.Status.FAILED,
            false,
            gone.epoch(),
            gone.errors(),
            gone.lastError()));
    Label next =
        new Label(
            newest.owner(),
            newest.pool(),
            newest.scheme(),
            Disk.NONE,
            newest.epoch() + EPOCH_JUMP,
            members,
            newest.tables(),
            newest.journal());
    for (Label.Member member : assembly.members())
      if (member.current() && assembly.of(member).isPresent())
        points.label(assembly.of(member).get(), next.forDisk(member.id()));
  }

  void drain(OpenPool pool, String path) throws RefusedException, IOException {
    Disks disks = pool.disks();
    Disk disk = member(disks, path).orElseThrow(() -> unknown("drain", path));
    if (!disk.isPresent())
      throw refusal(
          RefusalCode.WRONG_STATE,
          "drain",
          path,
          "it is missing",
          "bring it back, or give it up: backstay disk fail ARCHIVE PATH");
    long others =
        disks.present().stream().filter(other -> other.isWritable() && !other.equals(disk)).count();
    if (others < disks.scheme().shards())
      throw refusal(
          RefusalCode.WRONG_STATE,
          "drain",
          path,
          "each file needs %d disks, but the pool has only %d others"
              .formatted(disks.scheme().shards(), others),
          "mount a blank disk at another path, and run: backstay disk init ARCHIVE PATH && backstay disk add ARCHIVE PATH");
    disk.status = Label.Status.DRAINING;
    disks.publish();
  }
}
