package io.backstay.archive.bucket;

import io.backstay.archive.images.ArchiveVolumeMetadata;
import io.backstay.archive.points.ArchiveContext;
import io.backstay.archive.points.RansomwareAlert;
import io.backstay.archive.retention.VmDiskRetentionAligner;
import io.backstay.bucket.BucketCapabilityProbe;
import io.backstay.bucket.BucketEncryptionKey;
import io.backstay.bucket.BucketException;
import io.backstay.bucket.BucketIdentityObject;
import io.backstay.bucket.EncryptedBucket;
import io.backstay.bucket.ObjectStore;
import io.backstay.bucket.PieceBufferPool;
import io.backstay.bucket.PointUploads;
import io.backstay.bucket.StoredPoint;
import io.backstay.model.BackstayException;
import io.backstay.model.BucketAddress;
import io.backstay.model.BucketSettings;
import io.backstay.model.Bytes;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.Names;
import io.backstay.model.Point;
import io.backstay.model.PointBuilder;
import io.backstay.model.PointRemovalDecision;
import io.backstay.model.PointRemovalPreview;
import io.backstay.model.RetentionPolicy;
import io.backstay.model.VolumeRecord;
import io.backstay.platform.CloseableLock;
import io.backstay.server.CatalogCopy;
import io.backstay.server.RemoteServerClient;
import io.backstay.server.ServerContext;
import io.backstay.wire.BucketCommand;
import io.backstay.wire.BucketInfo;
import io.backstay.wire.Cbor;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.SharedRetentionLookup;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/**
 * The buckets that an archive uses. An operator sends their settings, which the archive keeps in
 * its own directory. {@link BucketTaskRunner} does the work of runs, and a {@link BucketMonitor}
 * looks after each bucket in between.
 */
public final class BucketRegistry {
  private static final String DIRECTORY = "buckets";
  private static final String SETTINGS = "settings";

  /** What a bucket needs from the rest of the archive. */
  interface ArchiveServices {
    ObjectStore openObjectStore(BucketSettings settings);

    /** The id of the group's current history; empty until the archive has reached the catalog. */
    Optional<String> groupHistoryId();

    KitAndCatalogUploader.SourceFile kitFile();

    /** The other volumes of this volume's VM. */
    List<VolumeRecord> siblingsOf(String volume);

    Optional<KitAndCatalogUploader.SourceFile> catalogCopyFile()
        throws IOException, InterruptedException;
  }

  private final ArchiveContext archive;
  private final ServerContext context;
  private final PieceBufferPool pieceBufferPool;
  private final AsyncBucketCommandRunner slowCommands;
  private final CloseableLock changeLock = new CloseableLock();
  private final Map<String, BucketMonitor> byName = new ConcurrentSkipListMap<>();
  private volatile Optional<BucketCommand.ConfigureBuckets> configured = Optional.empty();

  public BucketRegistry(ArchiveContext archive) {
    this.archive = archive;
    this.context = archive.context();
    this.pieceBufferPool = new PieceBufferPool(context.devices()::allocateBuffer);
    this.slowCommands = new AsyncBucketCommandRunner(context.env());
  }

  /** Loads the settings. An archive without buckets creates no files for them. */
  public void start() throws IOException {
    if (!context.directory().exists(DIRECTORY)) return;
    Optional<BucketCommand.ConfigureBuckets> stored =
        files().read(SETTINGS, BucketCommand.ConfigureBuckets.class);
    if (stored.isPresent()) attach(stored.get());
  }

  public void stop() {
    byName.values().forEach(BucketMonitor::stop);
  }

  public boolean isEmpty() {
    return byName.isEmpty();
  }

  /**
   * @param which selects the volumes to report
   */
  public List<BucketInfo> bucketInfos(Predicate<String> which) {
    return byName.values().stream().map(monitor -> monitor.info(which)).toList();
  }

  private StateFileStore files() throws IOException {
    return new StateFileStore(context.directory()).child(DIRECTORY);
  }

  PieceBufferPool pieceBufferPool() {
    return pieceBufferPool;
  }

  BucketMonitor monitorOf(String name) throws BackstayException {
    BucketMonitor monitor = byName.get(name);
    if (monitor != null) return monitor;
    throw ErrorCode.UNKNOWN_SERVER
        .exception("%s does not use a bucket named '%s'".formatted(context.config().name(), name))
        .next("to see which archives use which buckets: backstay bucket status");
  }

  AttachedBucket require(String name) throws BackstayException {
    return monitorOf(name).attached();
  }

