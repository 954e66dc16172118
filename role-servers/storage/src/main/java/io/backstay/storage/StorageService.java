package io.backstay.storage;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.OperationKind;
import io.backstay.model.Point;
import io.backstay.model.Role;
import io.backstay.model.SignedContent;
import io.backstay.model.VmDisk;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.nbd.ExportPublisher;
import io.backstay.operation.OperationExecutor;
import io.backstay.operation.VolumeMetadataStore;
import io.backstay.platform.DeviceInfo;
import io.backstay.platform.NoSpaceException;
import io.backstay.platform.SharedMemoryStore;
import io.backstay.platform.SourceIdentity;
import io.backstay.server.CommandAuthoriser;
import io.backstay.server.DestroyAuthoriser;
import io.backstay.server.PathAuthoriser;
import io.backstay.server.PathClaim;
import io.backstay.server.PathClaimRegistry;
import io.backstay.server.PathErrors;
import io.backstay.server.PeerRoleAuthoriser;
import io.backstay.server.RoleService;
import io.backstay.server.SavedHoldClock;
import io.backstay.server.ServerContext;
import io.backstay.storage.continuous.CapturedVolume;
import io.backstay.storage.continuous.ContinuousBackupService;
import io.backstay.storage.log.LogSettings;
import io.backstay.target.RestoreDiskFullErrors;
import io.backstay.target.RestoreTargetRequest;
import io.backstay.target.RestoreTargetService;
import io.backstay.target.RestoreTargetWriter;
import io.backstay.transfer.ImageReceiver;
import io.backstay.wire.AttachmentStatus;
import io.backstay.wire.Channel;
import io.backstay.wire.Command;
import io.backstay.wire.ComputeRangeHashes;
import io.backstay.wire.ComputeSourceHashes;
import io.backstay.wire.CrashStatus;
import io.backstay.wire.DqliteRecoveryCommand;
import io.backstay.wire.Frame;
import io.backstay.wire.Message;
import io.backstay.wire.MultiVolumeSnapshotCommand;
import io.backstay.wire.Peer;
import io.backstay.wire.Reply;
import io.backstay.wire.ReportedProblem;
import io.backstay.wire.SourceHashes;
import io.backstay.wire.VmCommand;
import io.micrometer.core.instrument.MeterRegistry;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * The storage role. Its main job is the full backup: {@link StorageOperationHandler} admits the
 * backup, and {@link PlainBackupSender} reads the volume and sends it to the archive. A storage
 * server also restores images to files and devices on its host.
 */
public final class StorageService implements RoleService {
  private final ServerContext context;
  private final SharedMemoryStore memories;
  private final VolumeMetadataStore<StorageVolumeMetadata> store;
  private final OperationExecutor<StorageVolumeMetadata> operations;
  private final RestoreTargetService targets;
  private final VmHost vms;
  private final ContinuousBackupService continuous;
  private final LoggedVolumeService logged;
  private final VolumePathRegistry paths;
  private final CommandAuthoriser authoriser;
  private final LoggedVolumeCommandHandler loggedCommands;
  private final MultiVolumeSnapshotService multiVolumeSnapshots;

  /**
   * @param memories memory for the tails of logged volumes
   * @param endpoint serves the logged volumes to clients
   */
  public StorageService(ServerContext context, SharedMemoryStore memories, ExportPublisher endpoint)
      throws IOException {
    this(context, memories, endpoint, LogSettings.DEFAULTS);
  }

  /** Creates a storage server that also attaches devices and manages virtual machines. */
  public StorageService(
      ServerContext context,
      SharedMemoryStore memories,
      ExportPublisher endpoint,
      DeviceAttacher attachments,
      VmHost vms)
      throws IOException {
    this(context, memories, endpoint, LogSettings.DEFAULTS, attachments, vms);
  }

  /**
   * @param defaults default log settings, used if a volume's record has none
   */
  public StorageService(
      ServerContext given,
      SharedMemoryStore memories,
      ExportPublisher endpoint,
      LogSettings defaults)
      throws IOException {
    this(given, memories, endpoint, defaults, DeviceAttacher.NONE, VmHost.NONE);
  }

