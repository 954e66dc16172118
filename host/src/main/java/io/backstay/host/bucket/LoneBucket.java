package io.backstay.host.bucket;

import io.backstay.bucket.Bucket;
import io.backstay.bucket.BucketException;
import io.backstay.bucket.BucketKey;
import io.backstay.bucket.ObjectStore;
import io.backstay.bucket.PatientStore;
import io.backstay.bucket.PieceMemory;
import io.backstay.bucket.PointDownload;
import io.backstay.bucket.PointIndex;
import io.backstay.bucket.SeriesName;
import io.backstay.bucket.StoredPoint;
import io.backstay.device.FileDirectory;
import io.backstay.device.PathHandle;
import io.backstay.host.group.CatalogCopies;
import io.backstay.host.kit.KitKey;
import io.backstay.host.kit.RecoveryKit;
import io.backstay.model.BucketAddress;
import io.backstay.model.BucketCredentials;
import io.backstay.model.BucketSettings;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.seam.BlockDevice;
import io.backstay.seam.BufferPool;
import io.backstay.seam.Time;
import io.backstay.server.CatalogCopy;
import io.backstay.transfer.Transfer;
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
 * kit's passphrase (rule Q7). The kit in the bucket supplies the key.
 */
public final class LoneBucket implements Closeable {
  /**
   * @param before ignore everything that the store received at this time or later (rule Q9)
   */
  public record Access(
      BucketAddress address, Optional<BucketCredentials> credentials, Optional<Instant> before) {}

  /** A recovery kit with its key. */
  public record Kit(RecoveryKit content, KitKey key) {}

  private final Access access;
  private final Kit kit;
  private final BucketSettings settings;
  private final Bucket bucket;

  private LoneBucket(Access access, ObjectStore store, char[] passphrase, Time time)
      throws RefusedException, IOException {
    this.access = access;
    this.kit = newestKit(store, passphrase);
    this.settings = settingsIn(kit.content, store, time);
    this.bucket = new Bucket(store, new BucketKey(settings.key()), time);
  }

  /**
   * @throws RefusedException {@code not-found} if there is no copy, {@code not-authorised} if the
   *     passphrase is wrong, {@code unsupported} if another release wrote the bucket
   */
  public static LoneBucket open(Access access, char[] passphrase, Time time)
      throws RefusedException, IOException {
    ObjectStore store =
        new PatientStore(ObjectStore.at(access.address, access.credentials, time), time);
    try {
      return new LoneBucket(access, store, passphrase, time);
    } catch (RefusedException | IOException | RuntimeException e) {
      store.close();
      throw e;
    }
  }

  private boolean isTrusted(ObjectStore.Entry entry) {
    return access.before.map(entry.received()::isBefore).orElse(true);
  }

  private List<ObjectStore.Entry> newestFirst(ObjectStore store, String prefix) throws IOException {
    return Bucket.originals(store, prefix).stream().filter(this::isTrusted).toList().reversed();
  }

  private Kit newestKit(ObjectStore store, char[] passphrase) throws RefusedException, IOException {
    List<ObjectStore.Entry> entries = newestFirst(store, Bucket.KITS);
    if (entries.isEmpty())
      throw new RefusedException(
          Refusal.of(RefusalCode.NOT_FOUND, "there is no Backstay copy at " + access.address)
              .found(
                  "no recovery kit"
                      + access
                          .before
                          .map(time -> " that the store received before " + time)
                          .orElse(""))
              .next("check the address, including its prefix"));
    // Deriving a key takes about a second, and all kits with one passphrase share theirs.
    List<KitKey> keys = new ArrayList<>();
    // All kits are compared: an archive that was down may upload an outdated one late, and the
    // objects of a copied bucket arrive in any order.
    Optional<Kit> newest = Optional.empty();
    Optional<Refusal> unsupported = Optional.empty();
    for (ObjectStore.Entry entry : entries) {
      try {
        byte[] file = Bucket.download(store, entry.object());
        if (keys.stream().noneMatch(key -> RecoveryKit.isOf(key, file)))
          keys.add(RecoveryKit.key(file, passphrase));
        KitKey key =
            keys.stream().filter(one -> RecoveryKit.isOf(one, file)).findFirst().orElseThrow();
        Kit found = new Kit(RecoveryKit.decrypted(file, key), key);
        if (newest.isEmpty() || found.content.made().isAfter(newest.get().content.made()))
          newest = Optional.of(found);
      } catch (RefusedException e) {
        // Skip a kit that has another passphrase or format, or is damaged or forged.
        if (e.refusal().code() == RefusalCode.UNSUPPORTED) unsupported = Optional.of(e.refusal());
      } catch (BucketException e) {
        if (!e.isDamage()) throw e;
      }
    }
    if (keys.isEmpty() && unsupported.isPresent())
      throw new RefusedException(
          unsupported.get().attempted("open the bucket at " + access.address));
    return newest.orElseThrow(() ->
        new RefusedException(
            Refusal.of(
                    RefusalCode.NOT_AUTHORISED,
                    "wrong passphrase, or the recovery kit in the bucket is damaged")
                .attempted("open the recovery kit at " + access.address)
                .next(
                    "use the passphrase of the group's recovery kit; an earlier passphrase may still open an earlier kit")));
  }

