package io.backstay.worker;

import io.backstay.model.BackstayException;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.model.VolumeRecord;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Reply;
import io.backstay.wire.ServerRpc;
import io.backstay.workflow.backup.CloseGapWorkflow;
import java.io.IOException;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Starts a {@link CloseGapWorkflow} for each gap in the log of a volume. */
final class GapBackupScheduler {
  private static final Logger LOG = LoggerFactory.getLogger(GapBackupScheduler.class);

  private final ServerRpc servers;
  private final TemporalRunClient runs;

  GapBackupScheduler(ServerRpc servers, TemporalRunClient runs) {
    this.servers = servers;
    this.runs = runs;
  }

  void startDue() throws BackstayException, IOException, InterruptedException {
    CatalogView catalog = servers.fetchCatalog();
    for (ServerRecord storage : catalog.servers(Role.STORAGE))
      for (Reply.VolumeInfo info :
          LateVolumeGauge.queryVolumes(servers, storage.name()).volumes()) {
        VolumeRecord record = catalog.volumes().get(info.volume());
        if (record == null || !record.storage().equals(storage.name()) || !info.running().isEmpty())
          continue;
        Optional<CloseGapWorkflow.Input> gap = CloseGapWorkflow.Input.forCurrentGap(record, info);
        if (gap.isPresent() && hasPoint(record) && runs.startOnce(gap.get()))
          LOG.info("{}: its log has a gap; started {}", record.volume(), gap.get().workflowId());
      }
  }

  /** Without a point, there is nothing to compare with, and a full backup is needed. */
  private boolean hasPoint(VolumeRecord record) throws IOException, InterruptedException {
    return LateVolumeGauge.queryVolumes(servers, record.primary())
        .find(record.volume())
        .flatMap(Reply.VolumeInfo::newestPoint)
        .isPresent();
  }
}
