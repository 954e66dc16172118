package io.backstay.proxy;

import io.backstay.model.ProtectionRecord;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.VolumeKind;
import io.backstay.server.CommandRights;
import io.backstay.server.DestroyCheck;
import io.backstay.server.RoleParts;
import io.backstay.server.RoleService;
import io.backstay.volume.Operations;
import io.backstay.volume.VolumeStore;
import io.backstay.wire.Channel;
import io.backstay.wire.Command;
import io.backstay.wire.FindNewestCut;
import io.backstay.wire.Message;
import io.backstay.wire.NewestCut;
import io.backstay.wire.Peer;
import io.backstay.wire.Reply;
import io.backstay.wire.Stability;
import io.micrometer.core.instrument.MeterRegistry;
import java.io.IOException;
import java.util.List;
import java.util.Optional;

/**
 * The proxy role. Its main path: {@link WlogIntake} receives the log of a volume in intervals,
 * {@link IntervalConverter} converts each to a diff, {@link Spool} stores it, and {@link
 * WdiffSender} sends it to each archive.
 */
public final class ProxyService implements RoleService {
  private final RoleParts parts;
  private final VolumeStore<ProxyVolume> store;
  private final CommandRights rights;
  private final ProxyVolumes volumes;
  private final WlogIntakes intakes;
  private final Operations<ProxyVolume> operations;

  /** An interval ends once it reaches 32 MiB; its last pack may add up to 4 MiB (rule M1). */
  static final int INTERVAL_BYTES_MAX = 36 << 20;

  public ProxyService(RoleParts parts) throws IOException {
    this(parts, INTERVAL_BYTES_MAX);
  }

  /**
   * @param intervalBytesMax maximum size of the log between two cuts
   */
  public ProxyService(RoleParts parts, int intervalBytesMax) throws IOException {
    this.parts = parts;
    this.store = new VolumeStore<>(parts.directory(), ProxyVolume.class, ProxyVolume::unknown);
    this.rights = new CommandRights(parts.servers(), volume -> store.get(volume).record());
    this.volumes = new ProxyVolumes(parts, store);
    this.intakes = new WlogIntakes(parts, volumes, intervalBytesMax);
    this.operations =
        new Operations<>(
            parts,
            store,
            new ProxyOperations(parts, store, volumes, intakes),
            new DestroyCheck(parts.servers()));
  }

  @Override
  public void start() throws IOException {
    store.load();
    parts.crashes().load();
    parts.uses().begin(List.of());
    volumes.start();
    operations.resume();
  }

  @Override
  public void measure(MeterRegistry registry) {
    SpoolMeters meters = new SpoolMeters(volumes, parts.time(), registry);
    operations.measure(registry, meters::refresh);
  }

  @Override
  public List<Stability.Delayed> delayed() {
    return parts.crashes().delayed();
  }

  @Override
  public void stop() throws InterruptedException {
    parts.crashes().stop();
    operations.stop();
    for (OpenVolume volume : volumes.all()) intakes.displace(volume.name());
    volumes.close();
  }

  @Override
  public Reply answer(Peer peer, Command command)
      throws RefusedException, IOException, InterruptedException {
    rights.require(peer, command);
    return switch (command) {
      case Command.ForOperations operation -> operations.answer(operation);
      case Command.ListVolumes list ->
          new Reply.Volumes(
              store.all().stream()
                  .filter(volume -> list.includes(volume.volume()))
                  .filter(volume -> volume.state() == ProxyVolume.State.STARTED)
                  .map(this::facts)
                  .toList());
      case Command.Kick kick -> {
        volumes.find(kick.volume()).ifPresent(OpenVolume::kick);
        yield new Reply.Done();
      }
      case FindNewestCut find -> {
        Optional<OpenVolume> volume = volumes.find(find.volume());
        yield new NewestCut(
            volume.isEmpty() ? Optional.empty() : volume.get().spool().newestCut(find.session()));
      }
      default ->
          throw new RefusedException(
              RefusalCode.UNSUPPORTED,
              "a proxy does not support " + command.getClass().getSimpleName());
    };
  }

  private Reply.VolumeFacts facts(ProxyVolume volume) {
    return new Reply.VolumeFacts(
        volume.volume(),
        VolumeKind.LOGGED,
        volume.record().map(ProtectionRecord::sizeBytes).orElse(0L),
        volume.state().name(),
        volume.record().map(ProtectionRecord::version).orElse(0L),
        volume.ledger().epoch(),
        operations.kindsRunning(volume.volume()).stream().map(kind -> kind.word()).toList(),
        List.of(),
        Optional.empty(),
        volumes.find(volume.volume()).map(OpenVolume::facts),
        Optional.empty());
  }

  /** Receives the log of a volume. */
  @Override
  public void converse(Channel channel, Message opening)
      throws RefusedException, IOException, InterruptedException {
    if (!(opening instanceof Message.OpenWlog open))
      throw new RefusedException(
          RefusalCode.UNSUPPORTED,
          "a proxy does not accept a " + opening.getClass().getSimpleName());
    intakes.take(channel, open);
  }
}
