package io.backstay.cli.process;

import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.seam.Time;
import io.backstay.server.RoleService;
import io.backstay.server.ServerConfig;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Command;
import io.backstay.wire.Peer;
import io.backstay.wire.Reply;
import io.backstay.wire.Servers;
import io.backstay.worker.BackstayWorker;
import io.backstay.worker.PayloadKey;
import io.backstay.worker.TemporalAccess;
import io.backstay.worker.WorkerSettings;
import io.micrometer.core.instrument.MeterRegistry;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

/** The worker as a server of the group. It answers only status queries. */
final class WorkerService implements RoleService {
  private final ServerConfig config;
  private final Servers servers;
  private final MeterRegistry metrics;
  private final Time time;
  private Optional<BackstayWorker> worker = Optional.empty();

  WorkerService(ServerConfig config, Servers servers, MeterRegistry metrics, Time time) {
    this.config = config;
    this.servers = servers;
    this.metrics = metrics;
    this.time = time;
  }

  @Override
  public void start() {
    ServerConfig.Temporal temporal =
        config
            .temporal()
            .orElseThrow(() ->
                new IllegalArgumentException(
                    "the configuration of %s has no 'temporal' section, which is required for a worker"
                        .formatted(config.name())));
    WorkerSettings settings =
        WorkerSettings.of(access(temporal), temporal.namespace(), config.group());
    worker = Optional.of(BackstayWorker.start(settings, servers, metrics, time));
  }

  private TemporalAccess access(ServerConfig.Temporal temporal) {
    if (temporal.plain()) return TemporalAccess.open(temporal.address());
    return new TemporalAccess(
        temporal.address(),
        Optional.of(
            new TemporalAccess.Member(
                Path.of(config.certificateFile()),
                Path.of(config.keyFile()),
                Path.of(
                    temporal.cluster().map(ServerConfig.Cluster::caFile).orElse(config.caFile())))),
        temporal.cluster().map(ServerConfig.Cluster::name).orElse(TemporalAccess.SERVER_NAME),
        temporal.cluster().flatMap(ServerConfig.Cluster::payloadKey).map(PayloadKey::new));
  }

  @Override
  public Reply answer(Peer peer, Command command) throws RefusedException {
    if (command instanceof Command.DescribeWorker)
      return new Reply.WorkerFacts(
          worker.flatMap(BackstayWorker::trouble),
          worker.map(BackstayWorker::stuck).orElse(List.of()),
          worker.filter(BackstayWorker::reachesTemporal).isEmpty());
    throw new RefusedException(
        RefusalCode.UNSUPPORTED, "a worker does not support " + command.getClass().getSimpleName());
  }

  /** The only state that a worker stores is its copy of the catalog. */
  @Override
  public void leaveFor(CatalogView view) {}

  @Override
  public void stop() {
    worker.ifPresent(BackstayWorker::close);
  }
}
