package io.backstay.client.schedule;

import io.backstay.model.Names;
import io.backstay.model.ScheduleRecord;
import io.backstay.policy.OverdueChecker;
import io.backstay.policy.Plan;
import io.backstay.wire.SharedRetentionLookup;
import java.util.List;
import java.util.Optional;

/**
 * A backup policy with the volumes that it covers.
 *
 * @param volumes names and patterns, as they were typed
 * @param covers names of the volumes that match now
 * @param keep empty if all points are kept
 * @param repairAfter how long an archive must be down before its volumes get a new copy, such as
 *     "1h"; empty if they get none
 */
public record BackupPolicySummary(
    String policy,
    String volumes,
    List<String> covers,
    String when,
    Optional<String> keep,
    List<String> copies,
    Optional<String> repairAfter) {

  static BackupPolicySummary of(String name, List<ScheduleRecord> parts, List<String> names) {
    ScheduleRecord first = parts.getFirst();
    return new BackupPolicySummary(
        name,
        first.volumes(),
        names.stream().filter(Names.selectorPattern(first.volumes()).asMatchPredicate()).toList(),
        parts.stream()
            .filter(schedule -> schedule.run().equals(ScheduledRunKind.BACKUP_HASH.workflow))
            .map(schedule ->
                schedule.paused() ? "paused" : OverdueChecker.describeRecurrence(schedule.when()))
            .findFirst()
            .orElse("no backups"),
        parts.stream()
            .flatMap(schedule -> SharedRetentionLookup.findInSchedule(schedule).stream())
            .map(value -> RetentionShorthand.describe(value.policy()))
            .findFirst(),
        parts.stream()
            .filter(schedule -> schedule.run().equals(ScheduledRunKind.REPLICATE.workflow))
            .map(schedule -> String.valueOf(schedule.with().get("to")))
            .sorted()
            .toList(),
        parts.stream()
            .flatMap(schedule -> schedule.repairAfter().stream())
            .map(Plan::formatDuration)
            .findFirst());
  }
}
