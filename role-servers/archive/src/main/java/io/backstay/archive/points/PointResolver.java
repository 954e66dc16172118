package io.backstay.archive.points;

import io.backstay.archive.diffs.DamagedDiffException;
import io.backstay.archive.diffs.DiffLayer;
import io.backstay.archive.diffs.DiffList;
import io.backstay.archive.diffs.DiffStore;
import io.backstay.archive.diffs.UnreadableDiff;
import io.backstay.archive.images.ArchiveVolumeMetadata;
import io.backstay.archive.images.CorruptImageException;
import io.backstay.archive.images.ImageFiles;
import io.backstay.archive.images.ImageReadTracker;
import io.backstay.archive.images.ImageRecord;
import io.backstay.archive.images.LostImageTracker;
import io.backstay.archive.images.PointImage;
import io.backstay.archive.images.RangeChecksums;
import io.backstay.archive.images.StoredImageReader;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.operation.VolumeMetadataStore;
import io.backstay.platform.BufferPool;
import io.backstay.transfer.ImageRange;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/** Opens the images of points, for all volumes of an archive. */
public final class PointResolver {
  /** Maximum number of attempts if the chain changes while it is being opened. */
  private static final int ATTEMPTS_MAX = 20;

  private final VolumeMetadataStore<ArchiveVolumeMetadata> store;
  private final DiffStoreRegistry diffStores;
  private final LostImageTracker lostImageTracker;
  private final ImageReadTracker readTracker;
  private final Map<String, CachedPoints> pointCache = new ConcurrentHashMap<>();
  private final Map<String, CachedRansomwareAlert> alertCache = new ConcurrentHashMap<>();

  private record CachedPoints(
      List<ImageRecord> images,
      Set<Long> lost,
      long version,
      Optional<QuietTimeTracker.QuietReport> quiet,
      boolean mirrored,
      Set<Long> deleted,
      DiffStore diffs,
      RestorablePoints restorables) {}

  public PointResolver(
      VolumeMetadataStore<ArchiveVolumeMetadata> store, DiffStoreRegistry diffStores) {
    this.store = store;
    this.diffStores = diffStores;
    this.lostImageTracker = new LostImageTracker(store, diffStores.imageStore());
    this.readTracker = diffStores.imageStore().readTracker();
    diffStores.startMaintenance(
        volume -> restorablePoints(volume).chains().stream().map(ImageChain::diffs).toList());
  }

  /** Images whose points cannot be restored. */
  public LostImageTracker lostImageTracker() {
    return lostImageTracker;
  }

  /**
   * Checks that the files of images and diffs exist, unless they were checked recently. Points with
   * missing files are no longer listed.
   */
  public void checkFilesIfDue(String volume) {
    if (!lostImageTracker.checkIfDue(volume)) return;
    diffStores.checkForMissing(volume);
  }

  public ImageReadTracker readTracker() {
    return readTracker;
  }

  /**
   * The unusable diffs whose changes no point contains. Older unusable diffs are ignored if a later
   * point can be restored without them.
   */
  public List<UnreadableDiff> unrecoveredExcludedDiffs(String volume) throws IOException {
    long latest = restorablePoints(volume).highestGidIncludingDirty().orElse(-1);
    return diffStores.diffStore(volume).excludedDiffs().stream()
        .filter(diff -> diff.diff().to().begin() > latest)
        .toList();
  }

  public RestorablePoints restorablePoints(String volume) throws IOException {
    return restorablePoints(store.get(volume));
  }

  /** The restorable points of a volume with this metadata. */
  public RestorablePoints restorablePoints(ArchiveVolumeMetadata volume) throws IOException {
    DiffStore diffs = diffStores.diffStore(volume.volume());
    long version = diffs.modificationCount();
    Optional<QuietTimeTracker.QuietReport> quiet = diffStores.quietReport(volume.volume());
    boolean mirrored = volume.record().filter(record -> !record.standbys().isEmpty()).isPresent();
    Set<Long> gone = lostImageTracker.lostImages(volume.volume()).keySet();
    Set<Long> deleted = volume.deletedPoints().keySet();
    CachedPoints last = pointCache.get(volume.volume());
    boolean same =
        last != null
            // After an undelete, a different set of diffs may have the same version.
            && last.diffs == diffs
            && last.lost.equals(gone)
            && last.version == version
            && last.images.equals(volume.images())
            && last.quiet.equals(quiet)
            && last.mirrored == mirrored
            && last.deleted.equals(deleted);
    if (same) return last.restorables;
    RestorablePoints restorables;
    try {
      DiffList all = diffs.all();
      List<ImageChain> chains = new ArrayList<>();
      for (ImageRecord image : volume.images())
        if (!gone.contains(image.serial()))
          for (DiffList stored : BranchResolver.ofLogged(volume, image, all))
            chains.add(ImageChain.of(image, stored));
      restorables = new RestorablePoints(volume.volume(), chains, quiet, mirrored, deleted);
    } catch (UncheckedIOException e) {
      throw e.getCause();
    }
    pointCache.put(
        volume.volume(),
        new CachedPoints(
            volume.images(), gone, version, quiet, mirrored, deleted, diffs, restorables));
    return restorables;
  }

  /** Caches the result of {@link #findRansomwareAlert}, which many requests need. */
  private record CachedRansomwareAlert(
      List<ImageRecord> images,
      long version,
      Instant acknowledged,
      Optional<RansomwareAlert> found) {}

