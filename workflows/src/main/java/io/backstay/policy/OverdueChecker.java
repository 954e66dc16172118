package io.backstay.policy;

import io.backstay.activity.ActivityRpcClient;
import io.backstay.model.DailyWindow;
import io.backstay.model.Names;
import io.backstay.model.OperationReport;
import io.backstay.model.Point;
import io.backstay.model.ScheduleRecord;
import io.backstay.model.VolumeRecord;
import io.backstay.wire.BucketInfo;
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
 * Finds volumes that are behind schedule. Lateness is based on the points at the archives rather
 * than the list of runs, so a late volume is detected even if no run was started.
 *
 * @param verified last successful verification, by archive and volume
 * @param isKnown false if the schedules could not be read
 */
public record OverdueChecker(
    List<ScheduleRecord> schedules, Map<CopyKey, Instant> verified, boolean isKnown) {
  /** For a group whose schedules are unknown. */
  public static final OverdueChecker NONE = new OverdueChecker(List.of(), Map.of(), false);

  /** Number of schedule intervals that may pass without a result. */
  private static final int INTERVALS_MAX = 2;

  /** Runs that only compare, and create no points. */
  private static final Set<String> VERIFYING =
      Set.of("RestoreDrill", "VerifyRestore", "VerifySource");

  /** Runs that leave no trace at an archive. */
  private static final Set<String> UNTRACKED = Set.of("VmDrill", "Retain");

  /** A copy of a volume at an archive. */
  public record CopyKey(String archive, String volume) {}

  /** Returns the servers' facts about a volume; empty if a server did not respond. */
  public interface VolumeInfoLookup {
    Optional<Reply.VolumeInfo> infoFromServer(String server);

    /** What the archives report about the bucket with this name; empty if it is not a bucket. */
    default List<BucketInfo> bucketInfo(String name) {
      return List.of();
    }

    /**
     * @param replies the answers of the reachable servers
     */
    static VolumeInfoLookup from(Map<String, Reply.Volumes> replies, String volume) {
      return new VolumeInfoLookup() {
        @Override
        public Optional<Reply.VolumeInfo> infoFromServer(String server) {
          return Optional.ofNullable(replies.get(server))
              .flatMap(all -> ActivityRpcClient.existingVolume(all, volume));
        }

        @Override
        public List<BucketInfo> bucketInfo(String name) {
          return replies.values().stream().flatMap(all -> all.findBucket(name).stream()).toList();
        }
      };
    }
  }

  /**
   * A point, replica or verification that is too old.
   *
   * @param due deadline for a new one
   * @param description human-readable description
   * @param run workflow type that produces a new one
   * @param archive the affected archive
   */
  public record OverdueItem(
      String schedule, Instant due, String description, String run, String archive) {}

  public OverdueChecker(List<ScheduleRecord> schedules, Map<CopyKey, Instant> verified) {
    this(schedules, verified, true);
  }

  public OverdueChecker {
    schedules = List.copyOf(schedules);
    verified = Map.copyOf(verified);
  }

  /** Whether the archives must be queried for their verification results. */
  public static boolean needsVerificationResults(Collection<ScheduleRecord> schedules) {
    return schedules.stream()
        .anyMatch(schedule -> !schedule.paused() && VERIFYING.contains(schedule.run()));
  }

  /** Time of the last verification of each copy, from the ledgers of the archives. */
  public static Map<CopyKey, Instant> verified(Collection<OperationReport> reports) {
    Map<CopyKey, Instant> verified = new HashMap<>();
    for (OperationReport report : reports)
      if (report.isSuccessfulVerification())
        verified.merge(
            new CopyKey(report.server(), report.volume()),
            report.lastProgress(),
            (known, other) -> known.isAfter(other) ? known : other);
    return verified;
  }

  /** Time of the newest state that the archive can restore. */
  public static Optional<Instant> newestRestorableTime(Reply.VolumeInfo info) {
    return info.diffChainInfo()
        .flatMap(Reply.DiffChainInfo::upToDateAt)
        .or(() -> info.newestPoint().map(Point::unchangedUntil));
  }

  /** The schedules, including paused ones, that add points to the volume at this archive. */
  public List<ScheduleRecord> schedulesAddingPoints(VolumeRecord record, String archive) {
    return schedules.stream()
        .filter(
            schedule -> !VERIFYING.contains(schedule.run()) && !UNTRACKED.contains(schedule.run()))
        .filter(schedule -> isOf(schedule, record) && archive(schedule, record).equals(archive))
        .toList();
  }

  private static boolean isOf(ScheduleRecord schedule, VolumeRecord record) {
    return Names.selectorPattern(schedule.volumes()).matcher(record.volume()).matches();
  }

  private static String archive(ScheduleRecord schedule, VolumeRecord record) {
    return IneffectiveSchedule.bucketOrArchiveName(schedule).orElse(record.primary());
  }

  /**
   * Points, replicas and verifications that are older than twice their schedule's interval. Paused
   * schedules do not count.
   */
  public List<OverdueItem> findOverdue(
      VolumeRecord record, VolumeInfoLookup infoLookup, Instant now) {
    boolean needsNoPoints =
        infoLookup
            .infoFromServer(record.storage())
            .map(source -> source.findProblem(ReportedProblem.Kind.DETACHED).isPresent())
            .orElse(record.retired().isPresent());
    if (needsNoPoints) return List.of();
    List<OverdueItem> late = new ArrayList<>();
    for (ScheduleRecord schedule : schedules) {
      if (schedule.paused() || UNTRACKED.contains(schedule.run()) || !isOf(schedule, record))
        continue;
      if (IneffectiveSchedule.lacksRequiredDevice(schedule.run(), record)) continue;
      String archive = archive(schedule, record);
      if (!infoLookup.bucketInfo(archive).isEmpty()) {
        inBucket(schedule, record, infoLookup, now).ifPresent(late::add);
        continue;
      }
      Optional<Reply.VolumeInfo> volumeInfo = infoLookup.infoFromServer(archive);
      boolean isReplica = schedule.run().equals("Replicate");
      if (volumeInfo.isEmpty() && !isReplica) continue;
      if (volumeInfo.filter(Reply.VolumeInfo::awaitsIndex).isPresent()) continue;
      if (isReplica && hasAll(volumeInfo, infoLookup.infoFromServer(record.primary()))) continue;
      boolean verifies = VERIFYING.contains(schedule.run());
      // Continuous points must not hide that a VM's application-consistent backups have stopped.
      Optional<Instant> lastBackup =
          volumeInfo
              .filter(_ -> !isReplica && !verifies)
              .flatMap(Reply.VolumeInfo::archive)
              .flatMap(Reply.ArchiveVolumeInfo::lastBackup);
      Optional<Instant> newest =
          verifies
              ? Optional.ofNullable(verified.get(new CopyKey(archive, record.volume())))
              : lastBackup.or(() -> volumeInfo.flatMap(OverdueChecker::newestRestorableTime));
      Instant due =
          deadline(
              schedule.when(), newest.filter(schedule.since()::isBefore).orElse(schedule.since()));
      if (due.isBefore(now))
        late.add(
            new OverdueItem(
                schedule.name(),
                due,
                (lastBackup.isPresent() ? "apart from continuous points, " : "")
                    + text(schedule, archive, newest, due),
                schedule.run(),
                archive));
    }
    return List.copyOf(late);
  }

  /** An upload counts even if it found nothing new, because the volume may have no new points. */
  private static Optional<OverdueItem> inBucket(
      ScheduleRecord schedule, VolumeRecord record, VolumeInfoLookup infoLookup, Instant now) {
    String bucket = archive(schedule, record);
    List<BucketInfo> reported = infoLookup.bucketInfo(bucket);
    // A read-only bucket and a volume without points have findings of their own.
    if (!reported.stream().allMatch(BucketInfo::writable)
        || infoLookup
            .infoFromServer(record.primary())
            .flatMap(Reply.VolumeInfo::newestPoint)
            .isEmpty()) return Optional.empty();
    Optional<Instant> last =
        reported.stream()
            .flatMap(info -> info.findUploadedVolume(record.volume()).stream())
            .flatMap(copy ->
                (VERIFYING.contains(schedule.run()) ? copy.verified() : copy.uploaded()).stream())
            .max(Comparator.naturalOrder());
    Instant due =
        deadline(schedule.when(), last.filter(schedule.since()::isBefore).orElse(schedule.since()));
    return Optional.of(
            new OverdueItem(
                schedule.name(), due, text(schedule, bucket, last, due), schedule.run(), bucket))
        .filter(_ -> due.isBefore(now));
  }

  /** When a result is overdue. Time outside of the schedule's window does not count. */
  public static Instant deadline(ScheduleRecord.Recurrence recurrence, Instant since) {
    Duration gracePeriod = recurrence.interval().multipliedBy(INTERVALS_MAX);
    return recurrence instanceof ScheduleRecord.Recurrence.Every && recurrence.window().isPresent()
        ? recurrence.window().get().instantAfterOpenFor(gracePeriod, since)
        : since.plus(gracePeriod);
  }

  private static boolean hasAll(
      Optional<Reply.VolumeInfo> replica, Optional<Reply.VolumeInfo> primary) {
    Optional<Long> newest = primary.flatMap(Reply.VolumeInfo::newestPoint).map(Point::gid);
    return newest.isEmpty()
        || newest.equals(replica.flatMap(Reply.VolumeInfo::newestPoint).map(Point::gid));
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
            describeRecurrence(schedule.when()));
  }

  private static Instant seconds(Instant at) {
    return at.truncatedTo(ChronoUnit.SECONDS);
  }

  /** Text like "every 1h", "every 1h from 22:00 to 06:00 UTC" or "daily at 02:30 UTC". */
  public static String describeRecurrence(ScheduleRecord.Recurrence recurrence) {
    return switch (recurrence) {
      case ScheduleRecord.Recurrence.Every(Duration interval, Optional<DailyWindow> window) ->
          "every "
              + Plan.formatDuration(interval)
              + window
                  .map(dailyWindow ->
                      " from %s to %s %s"
                          .formatted(dailyWindow.from(), dailyWindow.to(), dailyWindow.zone()))
                  .orElse("");
      case ScheduleRecord.Recurrence.Daily(
              LocalTime at,
              ZoneId zone,
              Optional<DailyWindow> window) ->
          "daily at %s %s%s"
              .formatted(
                  at,
                  zone,
                  window.map(dailyWindow -> ", not after " + dailyWindow.to()).orElse(""));
    };
  }
}
