package io.backstay.worker;

import io.backstay.model.BackstayException;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.model.VolumeRecord;
import io.backstay.policy.SourceVerifyPolicy;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Reply;
import io.backstay.wire.ReportedProblem;
import io.backstay.wire.ServerRpc;
import io.backstay.workflow.backup.HashBackupWorkflow;
import io.backstay.workflow.batch.ForEachVolumeWorkflow;
import io.backstay.workflow.verification.VerifySourceWorkflow;
import java.io.IOException;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Verifies each {@link SourceVerifyPolicy} in the background. If the disk differs from an archive's
 * copy, a hash backup follows, and then another verification.
 */
final class SourceVerifyScheduler {
  private static final Logger LOG = LoggerFactory.getLogger(SourceVerifyScheduler.class);

  /** For each storage server. Applications are starting from the same disks at this time. */
  private static final int CONCURRENCY = 2;

  private final ServerRpc servers;
  private final WorkflowStarter starter;

  /** The attempt that was last started for each copy. A cancelled run is not started again. */
  private final Map<List<String>, Attempt> started = new HashMap<>();

  private record Attempt(Instant exposedUntil, int session, String run) {}

  /**
   * @param run a workflow type
   */
  private record BatchKey(String run, String archive) {}

  SourceVerifyScheduler(ServerRpc servers, WorkflowStarter starter) {
    this.servers = servers;
    this.starter = starter;
  }

  /** After a reboot, all converted disks are due at once, so they share runs that take turns. */
  void startDue() throws IOException, InterruptedException {
    Map<BatchKey, Map<String, Attempt>> due = findDue();
    for (Map.Entry<BatchKey, Map<String, Attempt>> entry : due.entrySet()) {
      BatchKey batch = entry.getKey();
      String volumes = String.join(",", entry.getValue().keySet());
      var run =
          new ForEachVolumeWorkflow.Input(
              volumes, batch.run(), Map.of("archive", batch.archive()), CONCURRENCY);
      try {
        starter.start(run);
        entry
            .getValue()
            .forEach((volume, attempt) -> started.put(List.of(volume, batch.archive()), attempt));
        LOG.info("disks may have been written to directly; starting {}", run.summary());
      } catch (BackstayException e) {
        LOG.info("{} cannot start yet: {}", run.summary(), e.getMessage());
      }
    }
  }

  private Map<BatchKey, Map<String, Attempt>> findDue() throws IOException, InterruptedException {
    CatalogView catalog = servers.fetchCatalog();
    Map<String, Reply.Volumes> archives = new HashMap<>();
    Map<BatchKey, Map<String, Attempt>> due = new HashMap<>();
    for (ServerRecord storage : catalog.servers(Role.STORAGE))
      for (Reply.VolumeInfo source :
          LateVolumeGauge.queryVolumes(servers, storage.name()).volumes()) {
        String volume = source.volume();
        VolumeRecord record = catalog.volumes().get(volume);
        boolean isExposed = source.log().flatMap(Reply.LogInfo::exposedUntil).isPresent();
        if (!isExposed || record == null || !record.storage().equals(storage.name())) continue;
        for (String archive : record.archives()) {
          if (!archives.containsKey(archive))
            archives.put(archive, LateVolumeGauge.queryVolumes(servers, archive));
          archives
              .get(archive)
              .find(volume)
              .flatMap(copy -> attempt(source, copy))
              .filter(attempt -> !attempt.equals(started.get(List.of(volume, archive))))
              .ifPresent(attempt ->
                  due.computeIfAbsent(new BatchKey(attempt.run(), archive), _ -> new TreeMap<>())
                      .put(volume, attempt));
        }
      }
    return due;
  }

  private static Optional<Attempt> attempt(Reply.VolumeInfo source, Reply.VolumeInfo copy) {
    if (!source.running().isEmpty()) return Optional.empty();
    String run =
        copy.findProblem(ReportedProblem.Kind.DIFFERS).isPresent()
            ? HashBackupWorkflow.TYPE
            : VerifySourceWorkflow.TYPE;
    return SourceVerifyPolicy.unverifiedSince(source, copy)
        .map(since -> new Attempt(since, source.log().orElseThrow().session(), run));
  }
}