  /** Any sudden rewrite of most of the volume that an operator has not yet acknowledged. */
  public Optional<RansomwareAlert> findRansomwareAlert(ArchiveVolumeMetadata volume)
      throws IOException {
    DiffStore diffs = diffStores.diffStore(volume.volume());
    long version = diffs.modificationCount();
    CachedRansomwareAlert last = alertCache.get(volume.volume());
    Instant seen = RansomwareAlert.acknowledgedAt(volume);
    boolean isSame =
        last != null
            && last.version == version
            && last.images.equals(volume.images())
            && last.acknowledged.equals(seen);
    if (isSame) return last.found;
    Optional<RansomwareAlert> found;
    try {
      found = RansomwareAlert.detect(volume.images(), diffs.all(), seen);
    } catch (UncheckedIOException e) {
      throw e.getCause();
    }
    alertCache.put(
        volume.volume(), new CachedRansomwareAlert(volume.images(), version, seen, found));
    return found;
  }

  /**
   * Opens the image of a point. For long reads, the caller must hold the point.
   *
   * @throws BackstayException if there is no such point, or if its checksums are damaged
   */
  public PointImage open(String volume, long gid) throws BackstayException, IOException {
    try {
      for (int i = 0; i < ATTEMPTS_MAX; i++) {
        Optional<PointImage> opened = tryToOpen(volume, gid);
        if (opened.isPresent()) return opened.get();
      }
      throw new IOException(
          "the diffs of %s are changing too fast to open point %d".formatted(volume, gid));
    } catch (CorruptImageException | DamagedDiffException e) {
      lostImageTracker.recheck(volume);
      throw ErrorCode.CORRUPT
          .exception("the checksums or diffs of point %d are damaged".formatted(gid))
          .attempted("read point %d of %s".formatted(gid, volume))
          .found(e.getMessage())
          .next(
              "to repair the damage from another archive: backstay repair start %1$s. If there is no other archive, new points require a full backup: backstay backup full %1$s"
                  .formatted(volume));
    }
  }

  /** Empty if the image or the diffs have changed meanwhile. */
  private Optional<PointImage> tryToOpen(String volume, long gid)
      throws BackstayException, IOException {
    RestorablePoints restorables = restorablePoints(volume);
    restorables.require(gid, "read point " + gid);
    PointRecipe recipe = restorables.recipe(gid).orElseThrow();
    ImageReadTracker.ReadLease readLease = readTracker.register(volume, recipe.image(), gid);
    boolean opened = false;
    try {
      // This no-op change waits for any apply that is being admitted, so either the apply sees this
      // reader or this reader sees the apply.
      Optional<ImageRecord> now =
          findUnchanged(recipe, store.updateOrRefuse(volume, before -> before));
      if (now.isEmpty()) return Optional.empty();
      Optional<PointImage> image = open(volume, now.get(), recipe, readLease);
      opened = image.isPresent();
      return image;
    } finally {
      if (!opened) readLease.close();
    }
  }

  /** The image's current state; empty if the recipe no longer yields its point. */
  private static Optional<ImageRecord> findUnchanged(
      PointRecipe recipe, ArchiveVolumeMetadata now) {
    return now.images().stream()
        .filter(image -> image.serial() == recipe.image().serial())
        .filter(image -> image.base().equals(recipe.image().base()))
        .filter(image ->
            image.applying().isEmpty() || image.applying().get().to().gid() <= recipe.gid())
        .findFirst();
  }

  private Optional<PointImage> open(
      String volume, ImageRecord image, PointRecipe recipe, ImageReadTracker.ReadLease readLease)
      throws IOException {
    if (recipe.diffs().isEmpty())
      return Optional.of(new LeasedImage(openStored(volume, image), readLease));
    Optional<DiffStore.Pin> pin = diffStores.diffStore(volume).pin(recipe.diffs());
    if (pin.isEmpty()) return Optional.empty();
    DiffLayer layer = DiffLayer.open(pin.get(), recipe.diffs(), diffStores.chainCache());
    try {
      return Optional.of(
          new VirtualImage(
              openStored(volume, image), layer, readLease, recipe.sizeBytes(), diffStores.env()));
    } catch (IOException | RuntimeException e) {
      layer.close();
      throw e;
    }
  }

  private StoredImageReader openStored(String volume, ImageRecord image) throws IOException {
    StoredImageReader reader =
        diffStores
            .imageStore()
            .openReader(ImageFiles.open(store.ensureVolumeDirectory(volume), image.ref()));
    try {
      reader.requireAnySection();
      return reader;
    } catch (IOException e) {
      reader.close();
      throw e;
    }
  }

  /** An image that contains exactly this point, without diffs. */
  private static final class LeasedImage implements PointImage {
    private final StoredImageReader image;
    private final ImageReadTracker.ReadLease readLease;

    LeasedImage(StoredImageReader image, ImageReadTracker.ReadLease readLease) {
      this.image = image;
      this.readLease = readLease;
    }

    @Override
    public long sizeBytes() {
      return image.sizeBytes();
    }

    @Override
    public long nextDataOffset(long offset, long end) throws IOException {
      return image.nextDataOffset(offset, end);
    }

    @Override
    public ImageRange read(long offset, BufferPool.Lease lease) throws IOException {
      return image.read(offset, lease);
    }

    @Override
    public Optional<RangeChecksums> storedChecksums(long offset) throws IOException {
      return image.storedChecksums(offset);
    }

    @Override
    public void readBlocks(long offset, ByteBuffer into) throws IOException {
      image.readBlocks(offset, into);
    }

    @Override
    public void close() throws IOException {
      try (readLease) {
        image.close();
      }
    }
  }
}
