package io.backstay.archive.points;

import io.backstay.archive.diffs.DamagedDiffException;
import io.backstay.archive.diffs.DiffLayer;
import io.backstay.archive.diffs.DiffStore;
import io.backstay.archive.diffs.Diffs;
import io.backstay.archive.diffs.LeftOutDiff;
import io.backstay.archive.images.Applying;
import io.backstay.archive.images.ArchiveVolume;
import io.backstay.archive.images.CorruptImageException;
import io.backstay.archive.images.Image;
import io.backstay.archive.images.ImageFiles;
import io.backstay.archive.images.LostImages;
import io.backstay.archive.images.OpenImages;
import io.backstay.archive.images.PointImage;
import io.backstay.archive.images.Sidecar;
import io.backstay.archive.images.StoredImage;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.seam.BufferPool;
import io.backstay.transfer.Range;
import io.backstay.volume.VolumeStore;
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
public final class PointImages {
  /** Maximum number of attempts if the chain changes while it is being opened. */
  private static final int ATTEMPTS_MAX = 20;

  private final VolumeStore<ArchiveVolume> store;
  private final VolumeHistories histories;
  private final LostImages lost;
  private final OpenImages open = new OpenImages();
  private final Map<String, Known> known = new ConcurrentHashMap<>();
  private final Map<String, Looked> looked = new ConcurrentHashMap<>();

  private record Known(
      List<Image> images,
      Set<Long> lost,
      long version,
      Optional<QuietTimes.Quiet> quiet,
      boolean mirrored,
      Set<Long> deleted,
      DiffStore diffs,
      RestorablePoints restorables) {}

  public PointImages(VolumeStore<ArchiveVolume> store, VolumeHistories histories) {
    this.store = store;
    this.histories = histories;
    this.lost = new LostImages(store, histories.time());
    histories.indexChainsOf(volume -> of(volume).chains().stream().map(ImageChain::diffs).toList());
  }

  /** Images whose points cannot be restored. */
  public LostImages lost() {
    return lost;
  }

  /**
   * Checks that the files of images and diffs exist, unless they were checked recently. Points with
   * missing files are no longer listed.
   */
  public void look(String volume) {
    if (!lost.look(volume)) return;
    histories.lookForMissing(volume);
  }

  public OpenImages open() {
    return open;
  }

  /**
   * The unusable diffs whose changes no point contains. Older unusable diffs are ignored if a later
   * point can be restored without them.
   */
  public List<LeftOutDiff> missing(String volume) throws IOException {
    long latest = of(volume).latestGid().orElse(-1);
    return histories.of(volume).damage().stream()
        .filter(one -> one.diff().to().begin() > latest)
        .toList();
  }

  public RestorablePoints of(String volume) throws IOException {
    return of(store.get(volume));
  }