  /** The kit has the keys of all the group's buckets, and this one may have been moved. */
  private BucketSettings settingsIn(RecoveryKit content, ObjectStore store, Time time)
      throws RefusedException, IOException {
    List<BucketSettings> all = BucketFiles.in(content);
    if (all.size() == 1) return all.getFirst();
    for (ObjectStore.Entry catalog : newestFirst(store, Bucket.CATALOGS))
      for (BucketSettings one : all)
        if (catalog(new Bucket(store, new BucketKey(one.key()), time), catalog).isPresent())
          return one;
    return all.stream()
        .filter(one -> one.address().url().equals(access.address.url()))
        .findFirst()
        .orElseThrow(() ->
            new RefusedException(
                RefusalCode.CORRUPT, "the recovery kit has no key for " + access.address));
  }

  /** Empty if the object is damaged, or was encrypted with another key. */
  private static Optional<CatalogCopy> catalog(Bucket from, ObjectStore.Entry entry)
      throws IOException {
    return BucketException.unlessDamaged(() -> from.read(entry.object()))
        .flatMap(bytes -> CatalogCopy.read(bytes, entry.object().name()));
  }

  /**
   * The kit from which the group can be restored. It has the newest copy of the catalog, and the
   * address and credentials that were just used, since the stored ones may be out of date.
   */
  public Kit kit() throws RefusedException, IOException {
    Optional<CatalogCopy> best = Optional.empty();
    for (ObjectStore.Entry entry : newestFirst(bucket.store(), Bucket.CATALOGS)) {
      List<CatalogCopy> copies =
          Stream.concat(best.stream(), catalog(bucket, entry).stream()).toList();
      best =
          CatalogCopies.proven(copies, kit.content.authority()).stream()
              .max(Comparator.comparing(CatalogCopy::confirmed));
    }
    CatalogCopy newest =
        best.orElseThrow(() ->
            new RefusedException(
                Refusal.of(RefusalCode.CORRUPT, "the bucket has no usable copy of the catalog")
                    .next(
                        "the points can still be written to files: backstay bucket restore --help")));
    BucketSettings current =
        settings
            .copy()
            .address(access.address)
            .credentials(access.credentials)
            .lock(access.address.isDirectory() ? Duration.ZERO : settings.lock())
            .before(access.before.or(settings::before))
            .build();
    return new Kit(BucketFiles.replacedIn(kit.content.with(newest), current), kit.key);
  }

  /**
   * All uploads, by volume, by the point's time, and then in the order received.
   *
   * @param volume empty for all volumes
   */
  public PointIndex.Listing points(Optional<String> volume)
      throws RefusedException, IOException, InterruptedException {
    PointIndex index = new PointIndex(bucket);
    List<StoredPoint> points = new ArrayList<>();
    List<PointIndex.Unusable> unusable = new ArrayList<>();
    for (String pseudonym :
        volume.isPresent() ? Set.of(bucket.key().pseudonym(volume.get())) : index.volumes()) {
      PointIndex.Listing listing = index.list(pseudonym, this::isTrusted);
      points.addAll(listing.points());
      unusable.addAll(listing.unusable());
    }
    points.sort(
        Comparator.comparing((StoredPoint one) -> one.record().volume())
            .thenComparing(one -> one.point().time())
            .thenComparing(StoredPoint::received));
    return new PointIndex.Listing(points, unusable);
  }

  /**
   * Looks for a later upload of the point's volume that has data but no usable record. Either that
   * upload did not finish, or its record was deleted; the bucket cannot tell which. This lists all
   * of the volume's pieces.
   *
   * @param listing all {@link #points} of the volume
   * @return when the store received the newest such data
   */
  public Optional<Instant> unrecordedUploadAfter(StoredPoint point, PointIndex.Listing listing)
      throws IOException {
    Set<String> recorded =
        listing.points().stream()
            .map(one -> one.record().series().pieces(one.record().id()))
            .collect(Collectors.toSet());
    AtomicReference<Instant> newest = new AtomicReference<>(Instant.MIN);
    bucket
        .store()
        .list(
            Bucket.PIECES + point.record().series().volume() + "/",
            entry -> {
              String name = entry.object().name();
              if (entry.kind() != ObjectStore.Kind.DELETE_MARKER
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
  public void restore(StoredPoint point, Path file, Transfer transfer, long bytesPerSecondMax)
      throws RefusedException, IOException, InterruptedException {
    Path target = file.toAbsolutePath();
    String partial = "backstay-%s.partial".formatted(bucket.key().pseudonym(target.toString()));
    var memory = new PieceMemory(BufferPool::aligned);
    try (PathHandle parent = PathHandle.createDirectories(target.getParent())) {
      FileDirectory directory = FileDirectory.at(parent.path());
      try {
        try (BlockDevice device = directory.createDevice(partial, point.point().sizeBytes())) {
          new PointDownload(bucket, memory, transfer, bytesPerSecondMax).restore(point, device, 0);
        }
        Files.move(parent.path().resolve(partial), parent.path().resolve(target.getFileName()));
        parent.sync();
      } finally {
        parent.delete(partial);
      }
    }
  }

  /**
   * Deletes a whole series, records first.
   *
   * @return false if some objects are still locked
   */
  public boolean delete(String volume, String series) throws IOException {
    SeriesName name = new SeriesName(bucket.key().pseudonym(volume), series);
    return bucket.deleteAll(name.records()) && bucket.deleteAll(name.pieces());
  }

  @Override
  public void close() {
    bucket.store().close();
  }
}
