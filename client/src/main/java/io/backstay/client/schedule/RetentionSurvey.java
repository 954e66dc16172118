package io.backstay.client.schedule;

import io.backstay.activity.ActivityRpcClient;
import io.backstay.diagnosis.CopyRetention;
import io.backstay.model.BackstayException;
import io.backstay.model.ScheduleRecord;
import io.backstay.model.VolumeRecord;
import io.backstay.platform.Env;
import io.backstay.policy.RetentionScheduleResolver;
import io.backstay.wire.BucketInfo;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.ServerRpc;
import io.backstay.worker.CatalogScheduleStore;
import java.io.IOException;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * The retention settings of a set of volumes, fetched with one request per archive.
 *
 * @param replies the replies by archive; unreachable archives are omitted
 */
public record RetentionSurvey(List<ScheduleRecord> schedules, Map<String, Reply.Volumes> replies) {
  public static RetentionSurvey fetch(ServerRpc servers, Env env, List<VolumeRecord> records)
      throws BackstayException, IOException, InterruptedException {
    List<String> archives =
        records.stream().flatMap(record -> record.allArchives().stream()).distinct().toList();
    return new RetentionSurvey(
        new CatalogScheduleStore(servers).all(),
        new ActivityRpcClient(servers, env)
            .callAllReachable(archives, new Command.ListVolumes(), Reply.Volumes.class));
  }

  /** Empty if the archive was unreachable. */
  public Optional<CopyRetention> retentionAtArchive(VolumeRecord record, String archive) {
    return info(record, archive).map(info -> CopyRetention.of(record, archive, info, schedules));
  }

  /** When the automatic schedule first runs for this copy; empty if the copy is not covered. */
  public Optional<Instant> firstAutomaticRunTime(VolumeRecord record, String archive) {
    return info(record, archive)
        .flatMap(Reply.RetentionInfo::automaticFrom)
        .flatMap(from ->
            new RetentionScheduleResolver(schedules)
                .findScheduleForNewPolicy(record, archive)
                .flatMap(
                    schedule -> RetentionScheduleResolver.firstAutomaticRunTime(schedule, from)));
  }

  /** An archive that has not received the volume yet has no policy for it. */
  public Optional<Reply.RetentionInfo> info(VolumeRecord record, String archive) {
    if (!record.allArchives().contains(archive))
      return replies.values().stream()
          .flatMap(all ->
              all
                  .findBucket(archive)
                  .flatMap(bucket -> bucket.findUploadedVolume(record.volume()))
                  .stream())
          .max(Comparator.comparing(copy -> copy.uploaded().orElse(Instant.MIN)))
          .map(BucketInfo.UploadedVolume::retention);
    return Optional.ofNullable(replies.get(archive))
        .map(all ->
            all.find(record.volume())
                .map(Reply.VolumeInfo::retention)
                .orElse(Reply.RetentionInfo.NONE));
  }
}
