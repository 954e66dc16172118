package io.backstay.archive.points;

import io.backstay.archive.diffs.UnreadableDiff;
import io.backstay.archive.images.ArchiveVolumeMetadata;
import io.backstay.archive.images.VerificationResults;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.HealRequest;
import io.backstay.model.VerifySourceRequest;
import io.backstay.model.Work;
import io.backstay.operation.LedgerEntry;
import io.backstay.wire.ReportedProblem;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;

/** A volume's known damage at this archive, as reported by operations. */
public final class DamageAssessor {
  private final String archive;
  private final PointResolver points;
  private final DiffStoreRegistry diffStores;

  public DamageAssessor(String archive, PointResolver points, DiffStoreRegistry diffStores) {
    this.archive = archive;
    this.points = points;
    this.diffStores = diffStores;
  }

  /** Time of the newest point proven to match the source; empty if damage was found later. */
  public static Optional<Instant> newestVerifiedPointTime(ArchiveVolumeMetadata volume) {
    return volume.checks().proven();
  }

  /**
   * Whether damage was recently found in any point, possibly an old one, and has not been healed.
   * Replication avoids old points as long as the ledger still lists the operation that found the
   * damage. After that, replication may hit the damage and report it as new.
   */
  public static boolean hasKnownDamage(ArchiveVolumeMetadata volume) {
    return isUnhealable(volume)
        || newest(volume).filter(volume.ledger().entries()::contains).isPresent();
  }

  /** Whether damage remained after the last heal, because no archive has the correct data. */
  private static boolean isUnhealable(ArchiveVolumeMetadata volume) {
    return entriesSinceDeletion(volume).stream()
        .filter(entry -> entry.work() instanceof HealRequest)
        .findFirst()
        .filter(VerificationResults::isDamageReport)
        .isPresent();
  }

  /** Whether the newest point has known damage. */
  public boolean isNewestDamaged(ArchiveVolumeMetadata volume) throws IOException {
    Optional<LedgerEntry> report = newest(volume);
    return report.isPresent() && !isRepaired(volume, report.get());
  }

  /**
   * Describes any known damage in data that new points depend on. A backup that relies on such data
   * does not count as successful.
   */
  public Optional<String> damageAffectingNewPoints(ArchiveVolumeMetadata volume) {
    if (volume.images().isEmpty()) return Optional.empty();
    String lost =
        points
            .lostImageTracker()
            .lostImages(volume.volume())
            .get(volume.images().getLast().serial());
    if (lost != null) return Optional.of("%s has lost an image: %s".formatted(archive, lost));
    return newest(volume)
        .filter(report -> !isRepaired(volume, report))
        .flatMap(LedgerEntry::error)
        .map(reason -> "%s: %s, %s".formatted(archive, reason.message(), reason.found()));
  }

  /** The known, unrepaired damage in the stored data. */
  public List<ReportedProblem> problems(ArchiveVolumeMetadata volume) {
    try {
      List<ReportedProblem> problems = new ArrayList<>();
      damageProblem(volume).or(() -> lostImages(volume)).ifPresent(problems::add);
      List<UnreadableDiff> missing = points.unrecoveredExcludedDiffs(volume.volume());
      if (!missing.isEmpty())
        problems.add(
            new ReportedProblem(
                ReportedProblem.Kind.DIFFS_MISSING,
                UnreadableDiff.summarizeList(
                    missing, diff -> "%s at %s".formatted(diff, archive))));
      points
          .findRansomwareAlert(volume)
          .map(ransomwareAlert ->
              new ReportedProblem(ReportedProblem.Kind.REWRITTEN, ransomwareAlert.description()))
          .ifPresent(problems::add);
      return problems;
    } catch (DiffStoreRegistry.StillOpeningException e) {
      return List.of(
          new ReportedProblem(
              ReportedProblem.Kind.INDEXING, "%s on %s".formatted(e.getMessage(), archive)));
    } catch (IOException | UncheckedIOException e) {
      return List.of(
          new ReportedProblem(
              ReportedProblem.Kind.UNREADABLE,
              "%s cannot read its files for this volume: %s".formatted(archive, e.getMessage())));
    }
  }

