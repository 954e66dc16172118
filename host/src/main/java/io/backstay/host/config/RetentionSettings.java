package io.backstay.host.config;

import io.backstay.client.schedule.DailyTimeParser;
import io.backstay.client.settings.Settings;
import io.backstay.model.RetentionPolicy;
import io.backstay.workflow.core.DurationParser;
import java.util.Optional;

/**
 * The options of {@code retention set}, for one copy. 0 switches a count off, and "0s" a duration.
 *
 * @param keepWithin such as 2d
 * @param lock how long nobody can remove the kept points, such as 30d
 * @param keepAll true to remove the copy's own policy
 */
public record RetentionSettings(
    Integer keepLast,
    String keepWithin,
    Integer keepHourly,
    Integer keepDaily,
    Integer keepWeekly,
    Integer keepMonthly,
    Integer keepYearly,
    String lock,
    String timeZone,
    Boolean keepAll) {
  static final RetentionSettings DEFAULTS =
      new RetentionSettings(0, "0s", 0, 0, 0, 0, 0, "0s", null, false);

  public RetentionSettings {
    keepWithin = Settings.duration(keepWithin);
    lock = Settings.duration(lock);
    timeZone = DailyTimeParser.normaliseZone(timeZone);
  }

  /** Without the settings that have their default. */
  static RetentionSettings of(RetentionPolicy policy) {
    return Settings.difference(
        DEFAULTS,
        new RetentionSettings(
            policy.last(),
            policy.within().toString(),
            policy.hourly(),
            policy.daily(),
            policy.weekly(),
            policy.monthly(),
            policy.yearly(),
            policy.lock().toString(),
            policy.zone().getId(),
            false));
  }

  /** The policy after this change; empty to keep all points. */
  Optional<RetentionPolicy> applyTo(RetentionSettings current) {
    if (Boolean.TRUE.equals(keepAll)) {
      if (Settings.names(this).size() > 1)
        throw new IllegalArgumentException("keepAll cannot be combined with other settings");
      return Optional.empty();
    }
    RetentionSettings all = Settings.merge(current, this);
    return Optional.of(
        new RetentionPolicy(
            all.keepLast,
            DurationParser.parse(all.keepWithin),
            all.keepHourly,
            all.keepDaily,
            all.keepWeekly,
            all.keepMonthly,
            all.keepYearly,
            DailyTimeParser.parseZone(all.timeZone),
            DurationParser.parse(all.lock)));
  }
}
