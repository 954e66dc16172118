package io.backstay.archive.bucket;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.backstay.bucket.BucketCapabilityProbe;
import io.backstay.bucket.ObjectLockPolicy;
import io.backstay.bucket.ObjectStore;
import io.backstay.bucket.PieceBufferPool;
import io.backstay.bucket.PieceUploader;
import io.backstay.bucket.PointDownloader;
import io.backstay.bucket.PointIndex;
import io.backstay.bucket.SeriesName;
import io.backstay.bucket.StoredPoint;
import io.backstay.fake.MemoryDisk;
import io.backstay.model.BackstayException;
import io.backstay.model.BucketAddress;
import io.backstay.model.BucketSettings;
import io.backstay.model.Bytes;
import io.backstay.model.RetentionPolicy;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.model.VolumeRecordBuilder;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.BufferPool;
import io.backstay.platform.Env;
import io.backstay.transfer.TransferListener;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/** The real bucket code of one archive, on a {@link MemoryDisk} and with a {@link ModelVolume}. */
final class ModelArchive implements BucketRegistry.ArchiveServices {
  /** Shared, because its 85 MiB are never freed. */
  static final PieceBufferPool MEMORY = new PieceBufferPool(BufferPool::allocateAligned);

  /** Each changed range becomes a piece. */
  private static final PieceUploader.Limits SMALL = new PieceUploader.Limits(0, 3);

  static final VolumeRecord VOLUME =
      VolumeRecord.builder()
          .version(1)
          .volume("vol0")
          .kind(VolumeKind.PLAIN)
          .sizeBytes(512)
          .device("/dev/x")
          .storage("s0")
          .archives(List.of("a0"))
          .primary("a0")
          .build();

  final MemoryDisk disk = new MemoryDisk();
  final ModelVolume volume;
  private final ObjectStore openObjectStore;
  private final BucketSettings settings;
  private final Env env;
  PieceUploader.Limits limits = SMALL;
  AttachedBucket attached;
  private final List<VolumeRecord> siblings = new ArrayList<>();

  ModelArchive(
      ObjectStore openObjectStore,
      Bytes key,
      Duration lock,
      String history,
      ModelVolume volume,
      Env env)
      throws IOException {
    this.openObjectStore = openObjectStore;
    this.volume = volume;
    this.env = env;
    this.settings =
        new BucketSettings(
            "cloud",
            BucketAddress.withDefaultEndpoint("s3://model"),
            Optional.empty(),
            key,
            lock,
            List.of(),
            history,
            Optional.empty(),
            false);
    restart();
    new BucketCapabilityProbe(attached.bucket()).probeAndWriteMarker(lock);
  }

  /** Forgets everything that is not on the disk. */
  void restart() throws IOException {
    attached =
        new AttachedBucket(new StateFileStore(disk.directory("/archive")), settings, this, env);
  }

  @Override
  public ObjectStore openObjectStore(BucketSettings given) {
    return openObjectStore;
  }

  @Override
  public Optional<String> groupHistoryId() {
    return Optional.of(settings.history());
  }

  @Override
  public KitAndCatalogUploader.SourceFile kitFile() {
    return new KitAndCatalogUploader.SourceFile("digest", () -> "a kit".getBytes(UTF_8));
  }

  @Override
  public Optional<KitAndCatalogUploader.SourceFile> catalogCopyFile() {
    return Optional.empty();
  }

  @Override
  public List<VolumeRecord> siblingsOf(String name) {
    return name.equals(VOLUME.volume()) ? siblings : List.of(VOLUME);
  }

  /** Uploads another volume of the same VM. */
  void uploadSibling(ModelVolume source)
      throws BackstayException, IOException, InterruptedException {
    siblings.add(VolumeRecordBuilder.builder(VOLUME).volume("vol1").build());
    withObjectStore(
        attached.findOrCreateSeries(siblings.getLast()), objects -> upload(objects, source));
  }

  SeriesMetadataStore series() throws IOException {
    return attached.findOrCreateSeries(VOLUME);
  }

  void setRetention(RetentionPolicy policy) throws IOException {
    series().updateState(state -> state.withPolicy(Optional.of(policy), env.now()));
  }

  interface StoreAction {
    void run(SeriesObjectMaintainer objects)
        throws BackstayException, IOException, InterruptedException;
  }

  /** Opens the series, as each operation and the daily check do. */
  void withObjectStore(StoreAction storeAction)
      throws BackstayException, IOException, InterruptedException {
    withObjectStore(series(), storeAction);
  }

  private void withObjectStore(SeriesMetadataStore series, StoreAction storeAction)
      throws BackstayException, IOException, InterruptedException {
    ObjectLockPolicy locks = attached.beginWriting();
    try (SeriesMetadataStore.Writer writer = series.tryOpenWriter().orElseThrow()) {
      attached.uploadKitAndCatalog(locks);
      storeAction.run(
          new SeriesObjectMaintainer(
              writer, attached.bucket(), locks, MEMORY, TransferListener.NONE));
    }
  }

  void upload() throws BackstayException, IOException, InterruptedException {
    withObjectStore(this::upload);
  }

  void upload(SeriesObjectMaintainer objects)
      throws BackstayException, IOException, InterruptedException {
    upload(objects, volume);
  }

  private void upload(SeriesObjectMaintainer objects, ModelVolume source)
      throws BackstayException, IOException, InterruptedException {
    var pieces =
        new PieceUploader(
            objects.bucket(), MEMORY, limits, objects.locks(), TransferListener.NONE, 0);
    new SeriesUploader(objects.writer(), objects, source, pieces, (_, _) -> {}, "a0").run(false);
  }

  void applyRetention() throws BackstayException, IOException, InterruptedException {
    withObjectStore(objects -> objects.applyRetention(env.now()));
  }

  void check(double sample) throws BackstayException, IOException, InterruptedException {
    withObjectStore(objects -> {
      objects.inspect(sample);
      objects.renewLocks(retainedIds());
      objects.deleteDiscarded();
    });
  }

  Set<String> retainedIds() throws IOException {
    return series().retention(series().readUploads(), series().state(), env.now()).retainedIds();
  }

  /** This archive's points, as a reader without any local state finds them. */
  List<StoredPoint> listPoints() throws BackstayException, IOException, InterruptedException {
    SeriesName name = series().name();
    return new PointIndex(attached.bucket())
        .list(name.volume(), _ -> true).points().stream()
            .filter(point -> point.record().series().equals(name))
            .toList();
  }

  void assertRestores(StoredPoint point)
      throws BackstayException, IOException, InterruptedException {
    try (BlockDevice device =
        new MemoryDisk().directory("/restore").createDevice("image", volume.sizeBytes())) {
      new PointDownloader(attached.bucket(), MEMORY, TransferListener.NONE, 0)
          .restore(point, device, 0);
      volume.assertRestored(point.point().gid(), device);
    }
  }
}