  private StorageService(
      ServerContext given,
      SharedMemoryStore memories,
      ExportPublisher endpoint,
      LogSettings defaults,
      DeviceAttacher attachments,
      VmHost vms)
      throws IOException {
    this.vms = vms;
    this.context = given.withRecordVerifier(signed -> ownRecord(given, signed));
    this.memories = memories;
    this.store =
        new VolumeMetadataStore<>(
            context.directory(), StorageVolumeMetadata.class, StorageVolumeMetadata::empty);
    this.authoriser =
        new CommandAuthoriser(context.servers(), volume -> store.get(volume).record());
    this.logged =
        new LoggedVolumeService(context, memories, endpoint, attachments, store, defaults);
    this.paths = logged.paths();
    this.continuous =
        new ContinuousBackupService(context, this::records, this::capturedVolume, vms::newCapture);
    DestroyAuthoriser destroyAuthoriser = new DestroyAuthoriser(context.servers());
    this.operations =
        new OperationExecutor<>(
            context,
            store,
            new StorageOperationHandler(context, store, logged, continuous),
            destroyAuthoriser);
    this.loggedCommands =
        new LoggedVolumeCommandHandler(store, operations, logged, destroyAuthoriser);
    this.multiVolumeSnapshots = new MultiVolumeSnapshotService(context, store, logged);
    this.targets = new RestoreTargetService(context);
  }

  /** Returns the record with this server's own device and log filled in. */
  private VolumeRecord ownRecord(ServerContext context, SignedContent signed)
      throws BackstayException {
    VolumeRecord record = context.recordVerifier().verify(signed);
    String self = context.config().name();
    if (record.storages().contains(self)) return record.withDevicesOfStorage(self);
    // Accept the record anyway: a plain volume's source has moved to another storage server.
    if (record.kind() == VolumeKind.PLAIN && store.get(record.volume()).record().isPresent())
      return record;
    throw ErrorCode.VERSION_CONFLICT
        .exception("the record is for a different volume or storage server")
        .attempted("use a record for %s on %s".formatted(record.volume(), self))
        .found("a record for %s on %s".formatted(record.volume(), record.storages()));
  }

  @Override
  public void start() throws IOException {
    SavedHoldClock.restore(context.directory(), memories.bootId(), context.holdClock());
    store.loadAll();
    context.crashLoopBreaker().load();
    context.pathClaims().replaceAll(pathClaims());
    logged.attachments().start();
    logged.start();
    targets.pruneOldRecords();
    vms.recoverAtStartup(this::records);
    operations.resume();
    if (!vms.equals(VmHost.NONE)) continuous.start();
  }

  private Optional<CapturedVolume> capturedVolume(String name) {
    StorageVolumeMetadata volume = store.get(name);
    boolean isBackupRunning =
        volume.ledger().runningKinds().stream()
            .anyMatch(
                kind -> kind == OperationKind.FULL_BACKUP || kind == OperationKind.HASH_BACKUP);
    Optional<CapturedVolume.StampedPoint> backup =
        volume
            .backup()
            .flatMap(last ->
                last.time()
                    .map(time -> new CapturedVolume.StampedPoint(last.gid(), time, last.stamp())));
    return volume
        .record()
        .map(record ->
            new CapturedVolume(record, volume.signed().orElseThrow(), backup, isBackupRunning));
  }

  private List<VolumeRecord> records() {
    return store.all().stream().flatMap(volume -> volume.record().stream()).toList();
  }

  private List<PathClaim> pathClaims() throws IOException {
    List<PathClaim> uses = new ArrayList<>();
    for (VolumeRecord record : records()) uses.addAll(paths.claims(record));
    return uses;
  }

  @Override
  public void registerMetrics(MeterRegistry registry) {
    LogMetrics logs = new LogMetrics(registry, context.env());
    Runnable ofVms = vms.registerMetrics(registry);
    Runnable ofCaptures = continuous.registerMetrics(registry);
    Runnable ofDevices = logged.attachments().registerMetrics(registry);
    operations.registerMetrics(
        registry,
        () -> {
          logged.sampleGrowth();
          ofVms.run();
          ofCaptures.run();
          ofDevices.run();
          logs.update(logged.allLogInfo());
        });
  }

