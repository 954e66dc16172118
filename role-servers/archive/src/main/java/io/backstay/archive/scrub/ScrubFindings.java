package io.backstay.archive.scrub;

import io.backstay.archive.diffs.DiffStore;
import io.backstay.archive.diffs.KeptDiff;
import io.backstay.archive.diffs.LeftOutDiff;
import io.backstay.archive.images.ImageFiles;
import io.backstay.archive.points.ArchiveParts;
import io.backstay.archive.points.RestorablePoints;
import io.backstay.archive.scrub.DamagedPlace.Kind;
import io.backstay.model.Point;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.Work;
import io.backstay.volume.LedgerEntry;
import io.backstay.wire.Command;
import io.backstay.wire.ScrubFacts;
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
 * The damage that the scrub has found (rule Q2). New damage is also recorded in the volume's
 * metadata as a failed verification, so that backups and recoveries take it into account ({@link
 * KnownDamage}). Damage that is found again is not new, so it does not start another repair.
 */
record ScrubFindings(ArchiveParts at, ScrubNotes notes) {
  private static final Logger LOG = LoggerFactory.getLogger(ScrubFindings.class);

  /** For each volume. Further damage counts as new once in each pass. */
  static final int PLACES_MAX = 100;

  /** Number of files that are described. */
  private static final int NAMED_MAX = 10;

  private static final String OPERATION = "scrub-";

  /** Replaces what is known about the part of a volume that has just been read. */
  void read(String volume, Predicate<DamagedPlace> part, List<DamagedPlace> found)
      throws IOException {
    ScrubNotes.Subject known = notes.of(volume);
    List<DamagedPlace> places = new ArrayList<>(known.damage());
    places.removeIf(old -> part.test(old) && found.stream().noneMatch(old::isSame));
    Instant began = known.pass().orElseThrow().began();
    boolean isNew = false;
    for (DamagedPlace one : found) {
      if (places.stream().anyMatch(one::isSame)) continue;
      if (places.size() == PLACES_MAX) {
        if (!places.getLast().found().isBefore(began)) break;
        places.removeLast();
      }
      places.add(one);
      isNew = true;
    }
    if (places.equals(known.damage())) return;
    // The doubt comes first: after a crash in between, the damage is found again as new.
    if (isNew) doubt(volume, places);
    notes.change(volume, before -> before.with(places));
    notes.save();
  }

  private void doubt(String volume, List<DamagedPlace> places) throws IOException {
    RestorablePoints all = at.points().of(volume);
    String found = String.join("; ", words(volume, all, places));
    LOG.error("{}: the scrub has found damage: {}", volume, found);
    // Only the newest doubt counts, so it must name the damage that is nearest to the new points.
    Optional<Long> gid =
        places.stream()
            .flatMap(place -> points(volume, all, place).stream().limit(1))
            .map(Point::gid)
            .max(Long::compare);
    if (gid.isEmpty()) return;
    Instant now = at.parts().time().now();
    String operation = "%s%d/verify".formatted(OPERATION, now.toEpochMilli());
    LedgerEntry entry =
        LedgerEntry.found(
            new Command.Start(operation, volume, 0, new Work.Verify(gid.get(), 0)),
            Refusal.of(RefusalCode.CORRUPT, "the scrub has found damage")
                .attempted("scrub " + volume)
                .found(found),
            now);
    at.store()
        .update(volume, before -> before.images().isEmpty() ? before : before.ended(entry, now));
  }

  /** After a complete pass: forgets the files that are gone, and withdraws obsolete doubts. */
  void passed(String volume) throws IOException {
    RestorablePoints all = at.points().of(volume);
    read(volume, place -> !place.isLost() && points(volume, all, place).isEmpty(), List.of());
    if (notes.of(volume).damage().isEmpty())
      at.store()
          .update(
              volume,
              before -> before.withoutDoubts(doubt -> doubt.operation().startsWith(OPERATION)));
  }

