package io.backstay.client.schedule;

import io.backstay.client.point.RemovalPreview;
import io.backstay.diagnosis.CopyRetention;
import io.backstay.model.VolumeRecord;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * What {@code retention set} reports after the archive has stored the policy.
 *
 * @param retention empty if the archive then became unreachable
 * @param preview what the policy alone would remove now; empty for {@code --keep-all}
 * @param firstRun time of the first automatic run; empty if that time has passed, or if an
 *     operator's own schedule applies the policy
 * @param withoutPolicy other archives of the volume that keep all points
 * @param unknown other archives of the volume that were unreachable
 */
public record RetentionChangeReport(
    Optional<CopyRetention> retention,
    Optional<RemovalPreview> preview,
    Optional<Instant> firstRun,
    List<String> withoutPolicy,
    List<String> unknown) {
  static RetentionChangeReport of(
      RetentionSurvey survey,
      VolumeRecord record,
      String archive,
      Optional<RemovalPreview> preview,
      Instant now) {
    List<String> withoutPolicy = new ArrayList<>();
    List<String> unknown = new ArrayList<>();
    for (String other : record.allArchivesExcept(archive)) {
      Optional<CopyRetention> retention = survey.retentionAtArchive(record, other);
      if (retention.isEmpty()) unknown.add(other);
      else if (retention.get().policy().isEmpty()) withoutPolicy.add(other);
    }
    return new RetentionChangeReport(
        survey.retentionAtArchive(record, archive),
        preview,
        survey.firstAutomaticRunTime(record, archive).filter(now::isBefore),
        withoutPolicy,
        unknown);
  }
}