  private Optional<ReportedProblem> damageProblem(ArchiveVolumeMetadata volume) {
    Optional<LedgerEntry> report = newest(volume);
    if (report.isEmpty()) return Optional.empty();
    ErrorInfo reason = report.get().error().orElseThrow();
    boolean isTried = report.get().work() instanceof HealRequest;
    boolean isFinal = isDifference(report.get()) || isTried || !volume.hasOtherCopies();
    if (isFinal && isRepaired(volume, report.get())) return Optional.empty();
    return Optional.of(
        isDifference(report.get())
            ? new ReportedProblem(
                ReportedProblem.Kind.DIFFERS,
                "%s has data that differs from the source: %s".formatted(archive, reason.found()))
            : new ReportedProblem(
                isTried ? ReportedProblem.Kind.NOT_HEALED : ReportedProblem.Kind.DAMAGED,
                "stored data on %s is damaged: %s, %s"
                    .formatted(archive, reason.message(), reason.found())));
  }

  /** Another archive may have the data. If a heal has already failed, only a new image helps. */
  private Optional<ReportedProblem> lostImages(ArchiveVolumeMetadata volume) {
    Map<Long, String> lost = points.lostImageTracker().lostImages(volume.volume());
    if (lost.isEmpty() || volume.images().isEmpty()) return Optional.empty();
    boolean isTried = !volume.hasOtherCopies() || isUnhealable(volume);
    boolean isReplaced = !lost.containsKey(volume.images().getLast().serial());
    if (isTried && isReplaced) return Optional.empty();
    return Optional.of(
        new ReportedProblem(
            isTried ? ReportedProblem.Kind.NOT_HEALED : ReportedProblem.Kind.DAMAGED,
            "%s has lost an image: %s".formatted(archive, String.join("; ", lost.values()))));
  }

  /** Whether a later image or a comparison with the source has corrected the newest points. */
  private boolean isRepaired(ArchiveVolumeMetadata volume, LedgerEntry report) {
    try {
      boolean hasNewImage =
          volume.images().stream()
              .anyMatch(image -> image.lastFullSourceReadTime().isAfter(report.changed()));
      return hasNewImage
          || isOfAnOlderImage(volume, report)
          || diffStores
              .diffStore(volume.volume())
              .all()
              .lastHashBackupTime()
              .filter(report.changed()::isBefore)
              .isPresent();
    } catch (IOException e) {
      return false;
    }
  }

  /** Whether the damaged point uses an older image than the newest point does. */
  private boolean isOfAnOlderImage(ArchiveVolumeMetadata volume, LedgerEntry report)
      throws IOException {
    OptionalLong gid = VerificationResults.gidFullyReadBy(report.work());
    if (gid.isEmpty()) return false;
    RestorablePoints all = points.restorablePoints(volume);
    Optional<Long> image = all.imageSerialOfPoint(gid.getAsLong());
    Optional<Long> ofNewest = all.newest().flatMap(newest -> all.imageSerialOfPoint(newest.gid()));
    return image.isPresent() && ofNewest.isPresent() && image.get() < ofNewest.get();
  }

  /** The last operation that found damage, unless a later one found the same data intact. */
  private static Optional<LedgerEntry> newest(ArchiveVolumeMetadata volume) {
    return volume.checks().foundDamage().stream().findFirst();
  }

  /** Whether the stored data matches its checksums but differs from the source. */
  private static boolean isDifference(LedgerEntry entry) {
    return entry.work() instanceof VerifySourceRequest
        && entry.error().filter(reason -> reason.code() == ErrorCode.CORRUPT).isEmpty();
  }

  /**
   * Entries since the last deletion, newest first. Earlier entries belong to a different volume.
   */
  static List<LedgerEntry> entriesSinceDeletion(ArchiveVolumeMetadata volume) {
    return volume.ledger().entries().stream()
        .takeWhile(entry -> !(entry.work() instanceof Work.DeleteVolume))
        .toList();
  }
}
