package io.backstay.archive.points;

import io.backstay.archive.diffs.KeptDiff;
import io.backstay.archive.diffs.LeftOutDiff;
import io.backstay.archive.images.ArchiveVolume;
import io.backstay.archive.images.CheckResults;
import io.backstay.model.Heal;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.VerifySource;
import io.backstay.model.Work;
import io.backstay.volume.LedgerEntry;
import io.backstay.wire.ReportedProblem;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;

/** A volume's known damage at this archive, as reported by operations (rules P13 and P19). */
public record KnownDamage(String archive, PointImages points, VolumeHistories histories) {
  /** Time of the newest point proven to match the source; empty if damage was found later. */
  public static Optional<Instant> proven(ArchiveVolume volume) {
    return volume.checks().proven();
  }

  /**
   * Whether damage was recently found in any point, possibly an old one, and has not been healed.
   * Replication avoids old points as long as the ledger still lists the operation that found the
   * damage. After that, replication may hit the damage and report it as new.
   */
  public static boolean isKnown(ArchiveVolume volume) {
    return isBeyondHealing(volume)
        || newest(volume).filter(volume.ledger().entries()::contains).isPresent();
  }

  /** Whether damage remained after the last heal, because no archive has the correct data. */
  private static boolean isBeyondHealing(ArchiveVolume volume) {
    return ofThisVolume(volume).stream()
        .filter(entry -> entry.work() instanceof Heal)
        .findFirst()
        .filter(CheckResults::isDoubt)
        .isPresent();
  }

  /** Whether the newest point has known damage. */
  public boolean isDoubted(ArchiveVolume volume) throws IOException {
    Optional<LedgerEntry> doubt = newest(volume);
    return doubt.isPresent() && !isRepaired(volume, doubt.get());
  }

  /**
   * Describes any known damage in data that new points depend on. A backup that relies on such data
   * does not count as successful.
   */
  public Optional<String> ofNewPoints(ArchiveVolume volume) {
    if (volume.images().isEmpty()) return Optional.empty();
    String lost = points.lost().of(volume.volume()).get(volume.images().getLast().serial());
    if (lost != null) return Optional.of("%s has lost an image: %s".formatted(archive, lost));
    return newest(volume)
        .filter(doubt -> !isRepaired(volume, doubt))
        .flatMap(LedgerEntry::refusal)
        .map(why -> "%s: %s, %s".formatted(archive, why.message(), why.found()));
  }

  /** The known, unrepaired damage in the stored data. */
  public List<ReportedProblem> troubles(ArchiveVolume volume) {
    try {
      List<ReportedProblem> troubles = new ArrayList<>();
      found(volume).or(() -> lostImages(volume)).ifPresent(troubles::add);
      List<LeftOutDiff> missing = points.missing(volume.volume());
      if (!missing.isEmpty())
        troubles.add(
            new ReportedProblem(
                ReportedProblem.Kind.DIFFS_MISSING,
                LeftOutDiff.words(missing, one -> "%s at %s".formatted(one, archive))));
      points
          .rewrite(volume)
          .map(rewrite -> new ReportedProblem(ReportedProblem.Kind.REWRITTEN, rewrite.words()))
          .ifPresent(troubles::add);
      return troubles;
    } catch (VolumeHistories.StillOpening e) {
      return List.of(
          new ReportedProblem(
              ReportedProblem.Kind.INDEXING,
              "%s is still indexing its restore points".formatted(archive)));
    } catch (IOException | UncheckedIOException e) {
      return List.of(
          new ReportedProblem(
              ReportedProblem.Kind.UNREADABLE,
              "%s cannot read its files for this volume: %s".formatted(archive, e.getMessage())));
    }
  }

  private Optional<ReportedProblem> found(ArchiveVolume volume) {
    Optional<LedgerEntry> doubt = newest(volume);
    if (doubt.isEmpty()) return Optional.empty();
    Refusal why = doubt.get().refusal().orElseThrow();
    boolean isTried = doubt.get().work() instanceof Heal;
    boolean isFinal = isDifference(doubt.get()) || isTried || !hasCopies(volume);
    if (isFinal && isRepaired(volume, doubt.get())) return Optional.empty();
    return Optional.of(
        isDifference(doubt.get())
            ? new ReportedProblem(
                ReportedProblem.Kind.DIFFERS,
                "%s has data that differs from the source: %s".formatted(archive, why.found()))
            : new ReportedProblem(
                isTried ? ReportedProblem.Kind.NOT_HEALED : ReportedProblem.Kind.DAMAGED,
                "stored data on %s is damaged: %s, %s"
                    .formatted(archive, why.message(), why.found())));
  }

  /** Another archive may have the data. If a heal has already failed, only a new image helps. */
  private Optional<ReportedProblem> lostImages(ArchiveVolume volume) {
    Map<Long, String> lost = points.lost().of(volume.volume());
    if (lost.isEmpty()) return Optional.empty();
    boolean isTried = !hasCopies(volume) || isBeyondHealing(volume);
    boolean isReplaced = !lost.containsKey(volume.images().getLast().serial());
    if (isTried && isReplaced) return Optional.empty();
    return Optional.of(
        new ReportedProblem(
            isTried ? ReportedProblem.Kind.NOT_HEALED : ReportedProblem.Kind.DAMAGED,
            "%s has lost an image: %s".formatted(archive, String.join("; ", lost.values()))));
  }

  private static boolean hasCopies(ArchiveVolume volume) {
    return volume.record().filter(record -> record.copies().size() > 1).isPresent();
  }

  /** Whether a later image or a comparison with the source has corrected the newest points. */
  private boolean isRepaired(ArchiveVolume volume, LedgerEntry doubt) {
    try {
      boolean hasNewImage =
          volume.images().stream().anyMatch(image -> image.lastBackup().isAfter(doubt.changed()));
      return hasNewImage
          || isOfAnOlderImage(volume, doubt)
          || histories
              .of(volume.volume())
              .all()
              .compared()
              .lasts()
              .map(KeptDiff::end)
              .anyMatch(end -> end.time().isAfter(doubt.changed()));
    } catch (IOException e) {
      return false;
    }
  }

  /** Whether the damaged point uses an older image than the newest point does. */
  private boolean isOfAnOlderImage(ArchiveVolume volume, LedgerEntry doubt) throws IOException {
    OptionalLong gid = CheckResults.gid(doubt.work());
    if (gid.isEmpty()) return false;
    RestorablePoints all = points.of(volume);
    Optional<Long> image = all.image(gid.getAsLong());
    Optional<Long> ofNewest = all.newest().flatMap(newest -> all.image(newest.gid()));
    return image.isPresent() && ofNewest.isPresent() && image.get() < ofNewest.get();
  }

  /** The last operation that found damage, unless a later one found the same data intact. */
  private static Optional<LedgerEntry> newest(ArchiveVolume volume) {
    return volume.checks().doubts().stream().findFirst();
  }

  /** Whether the stored data matches its checksums but differs from the source. */
  private static boolean isDifference(LedgerEntry entry) {
    return entry.work() instanceof VerifySource
        && entry.refusal().filter(why -> why.code() == RefusalCode.CORRUPT).isEmpty();
  }

  /** Entries since the last clear, newest first. Earlier entries belong to a different volume. */
  static List<LedgerEntry> ofThisVolume(ArchiveVolume volume) {
    return volume.ledger().entries().stream()
        .takeWhile(entry -> !(entry.work() instanceof Work.ClearVolume))
        .toList();
  }
}
