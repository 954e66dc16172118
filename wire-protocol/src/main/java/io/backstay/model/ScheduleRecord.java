package io.backstay.model;

import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonSubTypes;
import com.fasterxml.jackson.annotation.JsonTypeInfo;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalTime;
import java.time.ZoneId;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;

/**
 * The catalog's record of a schedule that starts runs.
 *
 * @param version assigned by the catalog with each change, never used twice
 * @param volumes names, separated by commas; {@code *} matches any characters
 * @param run workflow type, such as {@code Replicate}
 * @param with additional fields of the workflow's input
 * @param since when the schedule was added or last resumed; runs that were due earlier do not count
 *     as missed
 * @param policy name of the policy that owns the schedule; empty if there is none
 * @param concurrency number of volumes that each server works on at the same time; empty for the
 *     default
 * @param repairAfter how long an archive must be down before the volumes get a new copy elsewhere;
 *     empty if they get none
 */
public record ScheduleRecord(
    String name,
    long version,
    String volumes,
    String run,
    Map<String, Object> with,
    Recurrence when,
    boolean paused,
    Instant since,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<String> policy,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<Integer> concurrency,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<Duration> repairAfter) {

  /** The times at which a schedule starts its runs. */
  @JsonTypeInfo(use = JsonTypeInfo.Id.NAME, property = "is")
  @JsonSubTypes({
    @JsonSubTypes.Type(value = Recurrence.Every.class, name = "every"),
    @JsonSubTypes.Type(value = Recurrence.Daily.class, name = "daily")
  })
  public sealed interface Recurrence {
    /** Time between two runs. */
    Duration interval();

    /** The window in which runs may start; empty for all day. */
    Optional<DailyWindow> window();

    /** At fixed intervals, aligned to the start of an hour or day. */
    record Every(Duration interval, Optional<DailyWindow> window) implements Recurrence {
      public Every {
        if (window.isPresent() && interval.compareTo(window.get().length()) > 0)
          throw new IllegalArgumentException(
              "the window %s is shorter than the interval: on some days no run would start"
                  .formatted(window.get()));
      }

      public Every(Duration interval) {
        this(interval, Optional.empty());
      }
    }

    /** Every day at the same time. */
    record Daily(LocalTime at, ZoneId zone, Optional<DailyWindow> window) implements Recurrence {
      public Daily {
        if (window.isPresent() && !window.get().contains(at))
          throw new IllegalArgumentException(
              "%s is outside the window %s: no run would start".formatted(at, window.get()));
      }

      public Daily(LocalTime at, ZoneId zone) {
        this(at, zone, Optional.empty());
      }

      @Override
      public Duration interval() {
        return Duration.ofDays(1);
      }
    }
  }

  public ScheduleRecord {
    Names.requireValid("schedule", name);
    Objects.requireNonNull(volumes, "volumes");
    Objects.requireNonNull(run, "run");
    with = with == null ? Map.of() : Map.copyOf(with);
    Objects.requireNonNull(when, "when");
    Objects.requireNonNull(since, "since");
  }

  /** A schedule with the default concurrency. */
  public ScheduleRecord(
      String name,
      long version,
      String volumes,
      String run,
      Map<String, Object> with,
      Recurrence recurrence,
      boolean paused,
      Instant since,
      Optional<String> policy) {
    this(
        name,
        version,
        volumes,
        run,
        with,
        recurrence,
        paused,
        since,
        policy,
        Optional.empty(),
        Optional.empty());
  }

  /** A schedule that does not belong to a policy. */
  public ScheduleRecord(
      String name,
      long version,
      String volumes,
      String run,
      Map<String, Object> with,
      Recurrence recurrence,
      boolean paused,
      Instant since) {
    this(name, version, volumes, run, with, recurrence, paused, since, Optional.empty());
  }

  public ScheduleRecord withVersion(long newVersion) {
    return new ScheduleRecord(
        name,
        newVersion,
        volumes,
        run,
        with,
        when,
        paused,
        since,
        policy,
        concurrency,
        repairAfter);
  }

  public ScheduleRecord withConcurrency(Optional<Integer> number) {
    return new ScheduleRecord(
        name, version, volumes, run, with, when, paused, since, policy, number, repairAfter);
  }

  public ScheduleRecord withRepairAfter(Optional<Duration> delay) {
    return new ScheduleRecord(
        name, version, volumes, run, with, when, paused, since, policy, concurrency, delay);
  }

  /** A copy of this schedule, paused or resumed at the given time. */
  public ScheduleRecord withPaused(boolean nowPaused, Instant now) {
    return new ScheduleRecord(
        name,
        version,
        volumes,
        run,
        with,
        when,
        nowPaused,
        nowPaused ? since : now,
        policy,
        concurrency,
        repairAfter);
  }

  /**
   * This schedule as the successor of a stored one. Runs count as missed only if they were due
   * under the new settings.
   */
  public ScheduleRecord replacing(ScheduleRecord stored) {
    boolean isSameJob =
        run.equals(stored.run)
            && when.equals(stored.when)
            && volumes.equals(stored.volumes)
            && with.equals(stored.with);
    return new ScheduleRecord(
        name,
        stored.version,
        volumes,
        run,
        with,
        when,
        stored.paused,
        isSameJob ? stored.since : since,
        policy,
        concurrency,
        repairAfter);
  }
}
