package io.backstay.storage;

import io.backstay.model.OperationKind;
import io.backstay.model.Point;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.model.Signed;
import io.backstay.model.VmDisk;
import io.backstay.model.VolumeKind;
import io.backstay.nbd.VolumeDoor;
import io.backstay.seam.DeviceFacts;
import io.backstay.seam.NoSpaceException;
import io.backstay.seam.SharedMemories;
import io.backstay.seam.SourceIdentity;
import io.backstay.server.Authorisation;
import io.backstay.server.CommandRights;
import io.backstay.server.DestroyCheck;
import io.backstay.server.KnownClock;
import io.backstay.server.PathRefusal;
import io.backstay.server.PathUse;
import io.backstay.server.PermittedPaths;
import io.backstay.server.RoleParts;
import io.backstay.server.RoleService;
import io.backstay.storage.log.LogSettings;
import io.backstay.target.NoRoomLeft;
import io.backstay.target.Target;
import io.backstay.target.TargetOrder;
import io.backstay.target.Targets;
import io.backstay.transfer.ImageReceiver;
import io.backstay.volume.Operations;
import io.backstay.volume.VolumeStore;
import io.backstay.wire.AttachmentStatus;
import io.backstay.wire.Channel;
import io.backstay.wire.Command;
import io.backstay.wire.CommonCommand;
import io.backstay.wire.DqliteCommand;
import io.backstay.wire.Frame;
import io.backstay.wire.HashRanges;
import io.backstay.wire.HashSource;
import io.backstay.wire.MachineCommand;
import io.backstay.wire.Message;
import io.backstay.wire.Peer;
import io.backstay.wire.Reply;
import io.backstay.wire.ReportedProblem;
import io.backstay.wire.SourceHashes;
import io.backstay.wire.Stability;
import io.micrometer.core.instrument.MeterRegistry;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * The storage role. Its main job is the full backup: {@link StorageOperations} admits the backup,
 * and {@link PlainBackupSender} reads the volume and sends it to the archive. A storage server also
 * restores images to files and devices on its host.
 */
public final class StorageService implements RoleService {
  private final RoleParts parts;
  private final SharedMemories memories;
  private final VolumeStore<StorageVolume> store;
  private final Operations<StorageVolume> operations;
  private final Targets targets;
  private final MachineHost machines;
  private final LoggedVolumes logged;
  private final VolumePaths paths;
  private final CommandRights rights;
  private final LoggedCommands loggedCommands;
  private final CommonSnapshots commonSnapshots;

  /**
   * @param memories memory for the tails of logged volumes
   * @param door serves the logged volumes to clients
   */
  public StorageService(RoleParts parts, SharedMemories memories, VolumeDoor door)
      throws IOException {
    this(parts, memories, door, LogSettings.DEFAULTS);
  }

  /** Creates a storage server that also attaches devices and manages virtual machines. */
  public StorageService(
      RoleParts parts,
      SharedMemories memories,
      VolumeDoor door,
      Attachments attachments,
      MachineHost machines)
      throws IOException {
    this(parts, memories, door, LogSettings.DEFAULTS, attachments, machines);
  }

  /**
   * @param usual default log settings, used if a volume's record has none
   */
  public StorageService(
      RoleParts given, SharedMemories memories, VolumeDoor door, LogSettings usual)
      throws IOException {
    this(given, memories, door, usual, Attachments.NONE, MachineHost.NONE);
  }

  private StorageService(
      RoleParts given,
      SharedMemories memories,
      VolumeDoor door,
      LogSettings usual,
      Attachments attachments,
      MachineHost machines)
      throws IOException {
    this.machines = machines;
    this.parts = given.with(signed -> own(given, signed));
    this.memories = memories;
    this.store = new VolumeStore<>(parts.directory(), StorageVolume.class, StorageVolume::unknown);
    this.rights = new CommandRights(parts.servers(), volume -> store.get(volume).record());
    this.logged = new LoggedVolumes(parts, memories, door, attachments, store, usual);
    this.paths = logged.paths();
    DestroyCheck destroying = new DestroyCheck(parts.servers());
    this.operations =
        new Operations<>(parts, store, new StorageOperations(parts, store, logged), destroying);
    this.loggedCommands = new LoggedCommands(store, operations, logged, destroying);
    this.commonSnapshots = new CommonSnapshots(parts, store, logged);
    this.targets = new Targets(parts);
  }

