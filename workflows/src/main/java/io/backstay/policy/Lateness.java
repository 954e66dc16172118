package io.backstay.policy;

import io.backstay.activity.ServerCalls;
import io.backstay.model.DailyWindow;
import io.backstay.model.Names;
import io.backstay.model.OperationReport;
import io.backstay.model.Point;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.ScheduleRecord;
import io.backstay.wire.BucketFacts;
import io.backstay.wire.Reply;
import io.backstay.wire.ReportedProblem;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalTime;
import java.time.ZoneId;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/**
 * Finds volumes that are behind schedule (rule S3). Lateness is based on the points at the archives
 * rather than the list of runs, so a late volume is detected even if no run was started.
 *
 * @param verified last successful verification, by archive and volume
 * @param isKnown false if the schedules could not be read
 */
public record Lateness(
    List<ScheduleRecord> schedules, Map<Copy, Instant> verified, boolean isKnown) {
  /** For a group whose schedules are unknown. */
  public static final Lateness NONE = new Lateness(List.of(), Map.of(), false);

  /** Number of schedule intervals that may pass without a result. */
  private static final int INTERVALS_MAX = 2;

  /** Runs that only compare, and create no points. */
  private static final Set<String> VERIFYING =
      Set.of("RestoreDrill", "VerifyRestore", "VerifySource");

  /** Runs that leave no trace at an archive. */
  private static final Set<String> UNTRACKED = Set.of("MachineDrill", "Retain");

  /** A copy of a volume at an archive. */
  public record Copy(String archive, String volume) {}

  /** Returns the servers' facts about a volume; empty if a server did not respond. */
  public interface Facts {
    Optional<Reply.VolumeFacts> at(String server);

    /** What the archives report about the bucket with this name; empty if it is not a bucket. */
    default List<BucketFacts> bucket(String name) {
      return List.of();
    }

    /**
     * @param heard the answers of the reachable servers
     */
    static Facts in(Map<String, Reply.Volumes> heard, String volume) {
      return new Facts() {
        @Override
        public Optional<Reply.VolumeFacts> at(String server) {
          return Optional.ofNullable(heard.get(server))
              .flatMap(all -> ServerCalls.known(all, volume));
        }

        @Override
        public List<BucketFacts> bucket(String name) {
          return heard.values().stream().flatMap(all -> all.bucket(name).stream()).toList();
        }
      };
    }
  }

  /**
   * A point, replica or verification that is too old.
   *
   * @param due deadline for a new one
   * @param what human-readable description
   * @param run workflow type that produces a new one
   * @param archive the affected archive
   */
  public record Late(String schedule, Instant due, String what, String run, String archive) {}

  public Lateness(List<ScheduleRecord> schedules, Map<Copy, Instant> verified) {
    this(schedules, verified, true);
  }

  public Lateness {
    schedules = List.copyOf(schedules);
    verified = Map.copyOf(verified);
  }

  /** Whether the archives must be queried for their verification results. */
  public static boolean needsVerifications(Collection<ScheduleRecord> schedules) {
    return schedules.stream().anyMatch(one -> !one.paused() && VERIFYING.contains(one.run()));
  }

  /** Time of the last verification of each copy, from the ledgers of the archives. */
  public static Map<Copy, Instant> verified(Collection<OperationReport> reports) {
    Map<Copy, Instant> verified = new HashMap<>();
    for (OperationReport one : reports)
      if (one.proves())
        verified.merge(
            new Copy(one.server(), one.volume()),
            one.lastProgress(),
            (known, other) -> known.isAfter(other) ? known : other);
    return verified;
  }

  /** Time of the newest state that the archive can restore. */
  public static Optional<Instant> upToDateAt(Reply.VolumeFacts facts) {
    return facts
        .chain()
        .flatMap(Reply.ChainFacts::upToDateAt)
        .or(() -> facts.newest().map(Point::unchangedUntil));
  }

  /** The schedules, including paused ones, that add points to the volume at this archive. */
  public List<ScheduleRecord> feeding(ProtectionRecord record, String archive) {
    return schedules.stream()
        .filter(one -> !VERIFYING.contains(one.run()) && !UNTRACKED.contains(one.run()))
        .filter(one -> isOf(one, record) && archive(one, record).equals(archive))
        .toList();
  }

  private static boolean isOf(ScheduleRecord schedule, ProtectionRecord record) {
    return Names.matching(schedule.volumes()).matcher(record.volume()).matches();
  }

  private static String archive(ScheduleRecord schedule, ProtectionRecord record) {
    return IdleSchedule.copyOf(schedule).orElse(record.primary());
  }

  /**
   * Points, replicas and verifications that are older than twice their schedule's interval. Paused
   * schedules do not count.
   */
  public List<Late> of(ProtectionRecord record, Facts facts, Instant now) {
    boolean needsNoPoints =
        facts
            .at(record.storage())
            .map(source -> source.trouble(ReportedProblem.Kind.DETACHED).isPresent())
            .orElse(record.retired().isPresent());
    if (needsNoPoints) return List.of();
    List<Late> late = new ArrayList<>();
    for (ScheduleRecord schedule : schedules) {
      if (schedule.paused() || UNTRACKED.contains(schedule.run()) || !isOf(schedule, record))
        continue;
      String archive = archive(schedule, record);
      if (!facts.bucket(archive).isEmpty()) {
        inBucket(schedule, record, facts, now).ifPresent(late::add);
        continue;
      }
      Optional<Reply.VolumeFacts> volumeFacts = facts.at(archive);
      boolean isReplica = schedule.run().equals("Replicate");
      if (volumeFacts.isEmpty() && !isReplica) continue;
      if (isReplica && hasAll(volumeFacts, facts.at(record.primary()))) continue;
      boolean verifies = VERIFYING.contains(schedule.run());
      Optional<Instant> newest =
          verifies
              ? Optional.ofNullable(verified.get(new Copy(archive, record.volume())))
              : volumeFacts.flatMap(Lateness::upToDateAt);
      Instant due =
          due(schedule.when(), newest.filter(schedule.since()::isBefore).orElse(schedule.since()));
      if (due.isBefore(now))
        late.add(
            new Late(
                schedule.name(),
                due,
                text(schedule, archive, newest, due),
                schedule.run(),
                archive));
    }
    return List.copyOf(late);
  }

  /** An upload counts even if it found nothing new, because the volume may have no new points. */
  private static Optional<Late> inBucket(
      ScheduleRecord schedule, ProtectionRecord record, Facts facts, Instant now) {
    String bucket = archive(schedule, record);
    List<BucketFacts> told = facts.bucket(bucket);
    // A read-only bucket and a volume without points have findings of their own.
    if (!told.stream().allMatch(BucketFacts::writable)
        || facts.at(record.primary()).flatMap(Reply.VolumeFacts::newest).isEmpty())
      return Optional.empty();
    Optional<Instant> last =
        told.stream()
            .flatMap(one -> one.copy(record.volume()).stream())
            .flatMap(copy ->
                (VERIFYING.contains(schedule.run()) ? copy.verified() : copy.uploaded()).stream())
            .max(Comparator.naturalOrder());
    Instant due =
        due(schedule.when(), last.filter(schedule.since()::isBefore).orElse(schedule.since()));
    return Optional.of(
            new Late(
                schedule.name(), due, text(schedule, bucket, last, due), schedule.run(), bucket))
        .filter(_ -> due.isBefore(now));
  }

  /** When a result is overdue. Time outside of the schedule's window does not count. */
  public static Instant due(ScheduleRecord.When when, Instant since) {
    Duration patience = when.interval().multipliedBy(INTERVALS_MAX);
    return when instanceof ScheduleRecord.When.Every && when.window().isPresent()
        ? when.window().get().openFor(patience, since)
        : since.plus(patience);
  }

  private static boolean hasAll(
      Optional<Reply.VolumeFacts> replica, Optional<Reply.VolumeFacts> primary) {
    Optional<Long> newest = primary.flatMap(Reply.VolumeFacts::newest).map(Point::gid);
    return newest.isEmpty()
        || newest.equals(replica.flatMap(Reply.VolumeFacts::newest).map(Point::gid));
  }

  private static String text(
      ScheduleRecord schedule, String archive, Optional<Instant> newest, Instant due) {
    String what =
        switch (schedule.run()) {
          case "Replicate" -> "the replica on " + archive;
          case "RestoreDrill", "VerifyRestore", "VerifySource" -> "the verification on " + archive;
          default -> "a new restore point on " + archive;
        };
    return "%s has been overdue since %s%s; schedule %s should run %s. Run 'backstay schedule list' to see what went wrong"
        .formatted(
            what,
            seconds(due),
            newest.map(at -> "; the last one is from " + seconds(at)).orElse("; there is none yet"),
            schedule.name(),
            words(schedule.when()));
  }

  private static Instant seconds(Instant at) {
    return at.truncatedTo(ChronoUnit.SECONDS);
  }

  /** Text like "every 1h", "every 1h from 22:00 to 06:00 UTC" or "daily at 02:30 UTC". */
  public static String words(ScheduleRecord.When when) {
    return switch (when) {
      case ScheduleRecord.When.Every(Duration interval, Optional<DailyWindow> window) ->
          "every "
              + Plan.span(interval)
              + window
                  .map(dailyWindow ->
                      " from %s to %s %s"
                          .formatted(dailyWindow.from(), dailyWindow.to(), dailyWindow.zone()))
                  .orElse("");
      case ScheduleRecord.When.Daily(LocalTime at, ZoneId zone, Optional<DailyWindow> window) ->
          "daily at %s %s%s"
              .formatted(
                  at,
                  zone,
                  window.map(dailyWindow -> ", not after " + dailyWindow.to()).orElse(""));
    };
  }
}
