package io.backstay.policy;

import io.backstay.model.Names;
import io.backstay.model.ScheduleRecord;
import io.backstay.model.ScheduleRecord.Recurrence;
import io.backstay.model.VolumeRecord;
import io.backstay.wire.Reply;
import java.time.Instant;
import java.time.LocalTime;
import java.time.ZoneId;
import java.time.temporal.ChronoUnit;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * Finds the schedule that applies the retention policy of a copy.
 *
 * <p>{@code retention set} adds one <em>automatic</em> schedule per archive. That schedule lists no
 * volumes; each run asks the archive which copies are due. The schedule therefore needs no update
 * when policies or volumes change. A retention schedule that an operator added takes precedence for
 * its volumes.
 *
 * @param schedules all schedules of the group
 */
public record RetentionScheduleResolver(List<ScheduleRecord> schedules) {
  /** The field of {@link ScheduleRecord#with} that marks an automatic schedule. */
  public static final String AUTOMATIC = "automatic";

  /** Specified by name, because Temporal does not accept the offset "Z". */
  private static final ZoneId UTC = ZoneId.of("UTC");

  private static final String RUN = "Retain";
  private static final String ARCHIVE = "archive";

  public RetentionScheduleResolver {
    schedules = schedules.stream().filter(schedule -> schedule.run().equals(RUN)).toList();
  }

  public static boolean isAutomatic(String run, Map<String, Object> with) {
    return run.equals(RUN) && Boolean.TRUE.equals(with.get(AUTOMATIC)) && with.containsKey(ARCHIVE);
  }

  private static boolean isAutomatic(ScheduleRecord schedule) {
    return isAutomatic(schedule.run(), schedule.with());
  }

  /**
   * A new automatic schedule, which runs every day at the current time of day.
   *
   * @param all existing schedules, whose names are taken
   */
  public static ScheduleRecord newAutomaticSchedule(
      String archive, List<ScheduleRecord> all, Instant now) {
    Set<String> taken = all.stream().map(ScheduleRecord::name).collect(Collectors.toSet());
    String name = Names.shortenWithChecksum("retain-" + archive, Names.CHARACTERS_MAX);
    for (int i = 2; taken.contains(name); i++)
      name = Names.shortenWithChecksum("retain-%s-%d".formatted(archive, i), Names.CHARACTERS_MAX);
    LocalTime at = LocalTime.ofInstant(now, UTC).truncatedTo(ChronoUnit.MINUTES);
    Map<String, Object> with = Map.of(ARCHIVE, archive, AUTOMATIC, true);
    return new ScheduleRecord(name, 0, "*", RUN, with, new Recurrence.Daily(at, UTC), false, now);
  }

  /** The schedule, paused or not, that would apply a newly set policy. */
  public Optional<ScheduleRecord> findScheduleForNewPolicy(VolumeRecord record, String archive) {
    return operatorSchedule(record, archive).or(() -> automatic(archive));
  }

  /** The schedule, paused or not, that applies a copy's current policy. */
  public Optional<ScheduleRecord> findScheduleForCopy(
      VolumeRecord record, String archive, Reply.RetentionInfo info) {
    return info.automaticFrom().isPresent()
        ? findScheduleForNewPolicy(record, archive)
        : operatorSchedule(record, archive);
  }

  /** The volumes that an archive's automatic schedule should process now, sorted by name. */
  public List<String> dueVolumes(
      String archive, Collection<VolumeRecord> records, Reply.Volumes there, Instant now) {
    Set<String> due =
        there.volumes().stream()
            .filter(Reply.VolumeInfo::hasHistory)
            .filter(info -> info.retention().automaticFrom().filter(now::isAfter).isPresent())
            .map(Reply.VolumeInfo::volume)
            .collect(Collectors.toSet());
    return records.stream()
        .filter(record -> due.contains(record.volume()) && record.allArchives().contains(archive))
        .filter(record -> operatorSchedule(record, archive).isEmpty())
        .map(VolumeRecord::volume)
        .sorted()
        .toList();
  }

  /** Like {@link #dueVolumes}, for one copy in a bucket. */
  public boolean isDue(VolumeRecord record, String bucket, Reply.RetentionInfo info, Instant now) {
    return info.automaticFrom().filter(now::isAfter).isPresent()
        && operatorSchedule(record, bucket).isEmpty();
  }

  /**
   * The automatic schedule's first run for a copy; empty for other schedules.
   *
   * @param from the time at which the copy becomes due
   */
  public static Optional<Instant> firstAutomaticRunTime(ScheduleRecord schedule, Instant from) {
    if (!isAutomatic(schedule) || !(schedule.when() instanceof Recurrence.Daily daily))
      return Optional.empty();
    var sameDay = from.atZone(daily.zone()).with(daily.at());
    return Optional.of(
        (sameDay.toInstant().isAfter(from) ? sameDay : sameDay.plusDays(1)).toInstant());
  }

  private Optional<ScheduleRecord> automatic(String archive) {
    return schedules.stream()
        .filter(schedule -> isAutomatic(schedule) && archive.equals(schedule.with().get(ARCHIVE)))
        .findFirst();
  }

  /** A schedule that an operator added for this copy, preferably one that is not paused. */
  private Optional<ScheduleRecord> operatorSchedule(VolumeRecord record, String archive) {
    return schedules.stream()
        .filter(schedule -> !isAutomatic(schedule))
        .filter(schedule -> archive.equals(schedule.with().getOrDefault(ARCHIVE, record.primary())))
        .filter(schedule ->
            Names.selectorPattern(schedule.volumes()).matcher(record.volume()).matches())
        .min(Comparator.comparing(ScheduleRecord::paused));
  }
}
