package io.backstay.archive;

import io.backstay.archive.bucket.BucketMetrics;
import io.backstay.archive.bucket.BucketRegistry;
import io.backstay.archive.encryption.EncryptedDirectory;
import io.backstay.archive.export.PointExportRegistry;
import io.backstay.archive.export.VmRestoreReadService;
import io.backstay.archive.files.FileDownloadService;
import io.backstay.archive.images.ArchiveVolumeMetadata;
import io.backstay.archive.images.ImageCompactor;
import io.backstay.archive.images.SharedSpaceMeter;
import io.backstay.archive.ingest.DiffIngest;
import io.backstay.archive.ingest.ImageIngestService;
import io.backstay.archive.ingest.SessionNegotiator;
import io.backstay.archive.points.ArchiveContext;
import io.backstay.archive.points.BundleMaintainer;
import io.backstay.archive.points.DamageAssessor;
import io.backstay.archive.points.DiffStoreRegistry;
import io.backstay.archive.points.PointResolver;
import io.backstay.archive.points.StaleVolumeDetector;
import io.backstay.archive.retention.DeletePointTask;
import io.backstay.archive.retention.VolumeTrash;
import io.backstay.archive.scrub.Scrubber;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.Hold;
import io.backstay.model.Point;
import io.backstay.model.Role;
import io.backstay.model.VmBackupReadPermission;
import io.backstay.model.VmDisk;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.nbd.ExportPublisher;
import io.backstay.operation.OperationExecutor;
import io.backstay.operation.VolumeMetadataStore;
import io.backstay.platform.PeriodicTask;
import io.backstay.platform.SharedMemoryStore;
import io.backstay.pool.Pool;
import io.backstay.server.CommandAuthoriser;
import io.backstay.server.DestroyAuthoriser;
import io.backstay.server.EpochValidator;
import io.backstay.server.RoleService;
import io.backstay.server.SavedHoldClock;
import io.backstay.server.ServerContext;
import io.backstay.target.RestoreTargetService;
import io.backstay.wire.BucketCommand;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Channel;
import io.backstay.wire.Command;
import io.backstay.wire.CrashStatus;
import io.backstay.wire.FindNewestCut;
import io.backstay.wire.Message;
import io.backstay.wire.NewestCut;
import io.backstay.wire.Peer;
import io.backstay.wire.PoolCommand;
import io.backstay.wire.ReadBlocksForHeal;
import io.backstay.wire.Reply;
import io.backstay.wire.ReportedProblem;
import io.backstay.wire.SampleLastArchivedWrites;
import io.backstay.wire.VmRestoreReadCommand;
import io.backstay.wire.VolumeSpaceUsage;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.MultiGauge;
import io.micrometer.core.instrument.Tags;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.ToDoubleFunction;

/**
 * The archive role. {@link ImageIngestService} receives images, and a single metadata write turns
 * an image into a point. {@link RestoreAttempt} restores points. All operations start through
 * {@link ArchiveOperations}.
 */
public final class ArchiveService implements RoleService {
  private final ServerContext context;
  private final VolumeMetadataStore<ArchiveVolumeMetadata> store;
  private final CommandAuthoriser rights;
  private final ImageIngestService ingestService;
  private final DiffStoreRegistry diffStores;
  private final StaleVolumeDetector staleVolumes;
  private final TrashPurger trashPurger;
  private final Scrubber scrubber;
  private final ImageCompactor compactor;
  private final SharedSpaceMeter sharedSpaceMeter;
  private final BucketRegistry buckets;
  private final DiffIngest diffs;
  private final BundleMaintainer bundler;
  private final PointResolver points;
  private final PointCommandHandler pointCommands;
  private final ArchiveOperations role;
  private final OperationExecutor<ArchiveVolumeMetadata> operations;
  private final RestoreTargetService targets;
  private final PeriodicTask restoreExpiry;
  private final Optional<PointExportRegistry> exports;
  private final Optional<FileDownloadService> files;
  private final VmRestoreReadService remoteReads;
  private final Optional<SharedMemoryStore> memories;

  /** Creates an archive that serves no exports. */
  public ArchiveService(ServerContext context) throws IOException {
    this(context, Optional.empty());
  }

  /**
   * @param memories this host's shared memory, used for its boot id
   * @param endpoint serves the exports to clients
   */
  public ArchiveService(ServerContext context, SharedMemoryStore memories, ExportPublisher endpoint)
      throws IOException {
    this(context, Optional.of(new ExportContext(memories, endpoint, Optional.empty())));
  }

