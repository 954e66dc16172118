package io.backstay.archive.bucket;

import io.backstay.bucket.BucketEncryptionKey;
import io.backstay.bucket.EncryptedBucket;
import io.backstay.bucket.ObjectLockPolicy;
import io.backstay.bucket.ObjectStore;
import io.backstay.bucket.PointIndex;
import io.backstay.bucket.PointUploads;
import io.backstay.bucket.SeriesName;
import io.backstay.bucket.StoredPoint;
import io.backstay.model.BackstayException;
import io.backstay.model.BucketSettings;
import io.backstay.model.ErrorCode;
import io.backstay.model.VolumeRecord;
import io.backstay.platform.CloseableLock;
import io.backstay.platform.Env;
import io.backstay.wire.BucketInfo;
import java.io.IOException;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Predicate;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;

/**
 * One bucket as this archive uses it: the connection, the archive's series in it, and the outcome
 * of the last check. Thread-safe.
 *
 * <p>The archive's directory holds a random identity for each bucket. The names of its series are
 * derived from that identity and the group's history. A replaced archive, or a group that was
 * restarted from a copy, therefore begins new series and never touches the old ones.
 */
final class AttachedBucket implements SeriesMetadataStore.Bucket {
  private static final String STATE_FILE = "bucket";
  private static final String MEDIUM = "medium";
  private static final String SERIES = "series-";

  /**
   * @param acknowledged objects that were overwritten or deleted before this time are no longer
   *     reported
   * @param volumes see {@link BucketInfo#volumes}
   */
  private record SavedBucketStatus(
      String identity,
      Instant acknowledged,
      Optional<BucketInfo.ContentCheckResult> check,
      Map<String, Instant> volumes,
      BucketInfo.BillableUsage usage) {}

  /** The connection that belongs to one version of the settings. */
  private record StoreConnection(
      BucketSettings settings, EncryptedBucket bucket, PointIndex index) {}

  private final StateFileStore files;
  private final BucketRegistry.ArchiveServices group;
  private final Env env;
  private final MeteredObjectStore.UsageMeter meter;
  private final Map<String, SeriesMetadataStore> series = new ConcurrentHashMap<>();
  private final CloseableLock changeLock = new CloseableLock();
  private volatile SavedBucketStatus state;
  private volatile StoreConnection connection;
  private volatile String medium;
  private volatile Optional<KitAndCatalogUploader> copies = Optional.empty();

  AttachedBucket(
      StateFileStore files, BucketSettings settings, BucketRegistry.ArchiveServices group, Env env)
      throws IOException {
    this.files = files;
    this.group = group;
    this.env = env;
    Optional<SavedBucketStatus> earlier = files.read(STATE_FILE, SavedBucketStatus.class);
    this.meter = new MeteredObjectStore.UsageMeter(earlier.map(SavedBucketStatus::usage), env);
    this.connection = connection(settings);
    this.state =
        earlier.orElse(
            new SavedBucketStatus(
                connection.bucket.newId(),
                Instant.EPOCH,
                Optional.empty(),
                Map.of(),
                meter.usage()));
    if (earlier.isEmpty()) files.write(STATE_FILE, state);
    this.medium = files.read(MEDIUM, String.class).orElse("");
    for (String name : files.names(SERIES))
      SeriesMetadataStore.open(files.child(name), this, env)
          .ifPresent(store -> series.put(store.name().id(), store));
  }

  private StoreConnection connection(BucketSettings settings) {
    EncryptedBucket bucket =
        new EncryptedBucket(
            new MeteredObjectStore(group.openObjectStore(settings), meter),
            new BucketEncryptionKey(settings.key()),
            env);
    return new StoreConnection(settings, bucket, new PointIndex(bucket));
  }

  /** Running operations keep the old connection until their next attempt. */
  void applySettings(BucketSettings settings) {
    connection = connection(settings);
    series.values().forEach(store -> store.error = Optional.empty());
  }

  BucketSettings settings() {
    return connection.settings;
  }

  EncryptedBucket bucket() {
    return connection.bucket;
  }

  /** Whether an operator has allowed the group to write in its current history. */
  boolean isWritable() {
    return group.groupHistoryId().equals(Optional.of(settings().history()));
  }

  /** Checks what every change needs, and returns the locks to use for it. */
  ObjectLockPolicy beginWriting() throws BackstayException, IOException {
    requireWritable();
    verifyMarker();
    return new ObjectLockPolicy(bucket(), settings().lock());
  }

  /** Checks the bucket's marker. From then on, all series use the medium that it names. */
  void verifyMarker() throws IOException {
    recordMedium(bucket().requireMediumId());
  }

  private void recordMedium(String found) throws IOException {
    try (var _ = changeLock.acquire()) {
      if (!found.equals(medium)) files.write(MEDIUM, found);
      medium = found;
    }
  }

  void requireWritable() throws BackstayException {
    if (isWritable()) return;
    throw ErrorCode.WRONG_STATE
        .exception("the group only reads the bucket " + settings().name())
        .found("the group was restarted from a copy, which may be a rehearsal")
        .next("if the original group is gone: backstay bucket resume " + settings().name());
  }

