package io.backstay.host.bucket;

import io.backstay.bucket.BucketEncryptionKey;
import io.backstay.bucket.BucketException;
import io.backstay.bucket.EncryptedBucket;
import io.backstay.bucket.ObjectStore;
import io.backstay.bucket.PieceBufferPool;
import io.backstay.bucket.PointDownloader;
import io.backstay.bucket.PointIndex;
import io.backstay.bucket.RetryingObjectStore;
import io.backstay.bucket.SeriesName;
import io.backstay.bucket.StoredPoint;
import io.backstay.device.FileDirectory;
import io.backstay.device.PathHandle;
import io.backstay.host.group.CatalogCopyFinder;
import io.backstay.host.kit.KitKey;
import io.backstay.host.kit.RecoveryKit;
import io.backstay.model.BackstayException;
import io.backstay.model.BucketAddress;
import io.backstay.model.BucketCredentials;
import io.backstay.model.BucketSettings;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.BufferPool;
import io.backstay.platform.Env;
import io.backstay.server.CatalogCopy;
import io.backstay.transfer.TransferListener;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * A bucket that is read without a group, with only its address, the credentials and the recovery
 * kit's passphrase. The kit in the bucket supplies the key.
 */
public final class StandaloneBucket implements Closeable {
  /**
   * @param before ignore everything that the store received at this time or later
   */
  public record AccessOptions(
      BucketAddress address, Optional<BucketCredentials> credentials, Optional<Instant> before) {}

  /** A recovery kit with its key. */
  public record OpenedKit(RecoveryKit content, KitKey key) {}

  private final AccessOptions access;
  private final OpenedKit kit;
  private final BucketSettings settings;
  private final EncryptedBucket bucket;

  private StandaloneBucket(AccessOptions access, ObjectStore store, char[] passphrase, Env env)
      throws BackstayException, IOException {
    this.access = access;
    this.kit = newestKit(store, passphrase);
    this.settings = settingsIn(kit.content, store, env);
    this.bucket = new EncryptedBucket(store, new BucketEncryptionKey(settings.key()), env);
  }

  /**
   * @throws BackstayException {@code not-found} if there is no copy, {@code not-authorised} if the
   *     passphrase is wrong, {@code unsupported} if another release wrote the bucket
   */
  public static StandaloneBucket open(AccessOptions access, char[] passphrase, Env env)
      throws BackstayException, IOException {
    ObjectStore store =
        new RetryingObjectStore(ObjectStore.open(access.address, access.credentials, env), env);
    try {
      return new StandaloneBucket(access, store, passphrase, env);
    } catch (BackstayException | IOException | RuntimeException e) {
      store.close();
      throw e;
    }
  }

  private boolean isTrusted(ObjectStore.Entry entry) {
    return access.before.map(entry.received()::isBefore).orElse(true);
  }

  private List<ObjectStore.Entry> newestFirst(ObjectStore store, String prefix) throws IOException {
    return EncryptedBucket.listFirstVersions(store, prefix).stream()
        .filter(this::isTrusted)
        .toList()
        .reversed();
  }