  void healed(String volume, String file) {
    Predicate<DamagedPlace> isHealed = place -> place.file().equals(file);
    if (places(volume).stream().noneMatch(isHealed)) return;
    notes.change(
        volume, before -> before.with(before.damage().stream().filter(isHealed.negate()).toList()));
    notes.save();
  }

  /** The damage that still affects points. */
  Optional<ScrubFacts.Damage> of(String volume) throws IOException {
    List<DamagedPlace> places = places(volume);
    if (places.isEmpty()) return Optional.empty();
    RestorablePoints all = at.points().of(volume);
    List<String> files = words(volume, all, places);
    if (files.isEmpty()) return Optional.empty();
    boolean comparable =
        places.stream()
            .filter(place -> place.kind() != Kind.IMAGE)
            .map(place -> points(volume, all, place))
            .noneMatch(some ->
                !some.isEmpty() && some.getLast().gid() == all.newest().orElseThrow().gid());
    Instant found = places.stream().map(DamagedPlace::found).max(Instant::compareTo).orElseThrow();
    return Optional.of(
        new ScrubFacts.Damage(found, files, comparable && at.points().lost().of(volume).isEmpty()));
  }

  private List<Point> points(String volume, RestorablePoints all, DamagedPlace place) {
    Optional<String> primary = at.store().get(volume).record().map(ProtectionRecord::primary);
    return place.points(all, primary.equals(Optional.of(at.parts().config().name())));
  }

  private List<DamagedPlace> places(String volume) {
    return notes.find(volume).map(ScrubNotes.Subject::damage).orElse(List.of());
  }

  private List<String> words(String volume, RestorablePoints all, List<DamagedPlace> places)
      throws IOException {
    Map<String, List<DamagedPlace>> files = new LinkedHashMap<>();
    for (DamagedPlace place : places)
      files.computeIfAbsent(place.kind() + place.file(), _ -> new ArrayList<>()).add(place);
    List<String> words = new ArrayList<>();
    for (List<DamagedPlace> some : files.values()) {
      DamagedPlace newest = some.getLast();
      List<Point> points = points(volume, all, newest);
      if (!points.isEmpty() || isRecentLoss(volume, newest))
        words.add(newest.words(some.size(), points));
    }
    int more = words.size() - NAMED_MAX;
    if (more > 0) {
      words.subList(NAMED_MAX, words.size()).clear();
      words.add("at least %d more files are damaged".formatted(more));
    } else if (!words.isEmpty() && places.size() == PLACES_MAX)
      words.add("only the first %d damaged places are known".formatted(PLACES_MAX));
    return words;
  }

  /** Lost points cannot be deleted, so their loss is reported only for a limited time. */
  private boolean isRecentLoss(String volume, DamagedPlace place) throws IOException {
    if (place.found().plus(ScrubFacts.PERIOD).isBefore(at.parts().time().now())) return false;
    return place.isLost() && lost(volume).stream().anyMatch(place::isSame);
  }

  /** The files that are unusable as a whole. */
  List<DamagedPlace> lost(String volume) throws IOException {
    Instant now = at.parts().time().now();
    List<DamagedPlace> lost = new ArrayList<>();
    for (long serial : at.points().lost().of(volume).keySet())
      lost.add(new DamagedPlace(Kind.LOST_IMAGE, serial, ImageFiles.raw(serial), 0, now));
    DiffStore diffs = at.histories().of(volume);
    for (LeftOutDiff one : diffs.damage()) {
      long gid = one.diff().to().begin();
      if (diffs.all().touching(gid, gid).stream().noneMatch(kept -> standsIn(kept, gid)))
        lost.add(new DamagedPlace(Kind.LOST_DIFF, gid, one.diff().gids(), 0, now));
    }
    return lost;
  }

  /** An unusable file is no loss if another diff has its changes. A hash backup only skips them. */
  private static boolean standsIn(KeptDiff kept, long gid) {
    return kept.toGid() == gid
        || !kept.diff().compared() && kept.fromGid() < gid && gid < kept.toGid();
  }
}
