package io.backstay.policy;

import io.backstay.model.DailyWindow;
import io.backstay.model.Names;
import io.backstay.model.OperationReport;
import io.backstay.model.Point;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.ScheduleRecord;
import io.backstay.wire.Reply;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalTime;
import java.time.ZoneId;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/**
 * Finds volumes that are late according to their schedules (rule S3). This is decided by the points
 * at the archives, not by the list of runs. So it also works if no run was started.
 *
 * @param verified last successful verification, by archive and volume
 * @param isKnown false if the schedules could not be read
 */
public record Lateness(
    List<ScheduleRecord> schedules, Map<Copy, Instant> verified, boolean isKnown) {
  /** For a group whose schedules are unknown. */
  public static final Lateness NONE = new Lateness(List.of(), Map.of(), false);

  /** This many intervals may pass without a result. */
  private static final int INTERVALS_MAX = 2;

  /** Runs that only compare, and create no points. */
  private static final Set<String> VERIFYING =
      Set.of("RestoreDrill", "VerifyRestore", "VerifySource");

  /** A copy of a volume at an archive. */
  public record Copy(String archive, String volume) {}

  /** Returns the servers' facts about a volume; empty if a server did not answer. */
  public interface Facts {
    Optional<Reply.VolumeFacts> at(String server);
  }

  /**
   * A point, replica or verification that is too old.
   *
   * @param due latest time at which it should have been renewed
   * @param what description for people
   * @param run workflow type that renews it
   * @param archive the archive where it is too old
   */
  public record Late(String schedule, Instant due, String what, String run, String archive) {}

  public Lateness(List<ScheduleRecord> schedules, Map<Copy, Instant> verified) {
    this(schedules, verified, true);
  }

  public Lateness {
    schedules = List.copyOf(schedules);
    verified = Map.copyOf(verified);
  }

  /** Whether the archives have to be asked for their verifications. */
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

  /** The schedules that add points to that copy of a volume, including paused ones. */
  public List<ScheduleRecord> feeding(ProtectionRecord record, String archive) {
    return schedules.stream()
        .filter(one -> !VERIFYING.contains(one.run()) && !one.run().equals("Retain"))
        .filter(one -> isOf(one, record) && archive(one, record).equals(archive))
        .toList();
  }

  private static boolean isOf(ScheduleRecord schedule, ProtectionRecord record) {
    return Names.matching(schedule.volumes()).matcher(record.volume()).matches();
  }

  private static String archive(ScheduleRecord schedule, ProtectionRecord record) {
    Object named = schedule.with().get(schedule.run().equals("Replicate") ? "to" : "archive");
    return named == null ? record.primary() : named.toString();
  }

  /**
   * Points, replicas and verifications that are older than twice their schedule. Paused schedules
   * do not count.
   */
  public List<Late> of(ProtectionRecord record, Facts facts, Instant now) {
    List<Late> late = new ArrayList<>();
    for (ScheduleRecord schedule : schedules) {
      if (schedule.paused() || schedule.run().equals("Retain") || !isOf(schedule, record)) continue;
      String archive = archive(schedule, record);
      Optional<Reply.VolumeFacts> its = facts.at(archive);
      boolean isReplica = schedule.run().equals("Replicate");
      if (its.isEmpty() && !isReplica) continue;
      if (isReplica && hasAll(its, facts.at(record.primary()))) continue;
      boolean verifies = VERIFYING.contains(schedule.run());
      Optional<Instant> newest =
          verifies
              ? Optional.ofNullable(verified.get(new Copy(archive, record.volume())))
              : its.flatMap(Lateness::upToDateAt);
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

  /** Time outside of the schedule's window does not count. */
  private static Instant due(ScheduleRecord.When when, Instant since) {
    Duration patience = when.interval().multipliedBy(INTERVALS_MAX);
    return when instanceof ScheduleRecord.When.Every && when.window().isPresent()
        ? when.window().get().openFor(patience, since)
        : since.plus(patience);
  }

  /** Whether the replica has all points of the primary archive. */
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
          case "Replicate" -> "the replica at " + archive;
          case "RestoreDrill", "VerifyRestore", "VerifySource" -> "the verification at " + archive;
          default -> "the newest point at " + archive;
        };
    return "%s is late since %s%s; schedule %s should renew it %s, 'backstay schedule list' shows why it does not"
        .formatted(
            what,
            seconds(due),
            newest.map(at -> ", it is of " + seconds(at)).orElse(", there is none yet"),
            schedule.name(),
            words(schedule.when()));
  }

  private static Instant seconds(Instant at) {
    return at.truncatedTo(ChronoUnit.SECONDS);
  }

  /** Such as "every 1h", "every 1h from 22:00 to 06:00 UTC", "daily at 02:30 UTC". */
  public static String words(ScheduleRecord.When when) {
    return switch (when) {
      case ScheduleRecord.When.Every(Duration interval, Optional<DailyWindow> window) ->
          "every "
              + Plan.span(interval)
              + window
                  .map(its -> " from %s to %s %s".formatted(its.from(), its.to(), its.zone()))
                  .orElse("");
      case ScheduleRecord.When.Daily(LocalTime at, ZoneId zone, Optional<DailyWindow> window) ->
          "daily at %s %s%s"
              .formatted(at, zone, window.map(its -> ", not after " + its.to()).orElse(""));
    };
  }
}
