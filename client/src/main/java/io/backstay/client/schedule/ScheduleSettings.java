package io.backstay.client.schedule;

import static io.backstay.client.settings.Settings.NONE;

import io.backstay.client.settings.Settings;
import io.backstay.model.Names;
import io.backstay.model.ScheduleRecord;
import io.backstay.model.ScheduleRecord.Recurrence;
import io.backstay.workflow.core.DurationParser;
import io.soabase.recordbuilder.core.RecordBuilder;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;

/**
 * The options of {@code schedule add}. "none" removes an optional one.
 *
 * @param volumes names and patterns, such as db-* or vm:web
 * @param every the interval, such as 1h; an alternative to {@code at}
 * @param at the time of day, such as 02:30
 * @param window when runs may start, such as 22:00-06:00
 * @param timeZone of {@code at} and {@code window}, such as Europe/Berlin
 * @param to for replicate: the archive or bucket that receives the points
 * @param archive for retain, verify and drill: the copy to use instead of the primary
 * @param rateLimit for each volume, such as 50MiB/s
 * @param merge for replicate: whether to merge diffs before sending them
 * @param timeout for drill-vm: how long to wait for each guest's agent
 * @param atOnce how many volumes each server processes at once
 */
@RecordBuilder
public record ScheduleSettings(
    ScheduledRunKind run,
    List<String> volumes,
    String every,
    String at,
    String window,
    String timeZone,
    String to,
    String archive,
    String rateLimit,
    Boolean merge,
    String timeout,
    Integer atOnce) {
  public static final ScheduleSettings DEFAULTS =
      ScheduleSettingsBuilder.builder()
          .every(NONE)
          .at(NONE)
          .window(NONE)
          .to(NONE)
          .archive(NONE)
          .rateLimit(NONE)
          .merge(false)
          .timeout(NONE)
          .build();

  /** The fields of a run's input that these settings determine. */
  static final Set<String> FIELDS = Set.of("to", "archive", "rateLimit", "merge", "timeout");

  private static final Set<ScheduledRunKind> RATE_LIMITED_KINDS =
      Set.of(
          ScheduledRunKind.BACKUP,
          ScheduledRunKind.BACKUP_HASH,
          ScheduledRunKind.REPLICATE,
          ScheduledRunKind.VERIFY_SOURCE);
  private static final Set<ScheduledRunKind> ARCHIVE_KINDS =
      Set.of(ScheduledRunKind.RETAIN, ScheduledRunKind.VERIFY, ScheduledRunKind.DRILL);

  public ScheduleSettings {
    volumes = selectors(volumes);
    every = Settings.normaliseOptional(every, Settings::duration);
    at =
        Settings.normaliseOptional(
            at, text -> DailyTimeParser.parse(text, null, null).at().toString());
    window =
        Settings.normaliseOptional(
            window, text -> DailyTimeParser.parseWindow(text, null).orElseThrow().toString());
    timeZone = DailyTimeParser.normaliseZone(timeZone);
    rateLimit = Settings.rate(rateLimit);
    timeout = Settings.normaliseOptional(timeout, Settings::duration);
    ScheduleSpec.requireValidConcurrency(atOnce);
  }

  static List<String> selectors(List<String> volumes) {
    if (volumes == null) return null;
    List<String> selectors =
        Stream.of(String.join(",", volumes).split(","))
            .map(String::strip)
            .filter(selector -> !selector.isEmpty())
            .toList();
    if (selectors.isEmpty())
      throw new IllegalArgumentException("specify at least one volume, or '*' for all");
    return selectors;
  }

  public static ScheduleSettings of(ScheduleRecord record) {
    UnaryOperator<String> field = name -> record.with().getOrDefault(name, NONE).toString();
    var settings =
        ScheduleSettingsBuilder.builder(DEFAULTS)
            .run(ScheduledRunKind.ofWorkflow(record.run()).orElseThrow())
            .volumes(List.of(record.volumes()))
            .to(field.apply("to"))
            .archive(field.apply("archive"))
            .rateLimit(field.apply("rateLimit"))
            .merge(record.with().containsKey("merge"))
            .timeout(field.apply("timeout"))
            .atOnce(record.concurrency().orElse(null));
    record
        .when()
        .window()
        .ifPresent(window -> settings.window(window.toString()).timeZone(window.zone().getId()));
    return switch (record.when()) {
      case Recurrence.Every every -> settings.every(every.interval().toString()).build();
      case Recurrence.Daily daily ->
          settings.at(daily.at().toString()).timeZone(daily.zone().getId()).build();
    };
  }

  /** These settings after a change. An interval replaces a time of day, and vice versa. */
  public ScheduleSettings with(ScheduleSettings change) {
    var base = ScheduleSettingsBuilder.builder(this);
    if (Settings.optional(change.every).isPresent()) base.at(NONE);
    if (Settings.optional(change.at).isPresent()) base.every(NONE);
    ScheduleSettings merged = Settings.merge(base.build(), change);
    return merged.usesTimeZone()
        ? merged
        : ScheduleSettingsBuilder.builder(merged).timeZone(change.timeZone).build();
  }

  private boolean usesTimeZone() {
    return Settings.optional(at).or(() -> Settings.optional(window)).isPresent();
  }

  /**
   * @throws IllegalArgumentException if a setting is missing, or does not apply to this kind of run
   */
  public ScheduleSpec toSpec(String name) {
    if (run == null || volumes == null)
      throw new IllegalArgumentException("a new schedule needs --run and --volumes");
    return new ScheduleSpec(
        Names.requireValid("schedule", name),
        run,
        String.join(",", volumes),
        recurrence(),
        fields(),
        Optional.ofNullable(atOnce));
  }

  private Recurrence recurrence() {
    if (Settings.optional(every).isPresent() == Settings.optional(at).isPresent())
      throw new IllegalArgumentException("specify either --every or --at");
    if (timeZone != null && !usesTimeZone())
      throw new IllegalArgumentException("--time-zone applies only to --at and --window");
    String hours = Settings.optional(window).orElse(null);
    return Settings.optional(at).isPresent()
        ? DailyTimeParser.parse(at, timeZone, hours)
        : new Recurrence.Every(
            DurationParser.parse(every), DailyTimeParser.parseWindow(hours, timeZone));
  }

  private Map<String, Object> fields() {
    Map<String, Object> fields = new TreeMap<>();
    Settings.optional(to).ifPresent(value -> fields.put("to", value));
    Settings.optional(archive).ifPresent(value -> fields.put("archive", value));
    Settings.optional(rateLimit).ifPresent(value -> fields.put("rateLimit", value));
    Settings.optional(timeout).ifPresent(value -> fields.put("timeout", value));
    if (Boolean.TRUE.equals(merge)) fields.put("merge", true);

    if (fields.containsKey("to") != (run == ScheduledRunKind.REPLICATE))
      throw new IllegalArgumentException(
          "--to ARCHIVE is required for replicate, and is not allowed for other runs");
    if (fields.containsKey("archive") && !ARCHIVE_KINDS.contains(run))
      throw new IllegalArgumentException("--archive does not apply to " + run);
    if (fields.containsKey("merge") && run != ScheduledRunKind.REPLICATE)
      throw new IllegalArgumentException("--merge applies only to replicate");
    if (fields.containsKey("timeout") && run != ScheduledRunKind.DRILL_VM)
      throw new IllegalArgumentException("--timeout applies only to drill-vm");
    if (fields.containsKey("rateLimit") && !RATE_LIMITED_KINDS.contains(run))
      throw new IllegalArgumentException("--rate-limit does not apply to " + run);
    return fields;
  }
}