  /** Creates an archive that also sends the files in its points. */
  public ArchiveService(
      ServerContext context,
      SharedMemoryStore memories,
      ExportPublisher endpoint,
      FileDownloadService.HostServices host)
      throws IOException {
    this(context, Optional.of(new ExportContext(memories, endpoint, Optional.of(host))));
  }

  private record ExportContext(
      SharedMemoryStore memories,
      ExportPublisher endpoint,
      Optional<FileDownloadService.HostServices> host) {}

  private ArchiveService(ServerContext context, Optional<ExportContext> exportContext)
      throws IOException {
    this.context = context;
    this.store =
        new VolumeMetadataStore<>(
            context.dataDirectory(),
            PooledArchive.indexCacheDirectory(context),
            ArchiveVolumeMetadata.class,
            ArchiveVolumeMetadata::empty);
    this.rights = new CommandAuthoriser(context.servers(), volume -> store.get(volume).record());
    this.diffStores = new DiffStoreRegistry(store, context.env());
    this.bundler = new BundleMaintainer(context, diffStores);
    this.targets = new RestoreTargetService(context);
    this.restoreExpiry =
        new PeriodicTask(
            context.env(),
            "delete old restores",
            Duration.ofHours(1),
            targets::deleteExpiredConsoleFiles);
    this.points = new PointResolver(store, diffStores);
    this.staleVolumes = new StaleVolumeDetector(context, store, diffStores, points);
    this.diffs = new DiffIngest(context, store, diffStores, points, staleVolumes);
    this.ingestService = new ImageIngestService(context, store, diffStores, points);
    this.pointCommands = new PointCommandHandler(context, store, diffStores, points);
    VolumeTrash deleted = new VolumeTrash(context, store, diffStores, points);
    this.scrubber = new Scrubber(new ArchiveContext(context, store, diffStores, points));
    this.compactor = new ImageCompactor(context, store, diffStores.imageStore());
    this.sharedSpaceMeter = new SharedSpaceMeter(store, diffStores.imageStore());
    this.buckets = new BucketRegistry(new ArchiveContext(context, store, diffStores, points));
    this.role =
        new ArchiveOperations(
            context,
            store,
            ingestService,
            targets,
            diffStores,
            points,
            staleVolumes,
            deleted,
            scrubber,
            buckets);
    this.operations =
        new OperationExecutor<>(context, store, role, new DestroyAuthoriser(context.servers()));
    this.trashPurger = new TrashPurger(context, store, deleted, operations);
    this.remoteReads =
        new VmRestoreReadService(new ArchivePointProvider(context, store, points), context.env());
    this.memories = exportContext.map(ExportContext::memories);
    this.exports =
        exportContext.isEmpty() ? Optional.empty() : Optional.of(exports(exportContext.get()));
    this.files =
        exportContext
            .flatMap(ExportContext::host)
            .map(host ->
                new FileDownloadService(
                    context,
                    host,
                    exports.orElseThrow(),
                    new ArchivePointProvider(context, store, points),
                    points::open));
  }

  private PointExportRegistry exports(ExportContext exportContext) throws IOException {
    // Exports open their files by path, and their changes are not encrypted.
    return new PointExportRegistry(
        EncryptedDirectory.bypass(context.directory()),
        context.devices(),
        exportContext.memories(),
        context.env(),
        exportContext.endpoint(),
        context.crashLoopBreaker(),
        new ArchivePointProvider(context, store, points));
  }

  /** For simulations, whose histories are too short to fill a bundle of the normal size. */
  public ArchiveService withDiffsPerBundle(int count) {
    diffStores.setDiffsPerBundle(count);
    return this;
  }

  @Override
  public void start() throws IOException {
    start(Optional.empty());
  }

  /**
   * @param pool the pool that holds the volumes, so that the scrub also checks its parity
   */
  void start(Optional<Pool> pool) throws IOException {
    if (memories.isPresent())
      SavedHoldClock.restore(context.directory(), memories.get().bootId(), context.holdClock());
    store.loadAll();
    context.crashLoopBreaker().load();
    context.pathClaims().replaceAll(List.of());
    targets.pruneOldRecords();
    restoreExpiry.start();
    diffStores.openAllAtStartup();
    for (ArchiveVolumeMetadata volume : store.all()) points.checkFilesIfDue(volume.volume());
    if (exports.isPresent()) exports.get().recoverAtStartup();
    if (files.isPresent()) files.get().start();
    remoteReads.releaseHoldsAtStartup();
    scrubber.start(pool);
    sharedSpaceMeter.start();
    compactor.start();
    buckets.start();
    operations.resume();
    staleVolumes.start();
    bundler.start();
    trashPurger.start();
  }

