package io.backstay.worker;

import io.backstay.model.ProtectionRecord;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Reply;
import io.backstay.wire.Servers;
import io.backstay.workflow.backup.HashBackupWorkflow;
import java.io.IOException;
import java.time.Instant;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Starts a hash backup if a volume's log has a gap caused by an overflow or a reset (rule H8).
 * Starts only one backup per gap, so a backup that an operator cancels is not restarted.
 */
final class GapBackups {
  private static final Logger LOG = LoggerFactory.getLogger(GapBackups.class);

  private final Servers servers;
  private final Starter start;
  private final Map<String, Gap> begun = new HashMap<>();
  private Map<String, Gap> found = Map.of();

  GapBackups(Servers servers, Starter start) {
    this.servers = servers;
    this.start = start;
  }

  /**
   * @param session the log's session
   * @param since when log data was discarded; empty if the session began without a backup
   */
  private record Gap(int session, Optional<Instant> since) {}

  /**
   * Looks for gaps. Starts a backup only for a gap that the previous check also found, because an
   * operator or another run may be about to start one.
   */
  void begin() throws RefusedException, IOException, InterruptedException {
    CatalogView catalog = servers.catalog();
    Map<String, Gap> before = found;
    found = find(catalog);
    for (Map.Entry<String, Gap> one : found.entrySet()) {
      String volume = one.getKey();
      Gap gap = one.getValue();
      boolean isNew = !gap.equals(before.get(volume)) || gap.equals(begun.get(volume));
      if (isNew || !hasPoint(catalog.volumes().get(volume))) continue;
      try {
        start.run(new HashBackupWorkflow.Input(volume, null, null));
        begun.put(volume, gap);
        LOG.info("{}: its log has a gap; starting a hash backup", volume);
      } catch (RefusedException e) {
        LOG.info("{}: its log has a gap, but no hash backup can start: {}", volume, e.getMessage());
      }
    }
  }

  private Map<String, Gap> find(CatalogView catalog) throws IOException, InterruptedException {
    Map<String, Gap> gaps = new HashMap<>();
    for (ServerRecord storage : catalog.servers(Role.STORAGE))
      for (Reply.VolumeFacts facts : LateVolumes.ask(servers, storage.name()).volumes()) {
        ProtectionRecord record = catalog.volumes().get(facts.volume());
        boolean isTarget = record != null && record.storage().equals(storage.name());
        // If the storage server was rolled back to an older copy, an operator must decide (rule
        // P3).
        Optional<Reply.LogFacts> log = facts.log().filter(logFacts -> logFacts.putBack().isEmpty());
        if (isTarget && facts.running().isEmpty() && log.isPresent() && !log.get().protectedNow())
          gaps.put(facts.volume(), new Gap(log.get().session(), log.get().givenUp()));
      }
    return gaps;
  }

  /** Without a point, there is nothing to compare with, and a full backup is needed. */
  private boolean hasPoint(ProtectionRecord record) throws IOException, InterruptedException {
    return LateVolumes.ask(servers, record.primary())
        .find(record.volume())
        .flatMap(Reply.VolumeFacts::newest)
        .isPresent();
  }
}
