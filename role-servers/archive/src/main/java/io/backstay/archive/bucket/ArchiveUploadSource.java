package io.backstay.archive.bucket;

import io.backstay.archive.diffs.DiffLayer;
import io.backstay.archive.diffs.DiffList;
import io.backstay.archive.diffs.DiffStore;
import io.backstay.archive.images.PointImage;
import io.backstay.archive.points.ArchiveContext;
import io.backstay.archive.points.DamageAssessor;
import io.backstay.archive.points.PointRecipe;
import io.backstay.bucket.ChangeSource;
import io.backstay.model.BackstayException;
import io.backstay.model.Hold;
import io.backstay.model.Point;
import io.backstay.wire.Message;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;

/** The points of a volume in this archive's own files. */
final class ArchiveUploadSource implements UploadSource {
  /**
   * If a bucket is unreachable for longer, the archive may delete the base of the next diff, and
   * must then upload a full image.
   */
  private static final Duration HOLD_DURATION = Duration.ofDays(7);

  /** Limits the writes to the volume's metadata, since an upload asks after every piece. */
  private static final Duration RENEW_INTERVAL = Duration.ofHours(1);

  private final ArchiveContext archive;
  private final String volume;
  private final String bucket;

  /**
   * @param bucket the bucket and medium that the points are held for
   */
  ArchiveUploadSource(ArchiveContext archive, String volume, String bucket) {
    this.archive = archive;
    this.volume = volume;
    this.bucket = bucket;
  }

  @Override
  public List<Point> pointsFrom(long gid) throws IOException {
    return archive.points().restorablePoints(volume).betweenGids(gid, Long.MAX_VALUE);
  }

  @Override
  public Message.ImageLogStart logOriginOf(Point point) throws IOException {
    PointRecipe recipe = recipe(point);
    return new Message.ImageLogStart(recipe.session(), recipe.endCut());
  }

  private PointRecipe recipe(Point point) throws IOException {
    return archive
        .points()
        .restorablePoints(volume)
        .recipe(point.gid())
        .orElseThrow(() -> new IOException("point %d was just removed".formatted(point.gid())));
  }

  @Override
  public ChangeSource openChanges(Optional<Point> base, Point point)
      throws BackstayException, IOException {
    Optional<DiffList> diffs =
        base.isPresent() ? diffsBetween(recipe(base.get()), recipe(point)) : Optional.empty();
    if (diffs.isPresent() && !DamageAssessor.hasKnownDamage(archive.store().get(volume))) {
      DiffStore.Pin pin =
          archive
              .diffStores()
              .diffStore(volume)
              .pin(diffs.get())
              .orElseThrow(() -> new IOException("the diffs were just merged"));
      return new DiffChangeSource(
          DiffLayer.open(pin, diffs.get(), archive.diffStores().chainCache()), point.sizeBytes());
    }
    PointImage image = archive.points().open(volume, point.gid());
    try {
      Optional<PointImage> earlier =
          base.isPresent()
              ? Optional.of(archive.points().open(volume, base.get().gid()))
              : Optional.empty();
      return new ImageChangeSource(earlier, image, archive.context().bufferPool());
    } catch (BackstayException | IOException | RuntimeException e) {
      image.close();
      throw e;
    }
  }

  /** The diffs from one point to the other; empty if a full backup or a branch lies between. */
  private static Optional<DiffList> diffsBetween(PointRecipe from, PointRecipe to) {
    int shared = from.diffs().size();
    boolean continues =
        from.image().serial() == to.image().serial()
            && from.image().base().equals(to.image().base())
            && shared < to.diffs().size()
            && (shared == 0 || to.diffs().get(shared - 1).equals(from.diffs().getLast()));
    return continues
        ? Optional.of(to.diffs().subList(shared, to.diffs().size()))
        : Optional.empty();
  }

  @Override
  public void holdPoint(HoldPurpose purpose, Point point) throws IOException {
    Hold hold =
        new Hold(
            holder(purpose), point.gid(), archive.context().holdClock().now().plus(HOLD_DURATION));
    boolean isHeld =
        archive.store().get(volume).holds().stream()
            .anyMatch(existing ->
                existing.operation().equals(hold.operation())
                    && existing.gid() == hold.gid()
                    && existing.expiry().plus(RENEW_INTERVAL).isAfter(hold.expiry()));
    if (!isHeld)
      archive.store().update(volume, before -> before.withoutHold(hold.operation()).withHold(hold));
  }

  @Override
  public void releaseHold(HoldPurpose purpose) throws IOException {
    if (archive.store().get(volume).isHeldBy(holder(purpose)))
      archive.store().update(volume, before -> before.withoutHold(holder(purpose)));
  }

  private String holder(HoldPurpose purpose) {
    return Hold.replicaHoldId(purpose == HoldPurpose.BASE ? bucket : bucket + "/upload");
  }
}
