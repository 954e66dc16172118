package io.backstay.worker;

import io.backstay.model.ProtectionRecord;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Reply;
import io.backstay.wire.Servers;
import io.backstay.workflow.backup.CloseGapWorkflow;
import java.io.IOException;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Starts a {@link CloseGapWorkflow} for each gap in the log of a volume (rule H8). */
record GapBackups(Servers servers, Runs runs) {
  private static final Logger LOG = LoggerFactory.getLogger(GapBackups.class);

  void begin() throws RefusedException, IOException, InterruptedException {
    CatalogView catalog = servers.catalog();
    for (ServerRecord storage : catalog.servers(Role.STORAGE))
      for (Reply.VolumeFacts facts : LateVolumes.ask(servers, storage.name()).volumes()) {
        ProtectionRecord record = catalog.volumes().get(facts.volume());
        if (record == null
            || !record.storage().equals(storage.name())
            || !facts.running().isEmpty()) continue;
        Optional<CloseGapWorkflow.Input> gap = CloseGapWorkflow.Input.of(record, facts);
        if (gap.isPresent() && hasPoint(record) && runs.startOnce(gap.get()))
          LOG.info("{}: its log has a gap; started {}", record.volume(), gap.get().workflowId());
      }
  }

  /** Without a point, there is nothing to compare with, and a full backup is needed. */
  private boolean hasPoint(ProtectionRecord record) throws IOException, InterruptedException {
    return LateVolumes.ask(servers, record.primary())
        .find(record.volume())
        .flatMap(Reply.VolumeFacts::newest)
        .isPresent();
  }
}
