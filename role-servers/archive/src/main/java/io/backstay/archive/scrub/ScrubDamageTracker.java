package io.backstay.archive.scrub;

import io.backstay.archive.diffs.DiffStore;
import io.backstay.archive.diffs.StoredDiff;
import io.backstay.archive.diffs.UnreadableDiff;
import io.backstay.archive.images.ImageFiles;
import io.backstay.archive.points.ArchiveContext;
import io.backstay.archive.points.RestorablePoints;
import io.backstay.archive.scrub.DamageLocation.Kind;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.Point;
import io.backstay.model.VolumeRecord;
import io.backstay.model.Work;
import io.backstay.operation.LedgerEntry;
import io.backstay.platform.CloseableLock;
import io.backstay.wire.Command;
import io.backstay.wire.ScrubInfo;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The damage that the scrub has found. New damage is also recorded in the volume's metadata as a
 * failed verification, so that backups and recoveries take it into account ({@link
 * io.backstay.archive.points.DamageAssessor}). Damage that is found again is not new, so it does
 * not start another repair.
 */
final class ScrubDamageTracker {
  private static final Logger LOG = LoggerFactory.getLogger(ScrubDamageTracker.class);

  /** For each volume. Further damage counts as new once in each pass. */
  static final int PLACES_MAX = 100;

  /** Number of files that are described. */
  private static final int NAMED_MAX = 10;

  private static final String OPERATION = "scrub-";

  private final ArchiveContext archive;
  private final ScrubStateStore state;
  private final CloseableLock lock = new CloseableLock();

  ScrubDamageTracker(ArchiveContext archive, ScrubStateStore state) {
    this.archive = archive;
    this.state = state;
  }

  /** Replaces what is known about the part of a volume that has just been read. */
  void recordScan(String volume, Predicate<DamageLocation> part, List<DamageLocation> found)
      throws IOException {
    try (var _ = lock.acquire()) {
      replaceDamage(volume, part, found);
    }
  }

  private void replaceDamage(
      String volume, Predicate<DamageLocation> part, List<DamageLocation> found)
      throws IOException {
    ScrubStateStore.VolumeOrPoolState known = state.findOrCreate(volume);
    List<DamageLocation> places = new ArrayList<>(known.damage());
    places.removeIf(old -> part.test(old) && found.stream().noneMatch(old::isSame));
    Instant began = known.pass().map(ScrubStateStore.ScrubPass::began).orElse(known.unreadSince());
    boolean isNew = false;
    for (DamageLocation location : found) {
      if (places.stream().anyMatch(location::isSame)) continue;
      if (places.size() == PLACES_MAX) {
        if (!places.getLast().found().isBefore(began)) break;
        places.removeLast();
      }
      places.add(location);
      isNew = true;
    }
    if (places.equals(known.damage())) return;
    // The doubt comes first: after a crash in between, the damage is found again as new.
    if (isNew) recordFailedCheck(volume, places);
    state.update(volume, before -> before.with(places));
    state.save();
  }

  private void recordFailedCheck(String volume, List<DamageLocation> places) throws IOException {
    RestorablePoints all = archive.points().restorablePoints(volume);
    String found = String.join("; ", descriptions(volume, all, places));
    LOG.error("{}: the scrub has found damage: {}", volume, found);
    // Only the newest doubt counts, so it must name the damage that is nearest to the new points.
    Optional<Long> gid =
        places.stream()
            .flatMap(place -> affectedPoints(volume, all, place).stream().limit(1))
            .map(Point::gid)
            .max(Long::compare);
    if (gid.isEmpty()) return;
    Instant now = archive.context().env().now();
    String operation = "%s%d/verify".formatted(OPERATION, now.toEpochMilli());
    LedgerEntry entry =
        LedgerEntry.ofDetectedDamage(
            new Command.StartOperation(operation, volume, 0, new Work.Verify(gid.get(), 0)),
            ErrorInfo.of(ErrorCode.CORRUPT, "the scrub has found damage")
                .attempted("scrub " + volume)
                .found(found),
            now);
    archive
        .store()
        .update(
            volume,
            before ->
                before.images().isEmpty() ? before : before.withFinishedOperation(entry, now));
  }

  /** After a complete pass: forgets the files that are gone, and withdraws obsolete doubts. */
  void onPassComplete(String volume) throws IOException {
    RestorablePoints all = archive.points().restorablePoints(volume);
    recordScan(
        volume,
        place -> !place.isLost() && affectedPoints(volume, all, place).isEmpty(),
        List.of());
    try (var _ = lock.acquire()) {
      if (state.findOrCreate(volume).damage().isEmpty())
        archive
            .store()
            .update(
                volume,
                before ->
                    before.withoutDamageReports(
                        report -> report.operation().startsWith(OPERATION)));
    }
  }

  void onHealed(String volume, String file) {
    Predicate<DamageLocation> isHealed = place -> place.file().equals(file);
    if (places(volume).stream().noneMatch(isHealed)) return;
    state.update(
        volume, before -> before.with(before.damage().stream().filter(isHealed.negate()).toList()));
    state.save();
  }