  private OpenedKit newestKit(ObjectStore store, char[] passphrase)
      throws BackstayException, IOException {
    List<ObjectStore.Entry> entries = newestFirst(store, EncryptedBucket.KITS);
    if (entries.isEmpty())
      throw ErrorCode.NOT_FOUND
          .exception("there is no Backstay copy at " + access.address)
          .found(
              "no recovery kit"
                  + access.before.map(time -> " that the store received before " + time).orElse(""))
          .next("check the address, including its prefix");
    // Deriving a key takes about a second, and all kits with one passphrase share theirs.
    List<KitKey> keys = new ArrayList<>();
    // All kits are compared: an archive that was down may upload an outdated one late, and the
    // objects of a copied bucket arrive in any order.
    Optional<OpenedKit> newest = Optional.empty();
    Optional<ErrorInfo> unsupported = Optional.empty();
    for (ObjectStore.Entry entry : entries) {
      try {
        byte[] file = EncryptedBucket.downloadRaw(store, entry.object());
        if (keys.stream().noneMatch(key -> RecoveryKit.isEncryptedWith(key, file)))
          keys.add(RecoveryKit.deriveKey(file, passphrase));
        KitKey key =
            keys.stream()
                .filter(kitKey -> RecoveryKit.isEncryptedWith(kitKey, file))
                .findFirst()
                .orElseThrow();
        OpenedKit found = new OpenedKit(RecoveryKit.decrypt(file, key), key);
        if (newest.isEmpty() || found.content.createdAt().isAfter(newest.get().content.createdAt()))
          newest = Optional.of(found);
      } catch (BackstayException e) {
        // Skip a kit that has another passphrase or format, or is damaged or forged.
        if (e.error().code() == ErrorCode.UNSUPPORTED) unsupported = Optional.of(e.error());
      } catch (BucketException e) {
        if (!e.isDamage()) throw e;
      }
    }
    if (keys.isEmpty() && unsupported.isPresent())
      throw new BackstayException(
          unsupported.get().attempted("open the bucket at " + access.address));
    return newest.orElseThrow(() ->
        ErrorCode.NOT_AUTHORISED
            .exception("wrong passphrase, or the recovery kit in the bucket is damaged")
            .attempted("open the recovery kit at " + access.address)
            .next(
                "use the passphrase of the group's recovery kit; an earlier passphrase may still open an earlier kit"));
  }

  /** The kit has the keys of all the group's buckets, and this one may have been moved. */
  private BucketSettings settingsIn(RecoveryKit content, ObjectStore store, Env env)
      throws BackstayException, IOException {
    List<BucketSettings> all = BucketSettingsStore.readFromKit(content);
    if (all.size() == 1) return all.getFirst();
    for (ObjectStore.Entry catalog : newestFirst(store, EncryptedBucket.CATALOGS))
      for (BucketSettings settings : all)
        if (catalog(
                new EncryptedBucket(store, new BucketEncryptionKey(settings.key()), env), catalog)
            .isPresent()) return settings;
    return all.stream()
        .filter(settings -> settings.address().url().equals(access.address.url()))
        .findFirst()
        .orElseThrow(
            () -> ErrorCode.CORRUPT.exception("the recovery kit has no key for " + access.address));
  }

  /** Empty if the object is damaged, or was encrypted with another key. */
  private static Optional<CatalogCopy> catalog(EncryptedBucket from, ObjectStore.Entry entry)
      throws IOException {
    return BucketException.readOrEmptyIfDamaged(() -> from.read(entry.object()))
        .flatMap(bytes -> CatalogCopy.decodeIfValid(bytes, entry.object().name()));
  }

  /**
   * The kit from which the group can be restored. It has the newest copy of the catalog, and the
   * address and credentials that were just used, since the stored ones may be out of date.
   */
  public OpenedKit kit() throws BackstayException, IOException {
    Optional<CatalogCopy> best = Optional.empty();
    for (ObjectStore.Entry entry : newestFirst(bucket.objectStore(), EncryptedBucket.CATALOGS)) {
      List<CatalogCopy> copies =
          Stream.concat(best.stream(), catalog(bucket, entry).stream()).toList();
      best =
          CatalogCopyFinder.filterVerified(copies, kit.content.signatureVerifier()).stream()
              .max(Comparator.comparing(CatalogCopy::confirmed));
    }
    CatalogCopy newest =
        best.orElseThrow(() ->
            ErrorCode.CORRUPT
                .exception("the bucket has no usable copy of the catalog")
                .next("the points can still be written to files: backstay bucket restore --help"));
    BucketSettings current =
        settings.toBuilder()
            .address(access.address)
            .credentials(access.credentials)
            .lock(access.address.isDirectory() ? Duration.ZERO : settings.lock())
            .before(access.before.or(settings::before))
            .build();
    return new OpenedKit(
        BucketSettingsStore.replaceInKit(kit.content.with(newest), current), kit.key);
  }