  /** Uploads the kit and the catalog if they have changed. Data may go out only after this. */
  KitAndCatalogUploader uploadKitAndCatalog(ObjectLockPolicy locks)
      throws IOException, InterruptedException {
    KitAndCatalogUploader current = groupCopies();
    current.update(bucket(), locks, group.kitFile(), group.catalogCopyFile());
    return current;
  }

  KitAndCatalogUploader groupCopies() throws IOException {
    String writer =
        bucket()
            .key()
            .pseudonymizeName(String.join(" ", state.identity, settings().history(), medium));
    try (var _ = changeLock.acquire()) {
      if (copies.filter(uploader -> uploader.writer().equals(writer)).isEmpty())
        copies = Optional.of(new KitAndCatalogUploader(files, writer));
      return copies.orElseThrow();
    }
  }

  private SeriesName nameOf(VolumeRecord volume) {
    BucketEncryptionKey key = bucket().key();
    String owner =
        "%s %s %s %d"
            .formatted(
                state.identity,
                settings().history(),
                volume.volume(),
                volume.createdVersion().orElse(0L));
    return new SeriesName(key.pseudonymizeName(volume.volume()), key.pseudonymizeName(owner));
  }

  /** The series to which this archive uploads the volume, if it has begun one. */
  Optional<SeriesMetadataStore> findSeries(VolumeRecord volume) {
    return Optional.ofNullable(series.get(nameOf(volume).id()));
  }

  @Override
  public String medium() {
    return medium;
  }

  @Override
  public List<SeriesMetadataStore> siblingsOf(String volume) {
    return group.siblingsOf(volume).stream()
        .flatMap(sibling -> findSeries(sibling).stream())
        .toList();
  }

  /** Like {@link #findSeries}, but begins the series if necessary. */
  SeriesMetadataStore findOrCreateSeries(VolumeRecord volume) throws IOException {
    SeriesName name = nameOf(volume);
    try (var _ = changeLock.acquire()) {
      if (!series.containsKey(name.id())) {
        var first =
            SeriesState.initial(
                name, volume.volume(), volume.createdVersion().orElse(0L), settings().history());
        series.put(
            name.id(), SeriesMetadataStore.open(files.child(SERIES + name.id()), first, this, env));
      }
      return series.get(name.id());
    }
  }

  /**
   * The volume's points in all series, oldest first. If a gid was uploaded more than once, this
   * archive's best upload comes first, or else the one that the store received first.
   */
  List<PointUploads> points(VolumeRecord volume)
      throws BackstayException, IOException, InterruptedException {
    StoreConnection now = connection;
    recordMedium(now.bucket.findMediumId().orElse(medium));
    SeriesName own = nameOf(volume);
    Optional<SeriesMetadataStore> mine = findSeries(volume);
    Set<String> best =
        mine.isEmpty()
            ? Set.of()
            : mine.get().readUploads().bestPerPoint().stream()
                .map(UploadRecord::id)
                .collect(Collectors.toSet());
    Predicate<ObjectStore.Entry> isTrusted =
        entry ->
            entry.object().name().startsWith(own.recordPrefix())
                || now.settings.before().map(entry.received()::isBefore).orElse(true);
    Map<Long, List<StoredPoint>> byGid =
        now.index.list(own.volume(), isTrusted).points().stream()
            .filter(point -> point.record().createdVersion() == volume.createdVersion().orElse(0L))
            .collect(
                Collectors.groupingBy(
                    point -> point.record().point().gid(), TreeMap::new, Collectors.toList()));
    return byGid.values().stream()
        .map(all ->
            PointUploads.collectForSamePoint(
                all.stream()
                    .filter(point -> best.contains(point.record().id()))
                    .findFirst()
                    .orElse(all.getFirst()),
                all))
        .toList();
  }

  /** The end of a point's protection, given the shortest lock among its own objects. */
  Optional<Instant> protectedUntil(Optional<Instant> ofObjects) {
    try {
      return ObjectLockPolicy.earlierExpiry(ofObjects, groupCopies().lockedUntil())
          .filter(env.now()::isBefore);
    } catch (IOException e) {
      return Optional.empty();
    }
  }

  Optional<BucketInfo.ContentCheckResult> lastCheck() {
    return state.check;
  }

  Map<String, Instant> volumes() {
    return state.volumes;
  }

  Instant acknowledged() {
    return state.acknowledged;
  }

  BucketInfo.BillableUsage usage() {
    return meter.usage();
  }

  void acknowledgeHiddenObjects(Instant now) throws IOException {
    updateState(
        old -> new SavedBucketStatus(old.identity, now, old.check, old.volumes, meter.usage()));
  }

  void recordCheck(BucketInfo.ContentCheckResult check, Map<String, Instant> volumes)
      throws IOException {
    updateState(old ->
        new SavedBucketStatus(
            old.identity, old.acknowledged, Optional.of(check), volumes, meter.usage()));
  }

  /** A crash loses the count of the requests since the last call. */
  void saveUsage() throws IOException {
    updateState(old ->
        new SavedBucketStatus(
            old.identity, old.acknowledged, old.check, old.volumes, meter.usage()));
  }

  private void updateState(UnaryOperator<SavedBucketStatus> change) throws IOException {
    try (var _ = changeLock.acquire()) {
      SavedBucketStatus next = change.apply(state);
      if (!next.equals(state)) files.write(STATE_FILE, next);
      state = next;
    }
  }
}