  @Override
  public void beforeHistorySwitch(CatalogView view) throws BackstayException, IOException {
    staleVolumes.quarantine(view);
  }

  @Override
  public void registerMetrics(MeterRegistry registry) {
    MultiGauge points =
        MultiGauge.builder("backstay.volume.newest.point.time")
            .description("time of the newest restorable point")
            .baseUnit("seconds")
            .register(registry);
    MultiGauge ages =
        MultiGauge.builder("backstay.restorable.age")
            .description(
                "age of the volume's newest restorable state on this archive, unless it is retired")
            .baseUnit("seconds")
            .register(registry);
    MultiGauge stored =
        MultiGauge.builder("backstay.volume.stored")
            .description("disk space used by the volume's images and diffs")
            .baseUnit("bytes")
            .register(registry);
    MultiGauge protectedData =
        MultiGauge.builder("backstay.volume.protected")
            .description("the volume's images before compression and sharing, plus its diffs")
            .baseUnit("bytes")
            .register(registry);
    MultiGauge shared =
        MultiGauge.builder("backstay.volume.shared")
            .description("size of the files that the volume's images share with other images")
            .baseUnit("bytes")
            .register(registry);
    MultiGauge uncompacted =
        MultiGauge.builder("backstay.volume.uncompacted")
            .description(
                "size of the volume's sections that are waiting for compression or sharing")
            .baseUnit("bytes")
            .register(registry);
    MultiGauge proven =
        MultiGauge.builder("backstay.proven.age")
            .description("age of the newest point that was compared with the source")
            .baseUnit("seconds")
            .register(registry);
    Runnable scrubs = scrubber.registerMetrics(registry);
    BucketMetrics ofBuckets = new BucketMetrics(buckets, registry);
    operations.registerMetrics(
        registry,
        () -> {
          scrubs.run();
          ofBuckets.refresh();
          proven.register(verifiedAges(), true);
          points.register(rows(_ -> true, point -> point.time().getEpochSecond()), true);
          // Computed on each request, because ages keep growing between refreshes.
          ages.register(rows(record -> record.retired().isEmpty(), this::ageSeconds), true);
          stored.register(sizeRows(pointCommands::storedBytes), true);
          protectedData.register(spaceRows(VolumeSpaceUsage::protectedBytes), true);
          shared.register(spaceRows(VolumeSpaceUsage::sharedBytes), true);
          uncompacted.register(sizeRows(pointCommands::uncompactedBytes), true);
        });
  }

  /** A point's age. It stops growing while the volume is known to have no writes. */
  private double ageSeconds(Point point) {
    return secondsSince(point.unchangedUntil());
  }

  private double secondsSince(Instant then) {
    return Math.max(0, Duration.between(then, context.env().now()).toMillis() / 1000.0);
  }

  private List<MultiGauge.Row<?>> rows(
      Predicate<VolumeRecord> which, ToDoubleFunction<Point> value) {
    List<MultiGauge.Row<?>> rows = new ArrayList<>();
    for (ArchiveVolumeMetadata volume : store.all()) {
      if (volume.isDeleted() || volume.record().filter(which).isEmpty()) continue;
      Tags tags = Tags.of("volume", volume.volume());
      pointCommands
          .newest(volume)
          .ifPresent(point -> rows.add(MultiGauge.Row.of(tags, point, value)));
    }
    return rows;
  }

  private List<MultiGauge.Row<?>> verifiedAges() {
    List<MultiGauge.Row<?>> rows = new ArrayList<>();
    for (ArchiveVolumeMetadata volume : store.all())
      DamageAssessor.newestVerifiedPointTime(volume)
          .ifPresent(time ->
              rows.add(
                  MultiGauge.Row.of(Tags.of("volume", volume.volume()), time, this::secondsSince)));
    return rows;
  }

  private List<MultiGauge.Row<?>> spaceRows(Function<VolumeSpaceUsage, Long> size) {
    return sizeRows(volume -> pointCommands.space(volume).map(size));
  }

  private List<MultiGauge.Row<?>> sizeRows(Function<ArchiveVolumeMetadata, Optional<Long>> size) {
    List<MultiGauge.Row<?>> rows = new ArrayList<>();
    for (ArchiveVolumeMetadata volume : store.all()) {
      Tags tags = Tags.of("volume", volume.volume());
      size.apply(volume).ifPresent(bytes -> rows.add(MultiGauge.Row.of(tags, bytes)));
    }
    return rows;
  }