  @Override
  public List<CrashStatus.DelayedWork> delayedWork() {
    return context.crashLoopBreaker().delayedWork();
  }

  @Override
  public void stop() throws InterruptedException {
    context.crashLoopBreaker().recordCleanShutdown();
    operations.suspendAllOperations();
    logged.attachments().stop();
    logged.stop();
    vms.stop();
    continuous.stop();
  }

  @Override
  public Reply handle(Peer peer, Command command)
      throws BackstayException, IOException, InterruptedException {
    authoriser.authorise(peer, command);
    return switch (command) {
      case Command.ForVolumeServers operation -> operations.handle(operation);
      case Command.ListVolumes list -> volumes(list);
      case VmCommand.ListCaptures list -> continuous.status(list.recheck());
      case VmCommand vm -> vms.handle(vm);
      case Command.ExamineDevice examine -> examineDevice(examine);
      case Command.ExamineRestoreTarget target -> targets.examineTarget(target);
      case Command.ForLoggedVolume change ->
          loggedCommands.handle(change, () -> volumes(new Command.ListVolumes(change.volume())));

      case MultiVolumeSnapshotCommand step -> multiVolumeSnapshots.handle(step);
      case ComputeRangeHashes hash -> logged.hasher(hash.volume()).hash(hash, context.bufferPool());
      case ComputeSourceHashes hash -> hashSource(hash);
      case DqliteRecoveryCommand dqlite ->
          new DqliteRecoveryService(
                  context.config().name(),
                  context.grantVerifier(),
                  new PathAuthoriser(context)::isAnyMatchingPathApproved)
              .handle(dqlite);
      case Command.FindDefaultPaths find -> logged.managedLocation(find.volume());
      case Command.Kick kick -> {
        logged.kick(kick.volume());
        yield new Reply.Done();
      }
      default ->
          throw ErrorCode.UNSUPPORTED.exception(
              "a storage server does not support " + command.getClass().getSimpleName());
    };
  }

  private SourceHashes hashSource(ComputeSourceHashes wanted)
      throws BackstayException, IOException, InterruptedException {
    StorageVolumeMetadata volume = store.get(wanted.volume());
    boolean isPlain =
        volume.record().filter(record -> record.kind() == VolumeKind.PLAIN).isPresent();
    return isPlain
        ? new PlainVolumeHasher(context, paths).hash(volume, wanted)
        : logged.hasher(wanted.volume()).hash(wanted, context.bufferPool());
  }

  /** Asks libvirt once for all VM disks, because a call for each would take too long. */
  private Reply.Volumes volumes(Command.ListVolumes list) throws IOException, InterruptedException {
    Map<String, ReportedProblem> ofDisks =
        vms.findDiskProblems(
            records().stream()
                .filter(record -> list.includesVolume(record.volume()) && isVmDisk(record))
                .toList());
    Map<String, AttachmentStatus> attached = logged.attachments().status(list::includesVolume);
    return new Reply.Volumes(
        store.all().stream()
            .filter(volume -> list.includesVolume(volume.volume()))
            .map(volume -> info(volume, ofDisks, attached))
            .toList());
  }

  private static boolean isVmDisk(VolumeRecord record) {
    return VmDisk.parsePseudoPath(record.device()).isPresent();
  }

  private Reply.VolumeInfo info(
      StorageVolumeMetadata volume,
      Map<String, ReportedProblem> ofDisks,
      Map<String, AttachmentStatus> attached) {
    Optional<VolumeRecord> record = volume.record();
    return new Reply.VolumeInfo(
        volume.volume(),
        record.map(VolumeRecord::kind).orElse(VolumeKind.PLAIN),
        logged.sizeBytes(volume.volume()).or(() -> record.map(VolumeRecord::sizeBytes)).orElse(0L),
        volume.state().name(),
        record.map(VolumeRecord::version).orElse(0L),
        volume.ledger().epoch(),
        operations.runningKinds(volume.volume()).stream().map(kind -> kind.externalName()).toList(),
        restoreProblem(volume)
            .or(() -> deletionProblem(volume.volume()))
            .or(() -> Optional.ofNullable(ofDisks.get(volume.volume())))
            .or(() ->
                record.filter(volumeRecord -> !isVmDisk(volumeRecord)).flatMap(paths::findProblem))
            .or(() -> logged.findProblem(volume.volume()))
            .stream()
            .toList(),
        logged.logInfo(volume.volume()),
        Optional.empty(),
        Optional.empty(),
        Optional.ofNullable(attached.get(volume.volume())));
  }