  /** The catalog's record also serves an archive that has lost the volume. */
  VolumeRecord volumeRecord(String volume)
      throws BackstayException, IOException, InterruptedException {
    Optional<VolumeRecord> here = archive.store().get(volume).record();
    if (here.isPresent()) return here.get();
    return Optional.ofNullable(context.servers().fetchCatalog().volumes().get(volume))
        .orElseThrow(
            () -> ErrorCode.UNKNOWN_VOLUME.exception("there is no volume '%s'".formatted(volume)));
  }

  public Reply handle(BucketCommand command)
      throws BackstayException, IOException, InterruptedException {
    return switch (command) {
      case BucketCommand.ProbeAndClaimBucket(BucketSettings settings) ->
          slowCommands.execute(command, settings.name(), () -> probe(settings));
      case BucketCommand.FindEncryptionKeyIds identify ->
          slowCommands.execute(command, identify.address().toString(), () -> identify(identify));
      case BucketCommand.ConfigureBuckets use -> applySettings(use);
      case BucketCommand.StartBucketContentCheck check -> {
        if (check.acknowledge())
          require(check.bucket()).acknowledgeHiddenObjects(context.env().now());
        monitorOf(check.bucket()).requestCheck();
        yield new Reply.Done();
      }
      case BucketCommand.ListBucketPoints(String bucket, Command.ListPoints list) ->
          slowCommands.execute(command, bucket, () -> list(require(bucket), list));
      case BucketCommand.PreviewBucketRetention(String bucket, Command.PreviewRetention plan) ->
          plan(bucket, plan);
    };
  }

  private Reply identify(BucketCommand.FindEncryptionKeyIds wanted) throws IOException {
    try (ObjectStore store =
        ObjectStore.open(wanted.address(), wanted.credentials(), context.env())) {
      return new Reply.EncryptionKeyIds(
          BucketIdentityObject.list(store).stream()
              .map(BucketIdentityObject::keyId)
              .distinct()
              .toList());
    }
  }

  private Reply probe(BucketSettings settings) throws IOException {
    BucketAddress address = settings.address();
    if (address.isDirectory() && context.devices().deviceStack(address.url()).isOnAttachedVolume())
      throw new BucketException(
          ErrorInfo.of(ErrorCode.UNUSABLE_PATH, address + " is on an attached volume")
              .found(
                  "the bucket would be unreadable whenever Backstay is down, or has lost that volume")
              .next("choose a directory on another disk"));
    try (ObjectStore store = ObjectStore.open(address, settings.credentials(), context.env())) {
      new BucketCapabilityProbe(
              new EncryptedBucket(store, new BucketEncryptionKey(settings.key()), context.env()))
          .probeAndWriteMarker(settings.lock());
    }
    return new Reply.Done();
  }

  private Reply applySettings(BucketCommand.ConfigureBuckets use) throws IOException {
    try (var _ = changeLock.acquire()) {
      boolean isSame =
          configured
              .map(old ->
                  old.buckets().equals(use.buckets()) && old.kitDigest().equals(use.kitDigest()))
              .orElse(use.buckets().isEmpty());
      if (isSame) return new Reply.Done();
      files().write(SETTINGS, use);
      attach(use);
      byName.values().forEach(BucketMonitor::requestCheck);
      return new Reply.Done();
    }
  }

  private void attach(BucketCommand.ConfigureBuckets use) throws IOException {
    configured = Optional.of(use);
    Map<String, BucketSettings> wanted =
        use.buckets().stream()
            .collect(Collectors.toMap(BucketSettings::name, settings -> settings));
    for (String name : List.copyOf(byName.keySet())) {
      Bytes key = byName.get(name).attached().settings().key();
      if (!wanted.containsKey(name) || !wanted.get(name).key().equals(key))
        byName.remove(name).stop();
    }
    for (BucketSettings settings : use.buckets()) {
      BucketMonitor known = byName.get(settings.name());
      if (known != null) {
        if (!known.attached().settings().equals(settings)) known.attached().applySettings(settings);
        continue;
      }
      StateFileStore own = files().child(new BucketEncryptionKey(settings.key()).id());
      var monitor =
          new BucketMonitor(
              new AttachedBucket(own, settings, new LocalArchiveServices(), context.env()),
              archive,
              pieceBufferPool);
      byName.put(settings.name(), monitor);
      monitor.start();
    }
  }