  /** Returns the record with this server's own device and log filled in (rule R8). */
  private ProtectionRecord own(RoleParts parts, Signed signed) throws RefusedException {
    ProtectionRecord record = parts.records().check(signed);
    String self = parts.config().name();
    if (record.storages().contains(self)) return record.at(self);
    // Accept the record anyway: a plain volume's source has moved to another storage server.
    if (record.kind() == VolumeKind.PLAIN && store.get(record.volume()).record().isPresent())
      return record;
    throw new RefusedException(
        Refusal.of(
                RefusalCode.VERSION_CONFLICT,
                "the record is for a different volume or storage server")
            .attempted("use a record for %s on %s".formatted(record.volume(), self))
            .found("a record for %s on %s".formatted(record.volume(), record.storages())));
  }

  @Override
  public void start() throws IOException {
    KnownClock.continueIn(parts.directory(), memories.bootId(), parts.holdClock());
    store.load();
    parts.crashes().load();
    parts.uses().begin(uses());
    logged.attachments().start();
    logged.start();
    targets.forgetOld();
    machines.start(this::records);
    operations.resume();
  }

  private List<ProtectionRecord> records() {
    return store.all().stream().flatMap(volume -> volume.record().stream()).toList();
  }

  private List<PathUse> uses() throws IOException {
    List<PathUse> uses = new ArrayList<>();
    for (ProtectionRecord record : records()) uses.addAll(paths.uses(record));
    return uses;
  }

  @Override
  public void measure(MeterRegistry registry) {
    LogMeters logs = new LogMeters(registry, parts.time());
    Runnable ofMachines = machines.measure(registry);
    Runnable ofDevices = logged.attachments().measure(registry);
    operations.measure(
        registry,
        () -> {
          logged.sample();
          ofMachines.run();
          ofDevices.run();
          logs.show(logged.allFacts());
        });
  }

  @Override
  public List<Stability.Delayed> delayed() {
    return parts.crashes().delayed();
  }

  @Override
  public void stop() throws InterruptedException {
    parts.crashes().stop();
    operations.stop();
    logged.attachments().stop();
    logged.stop();
    machines.stop();
  }

  @Override
  public Reply answer(Peer peer, Command command)
      throws RefusedException, IOException, InterruptedException {
    rights.require(peer, command);
    return switch (command) {
      case Command.ForOperations operation -> operations.answer(operation);
      case Command.ListVolumes list -> volumes(list);
      case MachineCommand machine -> machines.answer(machine);
      case Command.ExamineDevice examine -> found(examine);
      case Command.ExamineTarget target -> targets.examine(target);
      case Command.ForLoggedVolume change ->
          loggedCommands.answer(change, () -> volumes(new Command.ListVolumes(change.volume())));

      case CommonCommand step -> commonSnapshots.answer(step);
      case HashRanges hash -> logged.compared(hash.volume()).hash(hash, parts.pool());
      case HashSource hash -> hashed(hash);
      case DqliteCommand dqlite ->
          new DqliteNodes(
                  parts.config().name(), parts.grants(), new PermittedPaths(parts)::isApproved)
              .answer(dqlite);
      case Command.FindOwnPlace find -> logged.ownPlace(find.volume());
      case Command.Kick kick -> {
        logged.kick(kick.volume());
        yield new Reply.Done();
      }
      default ->
          throw new RefusedException(
              RefusalCode.UNSUPPORTED,
              "a storage server does not support " + command.getClass().getSimpleName());
    };
  }

  private SourceHashes hashed(HashSource wanted)
      throws RefusedException, IOException, InterruptedException {
    StorageVolume volume = store.get(wanted.volume());
    boolean isPlain =
        volume.record().filter(record -> record.kind() == VolumeKind.PLAIN).isPresent();
    return isPlain
        ? new ComparedSource(parts, paths).hash(volume, wanted)
        : logged.compared(wanted.volume()).hash(wanted, parts.pool());
  }

  /** Asks libvirt once for all VM disks, because a call for each would take too long. */
  private Reply.Volumes volumes(Command.ListVolumes list) throws IOException, InterruptedException {
    Map<String, ReportedProblem> ofDisks =
        machines.troubles(
            records().stream()
                .filter(one -> list.includes(one.volume()) && isOfMachine(one))
                .toList());
    Map<String, AttachmentStatus> attached = logged.attachments().status(list::includes);
    return new Reply.Volumes(
        store.all().stream()
            .filter(one -> list.includes(one.volume()))
            .map(one -> facts(one, ofDisks, attached))
            .toList());
  }

  private static boolean isOfMachine(ProtectionRecord record) {
    return VmDisk.at(record.device()).isPresent();
  }