  /** Reports deleted files of a served volume. They exist only while the server keeps them open. */
  private Optional<ReportedProblem> deletionProblem(String volume) {
    return logged
        .findProblem(volume)
        .filter(problem -> problem.kind() == ReportedProblem.Kind.FILE_DELETED);
  }

  private Reply.DeviceFound examineDevice(Command.ExamineDevice wanted)
      throws BackstayException, IOException {
    String path = wanted.path();
    try {
      DeviceInfo info = context.devices().examine(path);
      if (info.kind() == DeviceInfo.Kind.ABSENT)
        return new Reply.DeviceFound(info, SourceIdentity.UNKNOWN, Optional.empty());
      Optional<String> user =
          wanted.volume().isPresent()
              ? context
                  .pathClaims()
                  .findConflict(
                      new PathClaim(PathClaim.PathUsage.SOURCE, wanted.volume().get(), path))
                  .map(PathClaimRegistry.Conflict::user)
              : Optional.empty();
      return new Reply.DeviceFound(info, identity(path), user);
    } catch (IOException e) {
      throw PathErrors.throwIfPermanent(e, "look at " + path);
    }
  }

  /** If this server replaced a deleted file, the replacement inherits that file's identity. */
  private SourceIdentity identity(String path) throws IOException {
    Optional<SourceIdentity> known = logged.rescuer().replacedIdentity(path);
    return known.isPresent() ? known.get() : SourceIdentity.read(context.devices(), path);
  }

  /** The problem reported if an unfinished in-place restore keeps the volume offline. */
  private Optional<ReportedProblem> restoreProblem(StorageVolumeMetadata volume) {
    if (volume.state() != StorageVolumeMetadata.State.RESTORING) return Optional.empty();
    boolean runs = operations.runningKinds(volume.volume()).contains(OperationKind.RESTORE_SOURCE);
    return Optional.of(
        runs
            ? new ReportedProblem(
                ReportedProblem.Kind.RESTORING,
                "the volume is not served while it is being restored in place")
            : new ReportedProblem(
                ReportedProblem.Kind.RESTORE_UNFINISHED,
                "the volume is not being served because its in-place restore did not finish"));
  }

  /** Receives an image and restores it to a path on this host. */
  @Override
  public void handleTransfer(Channel channel, Message opening)
      throws BackstayException, IOException, InterruptedException {
    if (!(opening instanceof Message.OpenTarget open)) {
      throw ErrorCode.UNSUPPORTED.exception(
          "a storage server does not accept a " + opening.getClass().getSimpleName());
    }
    PeerRoleAuthoriser.require(channel.peer(), "write a restore target", Role.ARCHIVE);
    authoriser.requireAssignedToVolume(channel.peer(), open.volume());
    RestoreTargetRequest targetRequest =
        new RestoreTargetRequest(
            open.operation(),
            open.volume(),
            open.gid(),
            open.sizeBytes(),
            open.path(),
            open.overwrite(),
            open.grant());
    try (RestoreTargetWriter target = targets.openTargetWriter(targetRequest)) {
      Message.Committed committed =
          new Message.Committed(open.gid(), context.env().now(), Point.ConsistencyProof.FROZEN);
      if (target.isComplete()) {
        channel.send(Frame.of(new Message.ImageResume(open.sizeBytes(), Optional.of(committed))));
        return;
      }
      new ImageReceiver(context.env(), context.bufferPool(), context.config().transfers())
          .receive(channel, target, target.resumeOffset(), open.sizeBytes());
      target.finish();
      channel.send(Frame.of(committed));
    } catch (NoSpaceException e) {
      throw RestoreDiskFullErrors.noSpace(context.devices(), targetRequest, e);
    } catch (UncheckedIOException e) {
      throw e.getCause();
    }
  }
}
