package io.backstay.worker;

import io.backstay.model.ProtectionRecord;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.seam.Time;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Reply;
import io.backstay.wire.ScrubFacts;
import io.backstay.wire.Servers;
import io.backstay.workflow.recovery.DamagePlan;
import io.backstay.workflow.recovery.RepairDamageWorkflow;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Starts a {@link RepairDamageWorkflow} for each damage that a scrub has found recently (rule Q2).
 */
record DamageRepairs(Servers servers, Runs runs, Time time) {
  private static final Logger LOG = LoggerFactory.getLogger(DamageRepairs.class);

  void begin() throws RefusedException, IOException, InterruptedException {
    CatalogView catalog = servers.catalog();
    Map<String, Reply.Volumes> archives = new TreeMap<>();
    for (ServerRecord archive : catalog.servers(Role.ARCHIVE))
      archives.put(archive.name(), LateVolumes.ask(servers, archive.name()));
    for (String archive : archives.keySet()) beginOne(catalog, archives, archive);
  }

  /** Starts at most one repair, so that the next check sees whether the archive is busy with it. */
  private void beginOne(CatalogView catalog, Map<String, Reply.Volumes> archives, String archive)
      throws RefusedException, IOException {
    Instant oldest = time.now().minus(Duration.ofDays(RepairDamageWorkflow.DAYS_MAX));
    for (Reply.VolumeFacts facts : archives.get(archive).volumes()) {
      ProtectionRecord record = catalog.volumes().get(facts.volume());
      Optional<Instant> found =
          facts
              .scrub()
              .flatMap(ScrubFacts::damage)
              .map(ScrubFacts.Damage::found)
              .filter(oldest::isBefore);
      if (record == null
          || found.isEmpty()
          || !DamagePlan.choose(record, archive, archives).canStart()) continue;
      var repair = new RepairDamageWorkflow.Input(record.volume(), archive, found.get());
      if (runs.startOnce(repair)) {
        LOG.info("{} has damaged data; started {}", archive, repair.workflowId());
        return;
      }
    }
  }
}
