package io.backstay.diagnosis;

import io.backstay.model.RetentionPolicy;
import io.backstay.model.ScheduleRecord;
import io.backstay.model.VolumeRecord;
import io.backstay.policy.Plan;
import io.backstay.policy.RetentionScheduleResolver;
import io.backstay.wire.Reply;
import io.backstay.wire.SharedRetentionLookup;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * How long an archive keeps the points of a volume, and which schedule removes expired points.
 *
 * @param policy the policy, written as {@code retention set} options; empty if all points are kept
 * @param shared whether the policy was created with {@code policy add}
 * @param schedule empty if no schedule applies the policy
 * @param formerUntil until this time, the previous policy still protects its points
 */
public record CopyRetention(
    Optional<String> policy,
    boolean shared,
    Optional<String> schedule,
    boolean paused,
    Optional<Instant> formerUntil) {
  public static CopyRetention of(
      VolumeRecord record,
      String archive,
      Reply.RetentionInfo info,
      List<ScheduleRecord> schedules) {
    Optional<RetentionPolicy> policy =
        info.policy().or(() -> SharedRetentionLookup.findPolicy(schedules, record, archive));
    Optional<ScheduleRecord> schedule =
        policy.flatMap(_ ->
            new RetentionScheduleResolver(schedules).findScheduleForCopy(record, archive, info));
    return new CopyRetention(
        policy.map(CopyRetention::formatOptions),
        policy.isPresent() && info.policy().isEmpty(),
        schedule.map(ScheduleRecord::name),
        schedule.filter(ScheduleRecord::paused).isPresent(),
        policy.flatMap(_ -> info.formerUntil()));
  }

  /** The options of {@code retention set} for this policy. */
  public static String formatOptions(RetentionPolicy policy) {
    List<String> options = new ArrayList<>();
    if (policy.last() > 0) options.add("--keep-last " + policy.last());
    if (!policy.within().isZero())
      options.add("--keep-within " + Plan.formatDuration(policy.within()));
    if (policy.hourly() > 0) options.add("--keep-hourly " + policy.hourly());
    if (policy.daily() > 0) options.add("--keep-daily " + policy.daily());
    if (policy.weekly() > 0) options.add("--keep-weekly " + policy.weekly());
    if (policy.monthly() > 0) options.add("--keep-monthly " + policy.monthly());
    if (policy.yearly() > 0) options.add("--keep-yearly " + policy.yearly());
    if (!policy.lock().isZero()) options.add("--lock " + Plan.formatDuration(policy.lock()));
    options.add("--time-zone " + policy.zone().getId());
    return String.join(" ", options);
  }

  /** Text like "keeps points by --keep-daily 14 --time-zone UTC (schedule retain-a0)". */
  public String description() {
    if (policy.isEmpty()) return "keeps all points";
    return "keeps points according to %s%s (%s%s)"
        .formatted(
            shared ? "the shared policy " : "",
            policy.get(),
            schedule
                .map(name -> "schedule " + name + (paused ? ", paused" : ""))
                .orElse("no schedule"),
            formerUntil
                .map(until -> "; the previous policy also applies until " + until)
                .orElse(""));
  }
}
