package io.backstay.worker;

import io.backstay.model.OperationKind;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.seam.Time;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Reply;
import io.backstay.wire.ReportedProblem;
import io.backstay.wire.ScrubFacts;
import io.backstay.wire.Servers;
import io.backstay.workflow.backup.HashBackupWorkflow;
import io.backstay.workflow.core.RunInput;
import io.backstay.workflow.recovery.HealWorkflow;
import io.backstay.workflow.recovery.RecoverWorkflow;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Starts the runs that repair what a scrub has found (rule Q2), one after the other, until the
 * damage is gone: a recovery for diffs that are unusable as a whole, a heal from each other
 * archive, and at last a hash backup for new, good points.
 *
 * <p>Each run is started at most once a day, and only in the first days after the damage was found.
 * What remains is left to an operator. So is a full backup, which could fill the archive.
 */
final class DamageRepairs {
  private static final Logger LOG = LoggerFactory.getLogger(DamageRepairs.class);

  private static final Duration AGAIN_AFTER = Duration.ofDays(1);
  private static final Duration GIVE_UP_AFTER = Duration.ofDays(3);

  private final Servers servers;
  private final Starter start;
  private final Time time;
  private final Map<Attempt, Instant> begun = new HashMap<>();

  private record Attempt(RunInput<?> run, Instant found) {}

  DamageRepairs(Servers servers, Starter start, Time time) {
    this.servers = servers;
    this.start = start;
    this.time = time;
  }

  void begin() throws IOException, InterruptedException {
    begun.values().removeIf(when -> isOver(when, AGAIN_AFTER));
    CatalogView catalog = servers.catalog();
    Map<String, Reply.Volumes> archives = new TreeMap<>();
    for (ServerRecord archive : catalog.servers(Role.ARCHIVE))
      archives.put(archive.name(), LateVolumes.ask(servers, archive.name()));
    for (String archive : archives.keySet()) beginOne(catalog, archives, archive);
  }

  /** A heal reads at full speed, so an archive gets only one at a time. */
  private void beginOne(CatalogView catalog, Map<String, Reply.Volumes> archives, String archive)
      throws IOException {
    List<Reply.VolumeFacts> volumes = archives.get(archive).volumes();
    if (volumes.stream().anyMatch(one -> one.running().contains(OperationKind.HEAL.word()))) return;
    for (Reply.VolumeFacts facts : volumes) {
      ProtectionRecord record = catalog.volumes().get(facts.volume());
      Optional<ScrubFacts.Damage> damage =
          facts
              .scrub()
              .flatMap(ScrubFacts::damage)
              .filter(one -> !isOver(one.found(), GIVE_UP_AFTER));
      if (damage.isEmpty() || !facts.running().isEmpty()) continue;
      if (record == null || !record.copies().contains(archive)) continue;
      for (RunInput<?> run : runs(record, archives, archive, facts, damage.get())) {
        if (begun.putIfAbsent(new Attempt(run, damage.get().found()), time.now()) != null) continue;
        try {
          start.run(run);
          LOG.info("{} has damaged data; starting: {}", archive, run.summary());
        } catch (RefusedException e) {
          LOG.info(
              "{} has damaged data, but cannot {}: {}", archive, run.summary(), e.getMessage());
        }
        return;
      }
    }
  }

  private static List<RunInput<?>> runs(
      ProtectionRecord record,
      Map<String, Reply.Volumes> archives,
      String archive,
      Reply.VolumeFacts facts,
      ScrubFacts.Damage damage) {
    String volume = record.volume();
    List<RunInput<?>> runs = new ArrayList<>();
    if (facts.trouble(ReportedProblem.Kind.DIFFS_MISSING).isPresent())
      runs.add(new RecoverWorkflow.Input(volume, null));
    if (facts.troubles().stream().noneMatch(ReportedProblem::invitesHeal)) return runs;
    // A heal would wait for an archive that is away, and keep retention waiting.
    for (String other : record.copiesBut(archive))
      if (Optional.ofNullable(archives.get(other))
          .flatMap(there -> there.find(volume))
          .flatMap(Reply.VolumeFacts::newest)
          .isPresent()) runs.add(new HealWorkflow.Input(volume, archive, other));
    boolean affectsNewPoints = facts.archive().flatMap(Reply.ArchiveFacts::damage).isPresent();
    if (affectsNewPoints && damage.comparable() && archive.equals(record.primary()))
      runs.add(new HashBackupWorkflow.Input(volume, null, null));
    return runs;
  }

  private boolean isOver(Instant since, Duration limit) {
    return since.plus(limit).isBefore(time.now());
  }
}