  @Override
  public List<CrashStatus.DelayedWork> delayedWork() {
    return context.crashLoopBreaker().delayedWork();
  }

  @Override
  public void stop() throws InterruptedException {
    restoreExpiry.stop();
    context.crashLoopBreaker().recordCleanShutdown();
    staleVolumes.stop();
    trashPurger.stop();
    files.ifPresent(FileDownloadService::stop);
    remoteReads.stop();
    if (exports.isPresent()) exports.get().stop();
    operations.suspendAllOperations();
    scrubber.stop();
    sharedSpaceMeter.stop();
    compactor.stop();
    buckets.stop();
    for (ArchiveVolumeMetadata volume : store.all())
      ingestService.stopTransferAndWait(volume.volume());
    bundler.stop();
    diffStores.stop();
  }

  /**
   * Another archive may release only its own holds, and a proxy may hold points only for
   * replications.
   */
  private static String holder(Peer peer, String operation) throws BackstayException {
    if (peer.role() == Role.ARCHIVE) return peer.name() + "/" + operation;
    if (peer.role() != Role.PROXY || Hold.isReplicaHoldId(operation)) return operation;
    throw ErrorCode.NOT_AUTHORISED
        .exception("a proxy may hold points only for replication")
        .attempted("hold a point")
        .found("%s for %s".formatted(peer.name(), operation));
  }

  @Override
  public Reply handle(Peer peer, Command command)
      throws BackstayException, IOException, InterruptedException {
    rights.authorise(peer, command);
    if (PoolCommandHandler.canHandle(command))
      throw new BackstayException(PoolCommand.noPoolError(context.config().name()));
    while (true) {
      try {
        return execute(peer, command);
      } catch (DiffStoreRegistry.StillOpeningException e) {
        if (!e.awaitRename()) throw e.error();
      }
    }
  }

  private Reply execute(Peer peer, Command command)
      throws BackstayException, IOException, InterruptedException {
    return switch (command) {
      case Command.ForVolumeServers operation -> operations.handle(operation);
      case Command.ListVolumes list ->
          new Reply.Volumes(
              store.all().stream()
                  .filter(volume -> list.includesVolume(volume.volume()))
                  .map(this::info)
                  .toList(),
              buckets.bucketInfos(list::includesVolume));
      case BucketCommand aboutBucket -> buckets.handle(aboutBucket);
      case Command.ListPoints list -> pointCommands.list(list);
      case VmRestoreReadCommand remoteRead -> serveRemoteRead(peer, remoteRead);
      case Command.SummarizePoints sum -> pointCommands.summarize(sum);
      case Command.OutlinePointCoverage outline -> pointCommands.outline(outline);
      case Command.ExamineRestoreTarget target -> targets.examineTarget(target);
      case Command.FindRestoreRoot(long sizeBytes) -> targets.findRestoreRoot(sizeBytes);
      case Command.PreviewRetention plan -> role.previewRetention(plan);
      case Command.PreviewPointRemoval plan -> role.planRemoval(plan);
      case Command.TakeHold hold -> {
        pointCommands.takeHold(
            new Command.TakeHold(
                holder(peer, hold.operation()), hold.volume(), hold.gid(), hold.keep()),
            peer.role());
        yield new Reply.Done();
      }
      case Command.ReleaseHold release -> {
        String holder = holder(peer, release.operation());
        store.update(release.volume(), before -> before.withoutHold(holder));
        yield new Reply.Done();
      }
      case Command.SetMergeProtection keep -> {
        pointCommands.setKept(keep);
        yield new Reply.Done();
      }
      case Command.UndeletePoint undelete -> {
        store.updateOrRefuse(
            undelete.volume(), before -> DeletePointTask.undelete(before, undelete.gid()));
        yield new Reply.Done();
      }
      case ReadBlocksForHeal read -> new HealReadService(store, diffStores, points).read(read);
      case Command.NegotiateLogSession agree ->
          new SessionNegotiator(store, diffStores, new EpochValidator(context.servers()))
              .negotiate(peer, agree);
      case SampleLastArchivedWrites find ->
          new LastWriteFinder(diffStores, points).find(find.volume());
      case FindNewestCut find -> new NewestCut(diffStores.newestCut(find.volume(), find.session()));
      case Command.OpenExport open -> new Reply.Exports(List.of(exports().openExport(open)));
      case Command.CloseExport close -> {
        exports().close(close);
        yield new Reply.Done();
      }
      case Command.ListExports list -> new Reply.Exports(exports().list(list.volume()));
      default ->
          throw ErrorCode.UNSUPPORTED.exception(
              "an archive does not support " + command.getClass().getSimpleName());
    };
  }

