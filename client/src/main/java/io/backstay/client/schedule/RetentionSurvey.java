package io.backstay.client.schedule;

import io.backstay.activity.ServerCalls;
import io.backstay.diagnosis.CopyRetention;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.RefusedException;
import io.backstay.model.ScheduleRecord;
import io.backstay.policy.RetentionSchedules;
import io.backstay.seam.Time;
import io.backstay.wire.BucketFacts;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.Servers;
import io.backstay.worker.CatalogSchedules;
import java.io.IOException;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * The retention settings of a set of volumes, fetched with one request per archive.
 *
 * @param heard the replies by archive; unreachable archives are omitted
 */
record RetentionSurvey(List<ScheduleRecord> schedules, Map<String, Reply.Volumes> heard) {
  public static RetentionSurvey of(Servers servers, Time time, List<ProtectionRecord> records)
      throws RefusedException, IOException, InterruptedException {
    List<String> archives =
        records.stream().flatMap(record -> record.copies().stream()).distinct().toList();
    return new RetentionSurvey(
        new CatalogSchedules(servers).all(),
        new ServerCalls(servers, time)
            .askThoseThere(archives, new Command.ListVolumes(), Reply.Volumes.class));
  }

  /** Empty if the archive was unreachable. */
  public Optional<CopyRetention> at(ProtectionRecord record, String archive) {
    return facts(record, archive).map(facts -> CopyRetention.of(record, archive, facts, schedules));
  }

  /** When the automatic schedule first runs for this copy; empty if the copy is not covered. */
  public Optional<Instant> firstRun(ProtectionRecord record, String archive) {
    return facts(record, archive)
        .flatMap(Reply.RetentionFacts::automaticFrom)
        .flatMap(from ->
            new RetentionSchedules(schedules)
                .forNewPolicy(record, archive)
                .flatMap(schedule -> RetentionSchedules.firstRun(schedule, from)));
  }

  /** An archive that has not received the volume yet has no policy for it. */
  private Optional<Reply.RetentionFacts> facts(ProtectionRecord record, String archive) {
    if (!record.copies().contains(archive))
      return heard.values().stream()
          .flatMap(
              all -> all.bucket(archive).flatMap(bucket -> bucket.copy(record.volume())).stream())
          .max(Comparator.comparing(copy -> copy.uploaded().orElse(Instant.MIN)))
          .map(BucketFacts.Copy::retention);
    return Optional.ofNullable(heard.get(archive))
        .map(all ->
            all.find(record.volume())
                .map(Reply.VolumeFacts::retention)
                .orElse(Reply.RetentionFacts.NONE));
  }
}
