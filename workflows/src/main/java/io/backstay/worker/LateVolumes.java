package io.backstay.worker;

import io.backstay.model.ProtectionRecord;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.policy.Lateness;
import io.backstay.seam.Time;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.Servers;
import io.backstay.wire.UnreachableException;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.MultiGauge;
import io.micrometer.core.instrument.Tags;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The metric {@code backstay.schedule.late}: how many seconds each late volume is behind schedule
 * (rule S3).
 */
final class LateVolumes {
  private static final Logger LOG = LoggerFactory.getLogger(LateVolumes.class);

  private final Servers servers;
  private final MultiGauge late;
  private final Time time;

  LateVolumes(Servers servers, MeterRegistry metrics, Time time) {
    this.servers = servers;
    this.late =
        MultiGauge.builder("backstay.schedule.late")
            .description("how long a scheduled run for the volume has been overdue")
            .baseUnit("seconds")
            .register(metrics);
    this.time = time;
  }

  void measure() throws RefusedException, IOException, InterruptedException {
    Lateness lateness = new CatalogSchedules(servers).lateness();
    CatalogView catalog = servers.catalog();
    Map<String, Reply.Volumes> said =
        lateness.schedules().isEmpty() ? Map.of() : ask(catalog.servers(Role.ARCHIVE));
    Instant now = time.now();
    List<MultiGauge.Row<?>> rows = new ArrayList<>();
    for (ProtectionRecord record : catalog.volumes().values())
      for (Lateness.Late one : lateness.of(record, Lateness.Facts.in(said, record.volume()), now))
        rows.add(
            MultiGauge.Row.of(
                Tags.of("volume", record.volume(), "schedule", one.schedule()),
                Duration.between(one.due(), now).toSeconds()));
    late.register(rows, true);
  }

  private Map<String, Reply.Volumes> ask(List<ServerRecord> archives)
      throws IOException, InterruptedException {
    Map<String, Reply.Volumes> said = new HashMap<>();
    for (ServerRecord archive : archives) said.put(archive.name(), ask(servers, archive.name()));
    return said;
  }

  static Reply.Volumes ask(Servers servers, String server)
      throws IOException, InterruptedException {
    try {
      if (servers.call(server, new Command.ListVolumes()) instanceof Reply.Volumes volumes)
        return volumes;
    } catch (UnreachableException e) {
      LOG.debug("{} does not answer", server, e);
    }
    return new Reply.Volumes(List.of());
  }
}
