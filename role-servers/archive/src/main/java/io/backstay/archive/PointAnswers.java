package io.backstay.archive;

import io.backstay.archive.diffs.Diffs;
import io.backstay.archive.diffs.LeftOutDiff;
import io.backstay.archive.images.ArchiveVolume;
import io.backstay.archive.images.PartialImage;
import io.backstay.archive.points.PointImages;
import io.backstay.archive.points.RestorablePoints;
import io.backstay.archive.points.Timelines;
import io.backstay.archive.points.VolumeHistories;
import io.backstay.archive.retention.Locks;
import io.backstay.chain.Diff;
import io.backstay.model.Hold;
import io.backstay.model.Names;
import io.backstay.model.Point;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.model.Session;
import io.backstay.server.RoleParts;
import io.backstay.volume.Deletion;
import io.backstay.volume.VolumeStore;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

record PointAnswers(
    RoleParts parts,
    VolumeStore<ArchiveVolume> store,
    VolumeHistories histories,
    PointImages points) {
  private static final Logger LOG = LoggerFactory.getLogger(PointAnswers.class);

  /** Longer than any operation takes. */
  private static final Duration HOLD_MAX = Duration.ofDays(30);

  /** A run renews its hold daily. */
  private static final Duration HOLD_OF_RUN_MAX = Duration.ofDays(2);

  /** More points than users would restore, verify or copy at the same time. */
  static final int HELD_POINTS_MAX = 64;

  /** Maximum number of deleted points per volume in one reply. */
  private static final int DELETED_MAX = 100;

  Reply.Points list(Command.ListPoints list) throws RefusedException, IOException {
    ArchiveVolume volume = known(list.volume());
    points.look(list.volume());
    RestorablePoints restorables = points.of(volume);
    int count = restorables.points().size();
    Reply.Points page =
        list.around().isPresent()
            ? new Reply.Points(
                restorables.around(list.around().get(), Command.ListPoints.POINTS_MAX), false)
            : list.page(restorables.between(list.fromGid(), list.toGid()), count);
    return new Reply.Points(
        new Locks(parts, points).shown(volume, page.points()), page.more(), Optional.of(count));
  }

  Reply.SummedUp sumUp(Command.SumUpPoints sum) throws RefusedException, IOException {
    ArchiveVolume volume = known(sum.volume());
    points.look(sum.volume());
    return new Reply.SummedUp(timelines().of(new Locks(parts, points).noted(volume), sum));
  }

  Reply.Outlines outline(Command.OutlinePoints outline) {
    Map<String, String> outlines = new TreeMap<>();
    for (ArchiveVolume volume : store.all()) {
      if (volume.record().isEmpty() || Names.isSetAside(volume.volume())) continue;
      try {
        outlines.put(volume.volume(), timelines().outline(volume, outline));
      } catch (IOException | UncheckedIOException e) {
        unknown(volume, e);
      }
    }
    return new Reply.Outlines(outlines);
  }

  private Timelines timelines() {
    return new Timelines(parts.config().name(), points, parts.time().now());
  }

  private ArchiveVolume known(String volume) throws RefusedException {
    ArchiveVolume found = store.get(volume);
    if (found.record().isPresent()) return found;
    throw new RefusedException(RefusalCode.UNKNOWN_VOLUME, "no volume " + volume + " is kept here");
  }

  /** The hold is durable when this returns (rule X10). */
  void hold(Command.TakeHold hold, Role holder) throws RefusedException, IOException {
    // Cap the duration so that a hold cannot fill the disk. Longer holds must be renewed.
    Duration max = holder == Role.WORKER ? HOLD_OF_RUN_MAX : HOLD_MAX;
    Duration keep = hold.keep().compareTo(max) > 0 ? max : hold.keep();
    store.change(
        hold.volume(),
        before -> {
          requireUsual(before, hold.operation());
          RestorablePoints restorables = points.of(before);
          restorables.require(hold.gid(), "hold a point");
          ArchiveVolume now = before.withoutHolds(one -> parts.holdClock().isOver(one.expiry()));
          // The newest point is always kept.
          if (restorables.newest().orElseThrow().gid() != hold.gid()) requireFew(now, hold.gid());
          return now.hold(
              new Hold(hold.operation(), hold.gid(), parts.holdClock().now().plus(keep)));
        });
  }

  /**
   * Limits the number of held points, so that a compromised worker cannot fill the disk by holding
   * them all (rule U9).
   */
  static void requireFew(ArchiveVolume volume, long gid) throws RefusedException {
    Set<Long> held =
        volume.holds().stream()
            .filter(one -> !one.isLock() && !one.isForReplica())
            .map(Hold::gid)
            .collect(Collectors.toSet());
    if (held.size() < HELD_POINTS_MAX || held.contains(gid)) return;
    throw new RefusedException(
        Refusal.of(RefusalCode.HELD, "too many of the volume's points are in use")
            .attempted("hold point %d of %s".formatted(gid, volume.volume()))
            .found("runs and exports already hold the maximum of %d points".formatted(held.size()))
            .next(
                "retry after one of the runs finishes (see 'backstay run list --open');"
                    + " leftover holds expire after 2 days"));
  }

  /**
   * Validates the holder: only retention may lock points, and each replica gets one hold. Otherwise
   * a group member could hold every point and prevent space from being freed (rule U9).
   */
  private static void requireUsual(ArchiveVolume volume, String holder) throws RefusedException {
    List<String> copies = volume.record().map(ProtectionRecord::copies).orElse(List.of());
    boolean isUsual =
        Hold.isForReplica(holder)
            ? copies.stream().map(Hold::forReplicaAt).anyMatch(holder::equals)
            : !Hold.isForLock(holder);
    if (isUsual) return;
    throw new RefusedException(
        Refusal.of(RefusalCode.NOT_AUTHORISED, "a point may not be held for this purpose")
            .attempted("hold a point of %s for %s".formatted(volume.volume(), holder))
            .found("the volume record lists the archives " + copies));
  }

  /** Sets whether a point survives merges. The setting is durable when this returns. */
  void keep(Command.KeepSnapshot keep) throws RefusedException, IOException {
    RestorablePoints restorables = points.of(known(keep.volume()));
    restorables.require(keep.gid(), "keep a snapshot");
    if (histories.of(keep.volume()).keep(keep.gid(), keep.kept())) return;
    throw new RefusedException(
        Refusal.of(RefusalCode.NEWEST_POINT, "there is no diff after this point yet")
            .attempted(
                "change whether point %d of %s is kept during merges"
                    .formatted(keep.gid(), keep.volume()))
            .found("it is the newest point, which a merge never removes")
            .next("retry after the next diff arrives"));
  }

  private static void unknown(ArchiveVolume volume, Exception why) {
    if (!(why instanceof VolumeHistories.StillOpening))
      LOG.warn("{}: cannot list restore points right now: {}", volume.volume(), why.toString());
  }

  Optional<Point> newest(ArchiveVolume volume) {
    try {
      return points.of(volume).newest();
    } catch (IOException e) {
      unknown(volume, e);
      return Optional.empty();
    }
  }

  /** Size of all images and diffs, including a partial image. Empty if the volume was cleared. */
  Optional<Long> storedBytes(ArchiveVolume volume) {
    if (volume.state() == ArchiveVolume.State.CLEAR) return Optional.empty();
    long images = volume.images().stream().mapToLong(image -> image.point().storedBytes()).sum();
    long coming = volume.partial().map(PartialImage::storedBytes).orElse(0L);
    try {
      return Optional.of(images + coming + histories.of(volume.volume()).all().bytes());
    } catch (IOException e) {
      unknown(volume, e);
      return Optional.empty();
    }
  }

  /** Lists what can be undeleted (rule U13): the volume, or its deleted points, newest first. */
  List<Reply.Deleted> deleted(ArchiveVolume volume) {
    if (volume.isDeleted()) {
      Deletion deletion = volume.deletion().orElseThrow();
      return List.of(
          new Reply.Deleted(
              Optional.empty(),
              deletion.at(),
              deletion.until(),
              newest(volume).map(Point::time),
              storedBytes(volume)));
    }
    if (volume.deletedPoints().isEmpty()) return List.of();
    try {
      RestorablePoints restorables = points.of(volume);
      return volume.deletedPoints().keySet().stream()
          .sorted(Comparator.reverseOrder())
          .flatMap(gid -> restorables.find(gid).stream())
          .limit(DELETED_MAX)
          .map(point -> deleted(point, volume.deletedPoints().get(point.gid())))
          .toList();
    } catch (IOException | UncheckedIOException e) {
      unknown(volume, e);
      return List.of();
    }
  }

  private static Reply.Deleted deleted(Point point, Deletion deletion) {
    return new Reply.Deleted(
        Optional.of(point.gid()),
        deletion.at(),
        deletion.until(),
        Optional.of(point.time()),
        Optional.of(point.storedBytes()));
  }

  /** Describes a logged volume's diffs and reports missing or damaged ones. */
  Optional<Reply.ChainFacts> chain(ArchiveVolume volume) {
    boolean logged =
        volume.sessions().current().isPresent() || !volume.sessions().pending().isEmpty();
    if (!logged) return Optional.empty();
    try {
      RestorablePoints restorables = points.of(volume);
      Diffs diffs = histories.of(volume.volume()).all();
      OptionalLong latest = restorables.latestGid();
      return Optional.of(
          new Reply.ChainFacts(
              restorables.session().map(Session::number),
              volume.sessions().pending().stream().map(Session::number).toList(),
              diffs.size(),
              diffs.bytes(),
              latest.isPresent() ? Optional.of(latest.getAsLong()) : Optional.empty(),
              restorables.newest().map(Point::unchangedUntil),
              missing(volume, restorables.session(), diffs, latest),
              volume.partial().isPresent()));
    } catch (IOException | UncheckedIOException e) {
      unknown(volume, e);
      return Optional.empty();
    }
  }

  private Optional<String> missing(
      ArchiveVolume volume, Optional<Session> followed, Diffs diffs, OptionalLong latest)
      throws IOException {
    List<String> missing = new ArrayList<>();
    List<LeftOutDiff> leftOut = points.missing(volume.volume());
    if (!leftOut.isEmpty()) missing.add(LeftOutDiff.words(leftOut, Diff::fileName));
    if (followed.isPresent() && latest.isPresent()) {
      diffs
          .where(kept -> kept.session().uuid().equals(followed.get().uuid()))
          .within(latest.getAsLong() + 1, Long.MAX_VALUE)
          .spans()
          .stream()
          .mapToLong(span -> span.getFirst().fromGid())
          .min()
          .ifPresent(begin ->
              missing.add("no diff from gid %d to gid %d".formatted(latest.getAsLong(), begin)));
    }
    return missing.isEmpty() ? Optional.empty() : Optional.of(String.join("; ", missing));
  }
}