  /**
   * All uploads, by volume, by the point's time, and then in the order received.
   *
   * @param volume empty for all volumes
   */
  public PointIndex.Listing listPoints(Optional<String> volume)
      throws BackstayException, IOException, InterruptedException {
    PointIndex index = new PointIndex(bucket);
    List<StoredPoint> points = new ArrayList<>();
    List<PointIndex.UnusableRecord> unusable = new ArrayList<>();
    for (String pseudonym :
        volume.isPresent()
            ? Set.of(bucket.key().pseudonymizeName(volume.get()))
            : index.listVolumePseudonyms()) {
      PointIndex.Listing listing = index.list(pseudonym, this::isTrusted);
      points.addAll(listing.points());
      unusable.addAll(listing.unusable());
    }
    points.sort(
        Comparator.comparing((StoredPoint point) -> point.record().volume())
            .thenComparing(point -> point.point().time())
            .thenComparing(StoredPoint::received));
    return new PointIndex.Listing(points, unusable);
  }

  /**
   * Looks for a later upload of the point's volume that has data but no usable record. Either that
   * upload did not finish, or its record was deleted; the bucket cannot tell which. This lists all
   * of the volume's pieces.
   *
   * @param listing all {@link #listPoints} of the volume
   * @return when the store received the newest such data
   */
  public Optional<Instant> findUnrecordedUploadAfter(StoredPoint point, PointIndex.Listing listing)
      throws IOException {
    Set<String> recorded =
        listing.points().stream()
            .map(
                storedPoint -> storedPoint.record().series().piecePrefix(storedPoint.record().id()))
            .collect(Collectors.toSet());
    AtomicReference<Instant> newest = new AtomicReference<>(Instant.MIN);
    bucket
        .objectStore()
        .list(
            EncryptedBucket.PIECES + point.record().series().volume() + "/",
            entry -> {
              String name = entry.object().name();
              if (entry.kind() != ObjectStore.EntryKind.DELETE_MARKER
                  && isTrusted(entry)
                  && entry.received().isAfter(newest.get())
                  && !recorded.contains(name.substring(0, name.lastIndexOf('/') + 1)))
                newest.set(entry.received());
            });
    return Optional.of(newest.get()).filter(time -> !time.isBefore(point.received()));
  }

  /**
   * Writes a point to a new sparse file. The file gets its name only when it is complete and
   * durable, so a failure never leaves wrong bytes under that name.
   */
  public void restorePointToFile(
      StoredPoint point, Path file, TransferListener transfer, long bytesPerSecondMax)
      throws BackstayException, IOException, InterruptedException {
    Path target = file.toAbsolutePath();
    String partial =
        "backstay-%s.partial".formatted(bucket.key().pseudonymizeName(target.toString()));
    var memory = new PieceBufferPool(BufferPool::allocateAligned);
    try (PathHandle parent = PathHandle.createDirectories(target.getParent())) {
      FileDirectory directory = FileDirectory.openOrCreate(parent.descriptorPath());
      try {
        try (BlockDevice device = directory.createDevice(partial, point.point().sizeBytes())) {
          new PointDownloader(bucket, memory, transfer, bytesPerSecondMax)
              .restore(point, device, 0);
        }
        Files.move(
            parent.descriptorPath().resolve(partial),
            parent.descriptorPath().resolve(target.getFileName()));
        parent.sync();
      } finally {
        parent.deleteChild(partial);
      }
    }
  }

  /**
   * Deletes a whole series, records first.
   *
   * @return false if some objects are still locked
   */
  public boolean deleteSeries(String volume, String series) throws IOException {
    SeriesName name = new SeriesName(bucket.key().pseudonymizeName(volume), series);
    return bucket.tryDeleteAllVersions(name.recordPrefix())
        && bucket.tryDeleteAllVersions(name.piecePrefix());
  }

  @Override
  public void close() {
    bucket.objectStore().close();
  }
}
