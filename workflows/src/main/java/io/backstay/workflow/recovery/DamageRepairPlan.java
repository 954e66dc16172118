package io.backstay.workflow.recovery;

import io.backstay.model.OperationKind;
import io.backstay.model.VolumeRecord;
import io.backstay.wire.Reply;
import io.backstay.wire.ReportedProblem;
import io.backstay.wire.ScrubInfo;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * What can be done now about damaged data at an archive.
 *
 * @param isDamaged false once the damage no longer affects new restore points
 * @param isBusy whether the copy is in use, or the archive is healing another one. A heal reads at
 *     full speed, so an archive gets only one at a time
 * @param lacksDiffs whether diffs are unusable as a whole
 * @param healFrom the other reachable archives that have the volume. A heal would wait for an
 *     unreachable one, and keep retention waiting
 * @param needsHashBackup whether a comparison with the source would make new points intact
 */
public record DamageRepairPlan(
    boolean isDamaged,
    boolean isBusy,
    boolean lacksDiffs,
    List<String> healFrom,
    boolean needsHashBackup) {
  /**
   * @param archives the responses of the reachable archives, which must include {@code archive}
   */
  public static DamageRepairPlan choose(
      VolumeRecord record, String archive, Map<String, Reply.Volumes> archives) {
    Optional<Reply.VolumeInfo> copy =
        archives
            .get(archive)
            .find(record.volume())
            .filter(_ -> record.allArchives().contains(archive));
    Optional<ScrubInfo.Damage> damage =
        copy.flatMap(Reply.VolumeInfo::scrubInfo).flatMap(ScrubInfo::damage);
    if (damage.isEmpty()) return new DamageRepairPlan(false, false, false, List.of(), false);
    Reply.VolumeInfo info = copy.get();
    boolean isHealing =
        archives.get(archive).volumes().stream()
            .anyMatch(volume -> volume.running().contains(OperationKind.HEAL.externalName()));
    boolean lacksDiffs = info.findProblem(ReportedProblem.Kind.DIFFS_MISSING).isPresent();
    boolean canHeal = info.problems().stream().anyMatch(ReportedProblem::isHealRecommended);
    List<String> others =
        record.allArchivesExcept(archive).stream()
            .filter(other -> canHeal && archives.containsKey(other))
            .filter(other ->
                archives
                    .get(other)
                    .find(record.volume())
                    .flatMap(Reply.VolumeInfo::newestPoint)
                    .isPresent())
            .toList();
    boolean affectsNewPoints = info.archive().flatMap(Reply.ArchiveVolumeInfo::damage).isPresent();
    return new DamageRepairPlan(
        lacksDiffs || canHeal,
        isHealing || !info.running().isEmpty(),
        lacksDiffs,
        others,
        canHeal
            && affectsNewPoints
            && damage.get().comparable()
            && archive.equals(record.primary()));
  }

  /** Whether a repair could start now. */
  public boolean canStart() {
    return !isBusy && (lacksDiffs || !healFrom.isEmpty() || needsHashBackup);
  }
}