  private Reply serveRemoteRead(Peer peer, VmRestoreReadCommand remoteRead)
      throws BackstayException, IOException, InterruptedException {
    VmBackupReadPermission access = context.grantVerifier().verifyVmAccess(remoteRead.access());
    // The catalog decides whose volume it is, because a replica's record may be outdated.
    if (access.storage().isEmpty()) rights.requireAssignedToVolume(peer, remoteRead.volume());
    access.requireAllowed(peer.name(), remoteRead.volume(), peer.name());
    if (store
        .get(remoteRead.volume())
        .record()
        .flatMap(record -> VmDisk.parsePseudoPath(record.device()))
        .isEmpty())
      throw ErrorCode.UNKNOWN_VOLUME.exception(
          "no VM disk %s is kept here".formatted(remoteRead.volume()));
    return switch (remoteRead) {
      case VmRestoreReadCommand.ListRemotePoints list -> pointCommands.list(list.list());
      case VmRestoreReadCommand.ReadRemoteBytes read -> remoteReads.read(read);
      case VmRestoreReadCommand.FindRemoteExtent map -> remoteReads.mapExtent(map);
    };
  }

  private PointExportRegistry exports() throws BackstayException {
    return exports.orElseThrow(
        () -> ErrorCode.UNSUPPORTED.exception("this archive does not serve exports"));
  }

  private Reply.VolumeInfo info(ArchiveVolumeMetadata volume) {
    List<String> running =
        new ArrayList<>(
            operations.runningKinds(volume.volume()).stream()
                .map(kind -> kind.externalName())
                .toList());
    if (ingestService.hasActiveTransfer(volume.volume())) running.add("receiving");
    points.checkFilesIfDue(volume.volume());
    DamageAssessor known = new DamageAssessor(context.config().name(), points, diffStores);
    List<ReportedProblem> problems = new ArrayList<>(known.problems(volume));
    exports
        .flatMap(served -> served.findProblemForVolume(volume.volume()))
        .ifPresent(problems::add);
    Optional<Point> newest = pointCommands.newest(volume);
    return new Reply.VolumeInfo(
        volume.volume(),
        volume.record().map(VolumeRecord::kind).orElse(VolumeKind.PLAIN),
        volume.record().map(VolumeRecord::sizeBytes).orElse(0L),
        volume.state().name(),
        volume.record().map(VolumeRecord::version).orElse(0L),
        volume.ledger().epoch(),
        running,
        problems,
        Optional.empty(),
        Optional.empty(),
        Optional.of(
            new Reply.ArchiveVolumeInfo(
                newest,
                newest
                    .filter(point -> point.proof() == Point.ConsistencyProof.CONTINUOUS)
                    .flatMap(_ -> pointCommands.lastBackupTime(volume)),
                pointCommands.chainInfo(volume),
                pointCommands.storedBytes(volume),
                pointCommands.space(volume),
                DamageAssessor.newestVerifiedPointTime(volume),
                known.damageAffectingNewPoints(volume),
                pointCommands.listDeleted(volume),
                volume.retentionInfo(context.env().now()),
                scrubber.scrubInfoOfVolume(volume))));
  }

  /** Receives an image or diffs, or sends a point to the volume's storage server. */
  @Override
  public void handleTransfer(Channel channel, Message opening)
      throws BackstayException, IOException, InterruptedException {
    try {
      transfer(channel, opening);
    } catch (DiffStoreRegistry.StillOpeningException e) {
      throw e.error();
    }
  }

  private void transfer(Channel channel, Message opening)
      throws BackstayException, IOException, InterruptedException {
    switch (opening) {
      case Message.OpenImage open -> {
        ingestService.serve(channel, open);
        diffStores.writeNotesAndPruneFiles(open.volume());
      }
      case Message.OpenWdiffs open -> diffs.serve(channel, open);
      case Message.OpenPoint open ->
          new InPlaceRestoreSender(context, store, points).send(channel, open);
      case Message.OpenFiles open when files.isPresent() -> files.get().serve(channel, open);
      default ->
          throw ErrorCode.UNSUPPORTED.exception(
              "an archive does not accept a " + opening.getClass().getSimpleName());
    }
  }
}
