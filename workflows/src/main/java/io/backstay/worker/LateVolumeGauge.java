package io.backstay.worker;

import io.backstay.model.BackstayException;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.model.VolumeRecord;
import io.backstay.platform.Env;
import io.backstay.policy.OverdueChecker;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.ServerRpc;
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
 * The metric {@code backstay.schedule.late}: how many seconds each late volume is behind schedule.
 */
final class LateVolumeGauge {
  private static final Logger LOG = LoggerFactory.getLogger(LateVolumeGauge.class);

  private final ServerRpc servers;
  private final MultiGauge late;
  private final Env env;

  LateVolumeGauge(ServerRpc servers, MeterRegistry metrics, Env env) {
    this.servers = servers;
    this.late =
        MultiGauge.builder("backstay.schedule.late")
            .description("how long a scheduled run for the volume has been overdue")
            .baseUnit("seconds")
            .register(metrics);
    this.env = env;
  }

  void update() throws BackstayException, IOException, InterruptedException {
    OverdueChecker overdueChecker = new CatalogScheduleStore(servers).loadOverdueChecker();
    CatalogView catalog = servers.fetchCatalog();
    Map<String, Reply.Volumes> reported =
        overdueChecker.schedules().isEmpty()
            ? Map.of()
            : queryVolumes(catalog.servers(Role.ARCHIVE));
    Instant now = env.now();
    List<MultiGauge.Row<?>> rows = new ArrayList<>();
    for (VolumeRecord record : catalog.volumes().values())
      for (OverdueChecker.OverdueItem item :
          overdueChecker.findOverdue(
              record, OverdueChecker.VolumeInfoLookup.from(reported, record.volume()), now))
        rows.add(
            MultiGauge.Row.of(
                Tags.of("volume", record.volume(), "schedule", item.schedule()),
                Duration.between(item.due(), now).toSeconds()));
    late.register(rows, true);
  }

  private Map<String, Reply.Volumes> queryVolumes(List<ServerRecord> archives)
      throws IOException, InterruptedException {
    Map<String, Reply.Volumes> reported = new HashMap<>();
    for (ServerRecord archive : archives)
      reported.put(archive.name(), queryVolumes(servers, archive.name()));
    return reported;
  }

  static Reply.Volumes queryVolumes(ServerRpc servers, String server)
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
