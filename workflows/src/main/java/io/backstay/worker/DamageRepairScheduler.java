package io.backstay.worker;

import io.backstay.model.BackstayException;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.model.VolumeRecord;
import io.backstay.platform.Env;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Reply;
import io.backstay.wire.ScrubInfo;
import io.backstay.wire.ServerRpc;
import io.backstay.workflow.recovery.DamageRepairPlan;
import io.backstay.workflow.recovery.RepairDamageWorkflow;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Starts a {@link RepairDamageWorkflow} for each damage that a scrub has found recently. */
final class DamageRepairScheduler {
  private static final Logger LOG = LoggerFactory.getLogger(DamageRepairScheduler.class);

  private final ServerRpc servers;
  private final TemporalRunClient runs;
  private final Env env;

  DamageRepairScheduler(ServerRpc servers, TemporalRunClient runs, Env env) {
    this.servers = servers;
    this.runs = runs;
    this.env = env;
  }

  void startDue() throws BackstayException, IOException, InterruptedException {
    CatalogView catalog = servers.fetchCatalog();
    Map<String, Reply.Volumes> archives = new TreeMap<>();
    for (ServerRecord archive : catalog.servers(Role.ARCHIVE))
      archives.put(archive.name(), LateVolumeGauge.queryVolumes(servers, archive.name()));
    for (String archive : archives.keySet()) startRepair(catalog, archives, archive);
  }

  /** Starts at most one repair, so that the next check sees whether the archive is busy with it. */
  private void startRepair(CatalogView catalog, Map<String, Reply.Volumes> archives, String archive)
      throws BackstayException, IOException {
    Instant oldest = env.now().minus(Duration.ofDays(RepairDamageWorkflow.DAYS_MAX));
    for (Reply.VolumeInfo info : archives.get(archive).volumes()) {
      VolumeRecord record = catalog.volumes().get(info.volume());
      Optional<Instant> found =
          info.scrubInfo()
              .flatMap(ScrubInfo::damage)
              .map(ScrubInfo.Damage::found)
              .filter(oldest::isBefore);
      if (record == null
          || found.isEmpty()
          || !DamageRepairPlan.choose(record, archive, archives).canStart()) continue;
      var repair = new RepairDamageWorkflow.Input(record.volume(), archive, found.get());
      if (runs.startOnce(repair)) {
        LOG.info("{} has damaged data; started {}", archive, repair.workflowId());
        return;
      }
    }
  }
}
