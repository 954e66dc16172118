package io.backstay.client.schedule;

import io.backstay.client.connection.ClientConnection;
import io.backstay.model.RetentionPolicy;
import io.backstay.model.Role;
import io.backstay.model.ScheduleRecord;
import io.backstay.model.ScheduleRecord.Recurrence;
import io.backstay.model.ServerRecord;
import io.backstay.model.SharedRetention;
import io.backstay.workflow.core.GrantCodec;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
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
    copies = List.copyOf(copies);
  }

  List<ScheduleRecord> toSchedules(ClientConnection connection)
      throws IOException, InterruptedException {
    Instant now = connection.env().now();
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
    String grant =
        GrantCodec.encode(
            connection
                .signer()
                .sign(new SharedRetention(connection.groupId(), volumes, keep.get())));
    Recurrence daily = new Recurrence.Every(Duration.ofDays(1));
    schedules.add(
        schedule(
            name + "-keep", ScheduledRunKind.RETAIN.workflow, Map.of("grant", grant), daily, now));
    // Every archive needs its own schedule, because any of them may receive copies later.
    List<String> archives =
        connection.serverRpc().fetchCatalog().servers(Role.ARCHIVE).stream()
            .map(ServerRecord::name)
            .sorted()
            .toList();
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
