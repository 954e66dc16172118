package io.backstay.archive.bucket;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.backstay.bucket.BucketProbe;
import io.backstay.bucket.ObjectLocks;
import io.backstay.bucket.ObjectStore;
import io.backstay.bucket.PieceMemory;
import io.backstay.bucket.PieceUpload;
import io.backstay.bucket.PointDownload;
import io.backstay.bucket.PointIndex;
import io.backstay.bucket.SeriesName;
import io.backstay.bucket.StoredPoint;
import io.backstay.model.BucketAddress;
import io.backstay.model.BucketSettings;
import io.backstay.model.Bytes;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.RefusedException;
import io.backstay.model.RetentionPolicy;
import io.backstay.model.VolumeKind;
import io.backstay.seam.BlockDevice;
import io.backstay.seam.BufferPool;
import io.backstay.seam.Time;
import io.backstay.transfer.Transfer;
import io.backstay.twin.MemoryDisk;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/** The real bucket code of one archive, on a {@link MemoryDisk} and with a {@link ModelVolume}. */
final class ModelArchive implements Buckets.Group {
  /** Shared, because its 85 MiB are never freed. */
  static final PieceMemory MEMORY = new PieceMemory(BufferPool::aligned);

  /** Each changed range becomes a piece. */
  private static final PieceUpload.Limits SMALL = new PieceUpload.Limits(0, 3);

  static final ProtectionRecord VOLUME =
      ProtectionRecord.builder()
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
  private final ObjectStore store;
  private final BucketSettings settings;
  private final Time time;
  PieceUpload.Limits limits = SMALL;
  AttachedBucket attached;

  ModelArchive(
      ObjectStore store, Bytes key, Duration lock, String history, ModelVolume volume, Time time)
      throws IOException {
    this.store = store;
    this.volume = volume;
    this.time = time;
    this.settings =
        new BucketSettings(
            "cloud",
            BucketAddress.of("s3://model"),
            Optional.empty(),
            key,
            lock,
            List.of(),
            history,
            Optional.empty(),
            false);
    restart();
    new BucketProbe(attached.bucket()).run(lock);
  }

  /** Forgets everything that is not on the disk. */
  void restart() throws IOException {
    attached = new AttachedBucket(new StateFiles(disk.directory("/archive")), settings, this, time);
  }

  @Override
  public ObjectStore store(BucketSettings given) {
    return store;
  }

  @Override
  public Optional<String> history() {
    return Optional.of(settings.history());
  }

  @Override
  public GroupCopies.File kit() {
    return new GroupCopies.File("digest", () -> "a kit".getBytes(UTF_8));
  }

  @Override
  public Optional<GroupCopies.File> catalog() {
    return Optional.empty();
  }

  Series series() throws IOException {
    return attached.seriesOf(VOLUME);
  }

  void keep(RetentionPolicy policy) throws IOException {
    series().change(state -> state.keeping(Optional.of(policy), time.now()));
  }

  interface Work {
    void with(SeriesObjects objects) throws RefusedException, IOException, InterruptedException;
  }

  /** Opens the series, as each operation and the daily check do. */
  void open(Work work) throws RefusedException, IOException, InterruptedException {
    ObjectLocks locks = attached.beginWriting();
    try (Series.Open open = series().tryToOpen().orElseThrow()) {
      attached.updateGroupCopies(locks);
      work.with(new SeriesObjects(open, attached.bucket(), locks, MEMORY, Transfer.UNHEARD));
    }
  }

  void upload() throws RefusedException, IOException, InterruptedException {
    open(this::upload);
  }

  void upload(SeriesObjects objects) throws RefusedException, IOException, InterruptedException {
    var pieces =
        new PieceUpload(objects.bucket(), MEMORY, limits, objects.locks(), Transfer.UNHEARD, 0);
    new SeriesUpload(objects.open(), objects, volume, pieces, (_, _) -> {}, "a0").run(false);
  }

  void retain() throws RefusedException, IOException, InterruptedException {
    open(objects -> objects.retain(time.now()));
  }

  void check(double sample) throws RefusedException, IOException, InterruptedException {
    open(objects -> {
      objects.inspect(sample);
      objects.renewLocks(wanted());
      objects.deleteDiscarded();
    });
  }

  Set<String> wanted() throws IOException {
    return new SeriesRetention(series().look(), series().state(), time.now()).wanted();
  }

  /** This archive's points, as a reader without any local state finds them. */
  List<StoredPoint> listed() throws RefusedException, IOException, InterruptedException {
    SeriesName name = series().name();
    return new PointIndex(attached.bucket())
        .list(name.volume(), _ -> true).points().stream()
            .filter(one -> one.record().series().equals(name))
            .toList();
  }

  void assertRestores(StoredPoint point)
      throws RefusedException, IOException, InterruptedException {
    try (BlockDevice device =
        new MemoryDisk().directory("/restore").createDevice("image", volume.sizeBytes())) {
      new PointDownload(attached.bucket(), MEMORY, Transfer.UNHEARD, 0).restore(point, device, 0);
      volume.assertRestored(point.point().gid(), device);
    }
  }
}