  private Reply.VolumeFacts facts(
      StorageVolume volume,
      Map<String, ReportedProblem> ofDisks,
      Map<String, AttachmentStatus> attached) {
    Optional<ProtectionRecord> record = volume.record();
    return new Reply.VolumeFacts(
        volume.volume(),
        record.map(ProtectionRecord::kind).orElse(VolumeKind.PLAIN),
        logged
            .sizeBytes(volume.volume())
            .or(() -> record.map(ProtectionRecord::sizeBytes))
            .orElse(0L),
        volume.state().name(),
        record.map(ProtectionRecord::version).orElse(0L),
        volume.ledger().epoch(),
        operations.kindsRunning(volume.volume()).stream().map(kind -> kind.word()).toList(),
        restoring(volume)
            .or(() -> deleted(volume.volume()))
            .or(() -> Optional.ofNullable(ofDisks.get(volume.volume())))
            .or(() -> record.filter(one -> !isOfMachine(one)).flatMap(paths::trouble))
            .or(() -> logged.trouble(volume.volume()))
            .stream()
            .toList(),
        logged.facts(volume.volume()),
        Optional.empty(),
        Optional.empty(),
        Optional.ofNullable(attached.get(volume.volume())));
  }

  /** Reports deleted files of a served volume. They exist only while the server keeps them open. */
  private Optional<ReportedProblem> deleted(String volume) {
    return logged
        .trouble(volume)
        .filter(problem -> problem.kind() == ReportedProblem.Kind.FILE_DELETED);
  }

  private Reply.DeviceFound found(Command.ExamineDevice wanted)
      throws RefusedException, IOException {
    String path = wanted.path();
    try {
      DeviceFacts facts = parts.devices().examine(path);
      if (facts.kind() == DeviceFacts.Kind.ABSENT)
        return new Reply.DeviceFound(facts, SourceIdentity.UNKNOWN, Optional.empty());
      Optional<String> user =
          wanted.volume().isPresent()
              ? parts
                  .uses()
                  .otherUser(new PathUse(PathUse.Kind.SOURCE, wanted.volume().get(), path))
              : Optional.empty();
      return new Reply.DeviceFound(facts, identity(path), user);
    } catch (IOException e) {
      throw PathRefusal.unlessPassing(e, "look at " + path);
    }
  }

  /** If this server replaced a deleted file, the replacement inherits that file's identity. */
  private SourceIdentity identity(String path) throws IOException {
    Optional<SourceIdentity> known = logged.deleted().known(path);
    return known.isPresent() ? known.get() : SourceIdentity.at(parts.devices(), path);
  }

  /** The problem reported if an unfinished in-place restore (rule P12) keeps the volume offline. */
  private Optional<ReportedProblem> restoring(StorageVolume volume) {
    if (volume.state() != StorageVolume.State.RESTORING) return Optional.empty();
    boolean runs = operations.kindsRunning(volume.volume()).contains(OperationKind.RESTORE_SOURCE);
    return Optional.of(
        runs
            ? new ReportedProblem(
                ReportedProblem.Kind.RESTORING,
                "the volume is not served while it is being restored in place")
            : new ReportedProblem(
                ReportedProblem.Kind.RESTORE_UNFINISHED,
                "the volume is not being served because its in-place restore did not finish"));
  }

  /** Receives an image and restores it to a path on this host (rule K6). */
  @Override
  public void converse(Channel channel, Message opening)
      throws RefusedException, IOException, InterruptedException {
    if (!(opening instanceof Message.OpenTarget open)) {
      throw new RefusedException(
          RefusalCode.UNSUPPORTED,
          "a storage server does not accept a " + opening.getClass().getSimpleName());
    }
    Authorisation.require(channel.peer(), "write a restore target", Role.ARCHIVE);
    rights.requireNamed(channel.peer(), open.volume());
    TargetOrder order =
        new TargetOrder(
            open.operation(),
            open.volume(),
            open.gid(),
            open.sizeBytes(),
            open.path(),
            open.overwrite(),
            open.grant());
    try (Target target = targets.open(order)) {
      Message.Committed committed =
          new Message.Committed(open.gid(), parts.time().now(), Point.Proof.FROZEN);
      if (target.complete()) {
        channel.send(Frame.of(new Message.ImageResume(open.sizeBytes(), Optional.of(committed))));
        return;
      }
      new ImageReceiver(parts.time(), parts.pool(), parts.config().transfers())
          .receive(channel, target, target.resumeAt(), open.sizeBytes());
      target.finish();
      channel.send(Frame.of(committed));
    } catch (NoSpaceException e) {
      throw NoRoomLeft.refusal(parts.devices(), order, e);
    } catch (UncheckedIOException e) {
      throw e.getCause();
    }
  }
}