  /** The damage that still affects points, including older files lost since the last pass. */
  Optional<ScrubInfo.Damage> currentDamage(String volume) throws IOException {
    List<DamageLocation> places = new ArrayList<>(places(volume));
    for (DamageLocation lost : lostFilesOfOlderPoints(volume))
      if (places.size() < PLACES_MAX && places.stream().noneMatch(lost::isSame)) places.add(lost);
    if (places.isEmpty()) return Optional.empty();
    RestorablePoints all = archive.points().restorablePoints(volume);
    List<String> files = descriptions(volume, all, places);
    if (files.isEmpty()) return Optional.empty();
    boolean comparable =
        places.stream()
            .filter(place -> place.kind() != Kind.IMAGE)
            .map(place -> affectedPoints(volume, all, place))
            .noneMatch(points ->
                !points.isEmpty() && points.getLast().gid() == all.newest().orElseThrow().gid());
    Instant found =
        places.stream().map(DamageLocation::found).max(Instant::compareTo).orElseThrow();
    return Optional.of(
        new ScrubInfo.Damage(
            found,
            files,
            comparable && archive.points().lostImageTracker().lostImages(volume).isEmpty()));
  }

  /**
   * A restore, retention or a restart may notice such a loss days before the scrub does. {@link
   * io.backstay.archive.points.DamageAssessor} reports the losses that affect the newest point.
   */
  private List<DamageLocation> lostFilesOfOlderPoints(String volume) throws IOException {
    List<DamageLocation> lost = lostFiles(volume);
    if (lost.isEmpty()) return lost;
    // With the current time, the loss would seem new at each call, and start another repair.
    Instant found = state.findOrCreate(volume).unreadSince();
    RestorablePoints all = archive.points().restorablePoints(volume);
    long gid = all.newest().map(Point::gid).orElse(-1L);
    long serial = all.imageSerialOfPoint(gid).orElse(-1L);
    return lost.stream()
        .filter(
            file -> file.kind() == Kind.LOST_DIFF ? file.number() <= gid : file.number() < serial)
        .map(file -> new DamageLocation(file.kind(), file.number(), file.file(), 0, found))
        .toList();
  }

  private List<Point> affectedPoints(String volume, RestorablePoints all, DamageLocation place) {
    Optional<String> primary = archive.store().get(volume).record().map(VolumeRecord::primary);
    return place.affectedPoints(
        all, primary.equals(Optional.of(archive.context().config().name())));
  }

  private List<DamageLocation> places(String volume) {
    return state.find(volume).map(ScrubStateStore.VolumeOrPoolState::damage).orElse(List.of());
  }

  private List<String> descriptions(
      String volume, RestorablePoints all, List<DamageLocation> places) throws IOException {
    Map<String, List<DamageLocation>> files = new LinkedHashMap<>();
    for (DamageLocation place : places)
      files.computeIfAbsent(place.kind() + place.file(), _ -> new ArrayList<>()).add(place);
    List<String> descriptions = new ArrayList<>();
    for (List<DamageLocation> some : files.values()) {
      DamageLocation newest = some.getLast();
      List<Point> points = affectedPoints(volume, all, newest);
      if (!points.isEmpty() || isRecentLoss(volume, newest))
        descriptions.add(newest.describe(some.size(), points));
    }
    int more = descriptions.size() - NAMED_MAX;
    if (more > 0) {
      descriptions.subList(NAMED_MAX, descriptions.size()).clear();
      descriptions.add("at least %d more files are damaged".formatted(more));
    } else if (!descriptions.isEmpty() && places.size() == PLACES_MAX)
      descriptions.add("only the first %d damaged places are known".formatted(PLACES_MAX));
    return descriptions;
  }

  /** Lost points cannot be deleted, so their loss is reported only for a limited time. */
  private boolean isRecentLoss(String volume, DamageLocation place) throws IOException {
    if (place.found().plus(ScrubInfo.PERIOD).isBefore(archive.context().env().now())) return false;
    return place.isLost() && lostFiles(volume).stream().anyMatch(place::isSame);
  }

  /** The files that are unusable as a whole. */
  List<DamageLocation> lostFiles(String volume) throws IOException {
    Instant now = archive.context().env().now();
    List<DamageLocation> lost = new ArrayList<>();
    for (long serial : archive.points().lostImageTracker().lostImages(volume).keySet())
      lost.add(
          new DamageLocation(Kind.LOST_IMAGE, serial, ImageFiles.directoryName(serial), 0, now));
    DiffStore diffs = archive.diffStores().diffStore(volume);
    for (UnreadableDiff diff : diffs.excludedDiffs()) {
      long gid = diff.diff().to().begin();
      if (diffs.all().touchingGidRange(gid, gid).stream()
          .noneMatch(storedDiff -> covers(storedDiff, gid)))
        lost.add(new DamageLocation(Kind.LOST_DIFF, gid, diff.diff().formatGids(), 0, now));
    }
    return lost;
  }

  /** An unusable file is no loss if another diff has its changes. A hash backup only skips them. */
  private static boolean covers(StoredDiff storedDiff, long gid) {
    return storedDiff.toGid() == gid
        || !storedDiff.diff().compared() && storedDiff.fromGid() < gid && gid < storedDiff.toGid();
  }
}
