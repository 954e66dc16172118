package io.backstay.client.schedule;

import static io.backstay.client.settings.Settings.NONE;

import io.backstay.client.settings.Settings;
import io.backstay.model.Names;
import io.backstay.model.ScheduleRecord;
import io.backstay.model.SharedRetention;
import io.backstay.wire.SharedRetentionLookup;
import io.backstay.workflow.core.DurationParser;
import io.soabase.recordbuilder.core.RecordBuilder;
import java.time.Duration;
import java.time.ZoneOffset;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * The options of {@code policy add}.
 *
 * @param volumes names and patterns, such as db-* or vm:web
 * @param every the time between backups, such as 1h
 * @param keep which points to keep, such as 14d,12m, or "all"
 * @param keepWithin with {@code keep}: how long every point is kept; 2d by default
 * @param timeZone in which the days of {@code keep} begin, such as Europe/Berlin
 * @param copies archives and buckets that receive a copy of each point
 * @param repairAfter how long an archive must be down before its volumes get a new copy, or "none"
 * @param atOnce how many volumes each server processes at once
 */
@RecordBuilder
public record PolicySettings(
    List<String> volumes,
    String every,
    String keep,
    String keepWithin,
    String timeZone,
    List<String> copies,
    String repairAfter,
    Integer atOnce) {
  public static final String KEEP_ALL = "all";
  public static final PolicySettings DEFAULTS =
      PolicySettingsBuilder.builder()
          .keep(KEEP_ALL)
          .keepWithin(RetentionShorthand.ALL_POINTS.toString())
          .copies(List.of())
          .repairAfter(NONE)
          .build();

  public PolicySettings {
    volumes = ScheduleSettings.selectors(volumes);
    every = Settings.duration(every);
    if (keep != null && !keep.equals(KEEP_ALL))
      keep = RetentionShorthand.format(RetentionShorthand.parse(keep, ZoneOffset.UTC));
    keepWithin = Settings.duration(keepWithin);
    timeZone = DailyTimeParser.normaliseZone(timeZone);
    copies = Settings.sorted(copies);
    repairAfter = Settings.normaliseOptional(repairAfter, Settings::duration);
    ScheduleSpec.requireValidConcurrency(atOnce);
  }

  /**
   * @param parts the schedules of one policy; not empty
   */
  public static PolicySettings of(List<ScheduleRecord> parts) {
    ScheduleRecord first = Collections.min(parts, Comparator.comparing(ScheduleRecord::name));
    var settings =
        PolicySettingsBuilder.builder(DEFAULTS)
            .volumes(List.of(first.volumes()))
            .every(first.when().interval().toString())
            .copies(
                parts.stream()
                    .flatMap(part -> Stream.ofNullable(part.with().get("to")))
                    .map(Object::toString)
                    .toList())
            .repairAfter(first.repairAfter().map(Duration::toString).orElse(NONE))
            .atOnce(first.concurrency().orElse(null));
    parts.stream()
        .flatMap(part -> SharedRetentionLookup.findInSchedule(part).stream())
        .map(SharedRetention::policy)
        .findFirst()
        .ifPresent(policy ->
            settings
                .keep(RetentionShorthand.format(policy))
                .keepWithin(policy.within().toString())
                .timeZone(policy.zone().getId()));
    return settings.build();
  }

  /**
   * @throws IllegalArgumentException if a setting is missing or out of range
   */
  public BackupPolicySpec toSpec(String name) {
    if (volumes == null || every == null)
      throw new IllegalArgumentException("a new policy needs --volumes and --every");
    PolicySettings all = Settings.merge(DEFAULTS, this);
    return new BackupPolicySpec(
        name,
        String.join(",", volumes),
        DurationParser.parse(every),
        Optional.of(all.keep)
            .filter(text -> !text.equals(KEEP_ALL))
            .map(text ->
                RetentionShorthand.parse(
                    text,
                    DurationParser.parse(all.keepWithin),
                    DailyTimeParser.parseZone(timeZone))),
        all.copies,
        Optional.ofNullable(atOnce),
        Settings.optional(repairAfter).map(DurationParser::parse));
  }

  public boolean covers(String volume) {
    return volumes != null
        && Names.selectorPattern(String.join(",", volumes)).matcher(volume).matches();
  }

  public boolean removesPoints() {
    return keep != null && !keep.equals(KEEP_ALL);
  }
}
