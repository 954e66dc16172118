package io.backstay.client.schedule;

import io.backstay.client.connection.ClientConnection;
import io.backstay.model.RetentionPolicy;
import io.backstay.model.ScheduleRecord;
import io.backstay.model.ScheduleRecord.Recurrence;
import io.backstay.model.SharedRetention;
import io.backstay.policy.BucketArchiveSelector;
import io.backstay.policy.Plan;
import io.backstay.wire.GrantCodec;
import io.backstay.wire.SharedRetentionLookup;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * A backup, replication and retention policy for many volumes, stored as a set of schedules that
 * carry the policy's name.
 *
 * @param volumes names and patterns, separated by commas
 * @param interval time between backups; must be at least one minute
 * @param keep empty to keep all points
 * @param copies archives and buckets that receive a copy of each point
 * @param concurrency maximum number of volumes processed concurrently on each storage server; empty
 *     for the default
 * @param repairAfter how long an archive must be down before its volumes get a new copy elsewhere;
 *     empty if they get none
 */
public record BackupPolicySpec(
    String name,
    String volumes,
    Duration interval,
    Optional<RetentionPolicy> keep,
    List<String> copies,
    Optional<Integer> concurrency,
    Optional<Duration> repairAfter) {
  /** Long enough for a reboot or a small repair of the host. */
  public static final Duration REPAIR_AFTER_DEFAULT = Duration.ofHours(1);

  public BackupPolicySpec {
    ScheduleSpec.requireMinimumInterval(interval);
    copies = copies.stream().distinct().toList();
  }

  /**
   * @param stored schedules whose signed retention is reused if it is this policy's
   */
  List<ScheduleRecord> toSchedules(ClientConnection connection, List<ScheduleRecord> stored)
      throws IOException, InterruptedException {
    String grant =
        stored.stream()
            .filter(this::hasSameRetention)
            .map(part -> (String) part.with().get("grant"))
            .findFirst()
            .orElse("");
    if (keep.isPresent() && grant.isEmpty())
      grant =
          GrantCodec.encode(
              connection
                  .signer()
                  .sign(new SharedRetention(connection.groupId(), volumes, keep.get())));
    List<String> archives =
        BucketArchiveSelector.allArchiveNames(connection.serverRpc().fetchCatalog());
    return toSchedules(archives, grant, connection.env().now());
  }

  /** The names of the policy's schedules in a group with these archives. */
  public List<String> scheduleNames(List<String> archives) {
    return toSchedules(archives, "", Instant.EPOCH).stream().map(ScheduleRecord::name).toList();
  }

  /** Whether exactly these schedules implement the policy. Pauses and signatures are ignored. */
  public boolean isImplementedBy(List<ScheduleRecord> parts, List<String> archives) {
    return describeNewRetention(parts, archives).isEmpty()
        && comparable(parts).equals(comparable(toSchedules(archives, "", Instant.EPOCH)));
  }

  /**
   * The retention that these schedules do not apply yet, for an operator to confirm; empty if there
   * is none.
   */
  public Optional<String> describeNewRetention(List<ScheduleRecord> parts, List<String> archives) {
    Set<String> unchanged =
        parts.stream()
            .filter(this::hasSameRetention)
            .map(ScheduleRecord::name)
            .collect(Collectors.toSet());
    List<String> places =
        toSchedules(archives, "", Instant.EPOCH).stream()
            .filter(part ->
                part.run().equals(ScheduledRunKind.RETAIN.workflow)
                    && !unchanged.contains(part.name()))
            .map(part -> part.with().getOrDefault("archive", "the primary archive").toString())
            .toList();
    return keep.filter(_ -> !places.isEmpty())
        .map(policy ->
            "removes old points of '%s' at %s; keeps %s, and all points of the last %s"
                .formatted(
                    volumes,
                    String.join(", ", places),
                    RetentionShorthand.describe(policy),
                    Plan.formatDuration(policy.within())));
  }

  private boolean hasSameRetention(ScheduleRecord part) {
    return SharedRetentionLookup.findInSchedule(part)
        .filter(signed ->
            keep.equals(Optional.of(signed.policy()))
                && selectors(signed.volumes()).equals(selectors(volumes)))
        .isPresent();
  }

  private static List<String> selectors(String volumes) {
    return ScheduleSettings.selectors(List.of(volumes));
  }

  private static Map<String, List<Object>> comparable(List<ScheduleRecord> parts) {
    return parts.stream()
        .collect(
            Collectors.toMap(
                ScheduleRecord::name,
                part -> List.of(ScheduleSettings.of(part), part.repairAfter())));
  }

  private List<ScheduleRecord> toSchedules(List<String> archives, String grant, Instant now) {
    List<ScheduleRecord> schedules = new ArrayList<>();
    Recurrence often = new Recurrence.Every(interval);
    schedules.add(
        schedule(name, ScheduledRunKind.BACKUP_HASH.workflow, Map.of(), often, now)
            .withRepairAfter(repairAfter));
    for (String archive : copies)
      schedules.add(
          schedule(
              name + "-copy-" + archive,
              ScheduledRunKind.REPLICATE.workflow,
              Map.of("to", archive),
              often,
              now));
    if (keep.isEmpty()) return schedules;

    Recurrence daily = new Recurrence.Every(Duration.ofDays(1));
    schedules.add(
        schedule(
            name + "-keep", ScheduledRunKind.RETAIN.workflow, Map.of("grant", grant), daily, now));
    // Every archive needs its own schedule, because any of them may receive copies later.

    Stream<String> buckets = copies.stream().filter(copy -> !archives.contains(copy));
    for (String archive :
        Stream.concat(archives.size() > 1 ? archives.stream() : Stream.empty(), buckets).toList())
      schedules.add(
          schedule(
              name + "-keep-" + archive,
              ScheduledRunKind.RETAIN.workflow,
              Map.of("archive", archive, "grant", grant),
              daily,
              now));
    return schedules;
  }

  private ScheduleRecord schedule(
      String schedule, String run, Map<String, Object> with, Recurrence recurrence, Instant now) {
    return new ScheduleRecord(
            schedule, 0, volumes, run, with, recurrence, false, now, Optional.of(name))
        .withConcurrency(concurrency);
  }
}