  /** The restorable points of a volume with this metadata. */
  public RestorablePoints of(ArchiveVolume volume) throws IOException {
    DiffStore diffs = histories.of(volume.volume());
    long version = diffs.version();
    Optional<QuietTimes.Quiet> quiet = histories.quiet(volume.volume());
    boolean mirrored = volume.record().filter(record -> !record.standbys().isEmpty()).isPresent();
    Set<Long> gone = lost.of(volume.volume()).keySet();
    Set<Long> deleted = volume.deletedPoints().keySet();
    Known last = known.get(volume.volume());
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
      Diffs all = diffs.all();
      List<ImageChain> chains = new ArrayList<>();
      for (Image image : volume.images())
        if (!gone.contains(image.serial()))
          for (Diffs kept : Branches.of(volume, image, all)) chains.add(ImageChain.of(image, kept));
      restorables = new RestorablePoints(volume.volume(), chains, quiet, mirrored, deleted);
    } catch (UncheckedIOException e) {
      throw e.getCause();
    }
    known.put(
        volume.volume(),
        new Known(volume.images(), gone, version, quiet, mirrored, deleted, diffs, restorables));
    return restorables;
  }

  /** Caches the result of {@link #rewrite}, which many requests need. */
  private record Looked(List<Image> images, long version, Instant seen, Optional<Rewrite> found) {}

  /** Any sudden rewrite of most of the volume that an operator has not yet acknowledged. */
  public Optional<Rewrite> rewrite(ArchiveVolume volume) throws IOException {
    DiffStore diffs = histories.of(volume.volume());
    long version = diffs.version();
    Looked last = looked.get(volume.volume());
    Instant seen = Rewrite.seen(volume);
    boolean isSame =
        last != null
            && last.version == version
            && last.images.equals(volume.images())
            && last.seen.equals(seen);
    if (isSame) return last.found;
    Optional<Rewrite> found;
    try {
      found = Rewrite.in(volume.images(), diffs.all(), seen);
    } catch (UncheckedIOException e) {
      throw e.getCause();
    }
    looked.put(volume.volume(), new Looked(volume.images(), version, seen, found));
    return found;
  }

  /**
   * Opens the image of a point. For long reads, the caller must hold the point.
   *
   * @throws RefusedException if there is no such point, or if its checksums are damaged
   */
  public PointImage open(String volume, long gid) throws RefusedException, IOException {
    try {
      for (int i = 0; i < ATTEMPTS_MAX; i++) {
        Optional<PointImage> opened = tryToOpen(volume, gid);
        if (opened.isPresent()) return opened.get();
      }
      throw new IOException(
          "the diffs of %s are changing too fast to open point %d".formatted(volume, gid));
    } catch (CorruptImageException | DamagedDiffException e) {
      lost.lookAgain(volume);
      throw new RefusedException(
          Refusal.of(
                  RefusalCode.CORRUPT,
                  "the checksums or diffs of point %d are damaged".formatted(gid))
              .attempted("read point %d of %s".formatted(gid, volume))
              .found(e.getMessage())
              .next(
                  "to repair the damage from another archive: backstay repair start %1$s. If there is no other archive, new points require a full backup: backstay backup full %1$s"
                      .formatted(volume)));
    }
  }

  /** Empty if the image or the diffs have changed meanwhile. */
  private Optional<PointImage> tryToOpen(String volume, long gid)
      throws RefusedException, IOException {
    RestorablePoints restorables = of(volume);
    restorables.require(gid, "read point " + gid);
    Recipe recipe = restorables.recipe(gid).orElseThrow();
    OpenImages.Use use = open.use(volume, recipe.image(), gid);
    boolean opened = false;
    try {
      // This no-op change waits for any apply that is being admitted, so either the apply sees this
      // reader or this reader sees the apply.
      Optional<Image> now = isStill(recipe, store.change(volume, before -> before));
      if (now.isEmpty()) return Optional.empty();
      Optional<PointImage> image = open(volume, now.get(), recipe, use);
      opened = image.isPresent();
      return image;
    } finally {
      if (!opened) use.close();
    }
  }

  /** The image's current state; empty if the recipe no longer yields its point. */
  private static Optional<Image> isStill(Recipe recipe, ArchiveVolume now) {
    return now.images().stream()
        .filter(image -> image.serial() == recipe.image().serial())
        .filter(image -> image.base().equals(recipe.image().base()))
        .filter(image ->
            image.applying().isEmpty() || image.applying().get().to().gid() <= recipe.gid())
        .findFirst();
  }

  private Optional<PointImage> open(String volume, Image image, Recipe recipe, OpenImages.Use use)
      throws IOException {
    if (recipe.diffs().isEmpty()) return Optional.of(new Held(stored(volume, image), use));
    Optional<DiffStore.Pin> pin = histories.of(volume).pin(recipe.diffs());
    if (pin.isEmpty()) return Optional.empty();
    DiffLayer layer = DiffLayer.open(pin.get(), recipe.diffs(), histories.memory());
    try {
      return Optional.of(
          new VirtualImage(
              stored(volume, image), layer, use, recipe.sizeBytes(), histories.time()));
    } catch (IOException | RuntimeException e) {
      layer.close();
      throw e;
    }
  }

  private StoredImage stored(String volume, Image image) throws IOException {
    long sizeBytes = image.point().sizeBytes();
    return new StoredImage(
        ImageFiles.open(
            store.directory(volume),
            image.serial(),
            sizeBytes,
            image.applying().map(Applying::sizeBytes).orElse(sizeBytes)));
  }

  /** An image that contains exactly this point, without diffs. */
  private record Held(StoredImage image, OpenImages.Use use) implements PointImage {
    @Override
    public long sizeBytes() {
      return image.sizeBytes();
    }

    @Override
    public long nextData(long offset, long end) throws IOException {
      return image.nextData(offset, end);
    }

    @Override
    public Range read(long offset, BufferPool.Lease lease) throws IOException {
      return image.read(offset, lease);
    }

    @Override
    public Optional<Sidecar.Entry> stored(long offset) throws IOException {
      return use.isRewritten() ? Optional.empty() : image.stored(offset);
    }

    @Override
    public void readBlock(long offset, ByteBuffer into) throws IOException {
      image.readBlock(offset, into);
    }

    @Override
    public void close() throws IOException {
      try (use) {
        image.close();
      }
    }
  }
}