  private Reply list(AttachedBucket bucket, Command.ListPoints list)
      throws BackstayException, IOException, InterruptedException {
    VolumeRecord record = volumeRecord(list.volume());
    Optional<SeriesMetadataStore> own = bucket.findSeries(record);
    Map<String, UploadGraph.ChainInfo> needs =
        own.isPresent() ? own.get().readUploads().chainInfos() : Map.of();
    List<Point> all = new ArrayList<>();
    for (PointUploads uploads : bucket.points(record)) {
      StoredPoint point = uploads.first();
      Optional<UploadGraph.ChainInfo> known = Optional.ofNullable(needs.get(point.record().id()));
      // A damaged point stays in the list, so that a verification can find it intact again.
      Optional<Instant> lockedUntil =
          bucket.protectedUntil(known.flatMap(UploadGraph.ChainInfo::lockedUntil));
      all.add(PointBuilder.builder(point.point()).lockedUntil(lockedUntil).build());
    }
    if (list.around().isEmpty()) return list.selectPage(all, all.size());
    int next =
        (int)
            all.stream()
                .takeWhile(point -> !point.latestPossibleTime().isAfter(list.around().get()))
                .count();
    return new Reply.Points(
        all.subList(Math.max(0, next - 1), Math.min(all.size(), next + 1)),
        false,
        Optional.of(all.size()));
  }

  private Reply plan(String bucket, Command.PreviewRetention plan)
      throws BackstayException, IOException, InterruptedException {
    Optional<SeriesMetadataStore> series = require(bucket).findSeries(volumeRecord(plan.volume()));
    if (series.isEmpty()) return new Reply.RemovalDecisionList(PointRemovalPreview.NONE);
    Instant now = context.env().now();
    SeriesState known = series.get().state();
    // A proposed policy is shown alone, without the policies that it would replace.
    SeriesState state =
        plan.policy().isPresent()
            ? SeriesState.initial(
                    known.name(), known.volume(), known.createdVersion(), known.history())
                .withPolicy(plan.policy(), now)
            : known;
    if (plan.shared().isPresent())
      for (RetentionPolicy policy :
          SharedRetentionLookup.withOverlapping(
              context.servers(), plan.shared().get(), plan.volume(), Optional.of(bucket)))
        state = state.withSharedPolicy(policy, now);
    if (state.effectivePolicy().isEmpty())
      return new Reply.RemovalDecisionList(PointRemovalPreview.NONE);
    Optional<RansomwareAlert> rewrite = findRansomwareAlert(plan.volume());
    List<PointRemovalDecision> all =
        series.get().retention(series.get().readUploads(), state, now).decisions();
    return Reply.RemovalDecisionList.from(
        plan.fromGid(),
        rewrite
            .map(found -> all.stream().map(found::overrideDecisionToRetain).toList())
            .orElse(all));
  }

  /** A ransomware alert for one volume of a VM suspends the retention of all its volumes. */
  Optional<RansomwareAlert> findRansomwareAlert(String volume) throws IOException {
    Optional<RansomwareAlert> alert =
        archive.points().findRansomwareAlert(archive.store().get(volume));
    for (ArchiveVolumeMetadata disk : siblingDisks(volume))
      if (alert.isEmpty()) alert = archive.points().findRansomwareAlert(disk);
    return alert;
  }

  private List<ArchiveVolumeMetadata> siblingDisks(String volume) {
    return VmDiskRetentionAligner.siblingDisks(archive.store().get(volume), archive.store().all());
  }

  private final class LocalArchiveServices implements ArchiveServices {
    @Override
    public ObjectStore openObjectStore(BucketSettings settings) {
      return ObjectStore.open(settings.address(), settings.credentials(), context.env());
    }

    @Override
    public Optional<String> groupHistoryId() {
      return stored().map(copy -> copy.records().version().history().id());
    }

    @Override
    public KitAndCatalogUploader.SourceFile kitFile() {
      BucketCommand.ConfigureBuckets use = configured.orElseThrow();
      return new KitAndCatalogUploader.SourceFile(use.kitDigest(), use.kit()::toArray);
    }

    @Override
    public List<VolumeRecord> siblingsOf(String volume) {
      return siblingDisks(volume).stream()
          .filter(disk -> !Names.isQuarantined(disk.volume()))
          .flatMap(disk -> disk.record().stream())
          .toList();
    }

    private Optional<CatalogCopy> stored() {
      return context.servers() instanceof RemoteServerClient remote
          ? remote.localCatalogCopy()
          : Optional.empty();
    }

    /** Reservations come and go with each run, so they do not call for a new copy. */
    @Override
    public Optional<KitAndCatalogUploader.SourceFile> catalogCopyFile()
        throws IOException, InterruptedException {
      context.servers().fetchCatalog();
      return stored()
          .map(copy -> {
            Reply.CatalogRecords records = copy.records();
            return new KitAndCatalogUploader.SourceFile(
                Cbor.hash(
                    List.of(
                        records.servers(),
                        records.volumeRecords(),
                        records.paths(),
                        records.schedules())),
                copy::encode);
          });
    }
  }
}
