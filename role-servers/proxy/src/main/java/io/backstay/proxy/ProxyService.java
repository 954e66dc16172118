package io.backstay.proxy;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.operation.OperationExecutor;
import io.backstay.operation.VolumeMetadataStore;
import io.backstay.server.CommandAuthoriser;
import io.backstay.server.DestroyAuthoriser;
import io.backstay.server.RoleService;
import io.backstay.server.ServerContext;
import io.backstay.wire.Channel;
import io.backstay.wire.Command;
import io.backstay.wire.CrashStatus;
import io.backstay.wire.FindNewestCut;
import io.backstay.wire.Message;
import io.backstay.wire.NewestCut;
import io.backstay.wire.Peer;
import io.backstay.wire.Reply;
import io.micrometer.core.instrument.MeterRegistry;
import java.io.IOException;
import java.util.List;
import java.util.Optional;

/**
 * The proxy role. Its main path: {@link WlogIngest} receives the log of a volume in intervals,
 * {@link IntervalConverter} converts each to a diff, {@link Spool} stores it, and {@link
 * WdiffSender} sends it to each archive.
 */
public final class ProxyService implements RoleService {
  private final ServerContext context;
  private final VolumeMetadataStore<ProxyVolumeMetadata> store;
  private final CommandAuthoriser authoriser;
  private final ProxyVolumeRegistry volumes;
  private final WlogIngestRegistry ingests;
  private final OperationExecutor<ProxyVolumeMetadata> operations;

  /** An interval ends once it reaches 32 MiB; its last pack may add up to 4 MiB. */
  static final int INTERVAL_BYTES_MAX = 36 << 20;

  public ProxyService(ServerContext context) throws IOException {
    this(context, INTERVAL_BYTES_MAX);
  }

  /**
   * @param intervalBytesMax maximum size of the log between two cuts
   */
  public ProxyService(ServerContext context, int intervalBytesMax) throws IOException {
    this.context = context;
    this.store =
        new VolumeMetadataStore<>(
            context.directory(), ProxyVolumeMetadata.class, ProxyVolumeMetadata::empty);
    this.authoriser =
        new CommandAuthoriser(context.servers(), volume -> store.get(volume).record());
    this.volumes = new ProxyVolumeRegistry(context, store);
    this.ingests = new WlogIngestRegistry(context, volumes, intervalBytesMax);
    this.operations =
        new OperationExecutor<>(
            context,
            store,
            new ProxyOperationHandler(context, store, volumes, ingests),
            new DestroyAuthoriser(context.servers()));
  }

  @Override
  public void start() throws IOException {
    store.loadAll();
    context.crashLoopBreaker().load();
    context.pathClaims().replaceAll(List.of());
    volumes.start();
    operations.resume();
  }

  @Override
  public void registerMetrics(MeterRegistry registry) {
    SpoolMetrics meters = new SpoolMetrics(volumes, context.env(), registry);
    operations.registerMetrics(registry, meters::refresh);
  }

  @Override
  public List<CrashStatus.DelayedWork> delayedWork() {
    return context.crashLoopBreaker().delayedWork();
  }

  @Override
  public void stop() throws InterruptedException {
    context.crashLoopBreaker().recordCleanShutdown();
    operations.suspendAllOperations();
    for (VolumeDiffForwarder volume : volumes.all()) ingests.stopTransfers(volume.name());
    volumes.close();
  }

  @Override
  public Reply handle(Peer peer, Command command)
      throws BackstayException, IOException, InterruptedException {
    authoriser.authorise(peer, command);
    return switch (command) {
      case Command.ForVolumeServers operation -> operations.handle(operation);
      case Command.ListVolumes list ->
          new Reply.Volumes(
              store.all().stream()
                  .filter(volume -> list.includesVolume(volume.volume()))
                  .filter(volume -> volume.state() == ProxyVolumeMetadata.State.STARTED)
                  .map(this::info)
                  .toList());
      case Command.Kick kick -> {
        volumes.find(kick.volume()).ifPresent(VolumeDiffForwarder::kick);
        yield new Reply.Done();
      }
      case FindNewestCut find -> {
        Optional<VolumeDiffForwarder> volume = volumes.find(find.volume());
        yield new NewestCut(
            volume.isEmpty() ? Optional.empty() : volume.get().spool().newestCut(find.session()));
      }
      default ->
          throw ErrorCode.UNSUPPORTED.exception(
              "a proxy does not support " + command.getClass().getSimpleName());
    };
  }

  private Reply.VolumeInfo info(ProxyVolumeMetadata volume) {
    return new Reply.VolumeInfo(
        volume.volume(),
        VolumeKind.LOGGED,
        volume.record().map(VolumeRecord::sizeBytes).orElse(0L),
        volume.state().name(),
        volume.record().map(VolumeRecord::version).orElse(0L),
        volume.ledger().epoch(),
        operations.runningKinds(volume.volume()).stream().map(kind -> kind.externalName()).toList(),
        List.of(),
        Optional.empty(),
        volumes.find(volume.volume()).map(VolumeDiffForwarder::spoolInfo),
        Optional.empty());
  }

  /** Receives the log of a volume. */
  @Override
  public void handleTransfer(Channel channel, Message opening)
      throws BackstayException, IOException, InterruptedException {
    if (!(opening instanceof Message.OpenWlog open))
      throw ErrorCode.UNSUPPORTED.exception(
          "a proxy does not accept a " + opening.getClass().getSimpleName());
    ingests.accept(channel, open);
  }
}
