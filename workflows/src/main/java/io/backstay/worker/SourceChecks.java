package io.backstay.worker;

import io.backstay.model.ProtectionRecord;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.policy.ExposedSource;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Reply;
import io.backstay.wire.ReportedProblem;
import io.backstay.wire.Servers;
import io.backstay.workflow.HashBackup;
import io.backstay.workflow.RunInput;
import io.backstay.workflow.VerifySource;
import java.io.IOException;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Verifies each {@link ExposedSource} in the background. If the disk differs from an archive's
 * copy, a hash backup follows, and then another verification.
 */
final class SourceChecks {
  private static final Logger LOG = LoggerFactory.getLogger(SourceChecks.class);

  private final Servers servers;
  private final Starter starter;

  /** The attempt that was last started for each copy. A cancelled run is not started again. */
  private final Map<List<String>, Attempt> started = new HashMap<>();

  private record Attempt(Instant exposedUntil, int session, RunInput<?> run) {}

  SourceChecks(Servers servers, Starter starter) {
    this.servers = servers;
    this.starter = starter;
  }

  void begin() throws IOException, InterruptedException {
    CatalogView catalog = servers.catalog();
    for (ServerRecord storage : catalog.servers(Role.STORAGE))
      for (Reply.VolumeFacts source : LateVolumes.ask(servers, storage.name()).volumes()) {
        ProtectionRecord record = catalog.volumes().get(source.volume());
        boolean isExposed = source.log().flatMap(Reply.LogFacts::exposedUntil).isPresent();
        if (!isExposed || record == null || !record.storage().equals(storage.name())) continue;
        for (String archive : record.archives()) check(record, source, archive);
      }
  }

  private void check(ProtectionRecord record, Reply.VolumeFacts source, String archive)
      throws IOException, InterruptedException {
    String volume = record.volume();
    Optional<Reply.VolumeFacts> copy = LateVolumes.ask(servers, archive).find(volume);
    Optional<Instant> since = copy.flatMap(facts -> ExposedSource.unverifiedSince(source, facts));
    if (since.isEmpty() || !source.running().isEmpty()) return;
    RunInput<?> run =
        copy.get().trouble(ReportedProblem.Kind.DIFFERS).isPresent()
            ? new HashBackup.Input(volume, null, record.unlessPrimary(archive))
            : new VerifySource.Input(volume, record.unlessPrimary(archive), null);
    Attempt attempt = new Attempt(since.get(), source.log().orElseThrow().session(), run);
    if (attempt.equals(started.get(List.of(volume, archive)))) return;
    try {
      starter.run(run);
      started.put(List.of(volume, archive), attempt);
      LOG.info("{} may have been written to directly; starting the {}", volume, run.summary());
    } catch (RefusedException e) {
      LOG.info("the {} cannot start yet: {}", run.summary(), e.getMessage());
    }
  }
}
