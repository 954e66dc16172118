package io.backstay.archive.bucket;

import io.backstay.archive.diffs.DiffLayer;
import io.backstay.archive.diffs.DiffStore;
import io.backstay.archive.diffs.Diffs;
import io.backstay.archive.images.PointImage;
import io.backstay.archive.points.ArchiveParts;
import io.backstay.archive.points.KnownDamage;
import io.backstay.archive.points.Recipe;
import io.backstay.bucket.Changes;
import io.backstay.model.Hold;
import io.backstay.model.Point;
import io.backstay.model.RefusedException;
import io.backstay.wire.Message;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;

/**
 * The points of a volume in this archive's own files.
 *
 * @param bucket the bucket and medium that the points are held for
 */
record ArchivedPoints(ArchiveParts at, String volume, String bucket) implements LocalPoints {
  /**
   * If a bucket is unreachable for longer, the archive may delete the base of the next diff, and
   * must then upload a full image.
   */
  private static final Duration HELD_FOR = Duration.ofDays(7);

  /** Limits the writes to the volume's metadata, since an upload asks after every piece. */
  private static final Duration RENEWED_EVERY = Duration.ofHours(1);

  @Override
  public List<Point> from(long gid) throws IOException {
    return at.points().of(volume).between(gid, Long.MAX_VALUE);
  }

  @Override
  public Message.LogOrigin origin(Point point) throws IOException {
    Recipe recipe = recipe(point);
    return new Message.LogOrigin(recipe.session(), recipe.end());
  }

  private Recipe recipe(Point point) throws IOException {
    return at.points()
        .of(volume)
        .recipe(point.gid())
        .orElseThrow(() -> new IOException("point %d was just removed".formatted(point.gid())));
  }

  @Override
  public Changes changes(Optional<Point> base, Point point) throws RefusedException, IOException {
    Optional<Diffs> diffs =
        base.isPresent() ? between(recipe(base.get()), recipe(point)) : Optional.empty();
    if (diffs.isPresent() && !KnownDamage.isKnown(at.store().get(volume))) {
      DiffStore.Pin pin =
          at.histories()
              .of(volume)
              .pin(diffs.get())
              .orElseThrow(() -> new IOException("the diffs were just merged"));
      return new DiffChanges(
          DiffLayer.open(pin, diffs.get(), at.histories().memory()), point.sizeBytes());
    }
    PointImage image = at.points().open(volume, point.gid());
    try {
      Optional<PointImage> earlier =
          base.isPresent()
              ? Optional.of(at.points().open(volume, base.get().gid()))
              : Optional.empty();
      return new ImageChanges(earlier, image, at.parts().pool());
    } catch (RefusedException | IOException | RuntimeException e) {
      image.close();
      throw e;
    }
  }

  /** The diffs from one point to the other; empty if a full backup or a branch lies between. */
  private static Optional<Diffs> between(Recipe from, Recipe to) {
    int shared = from.diffs().size();
    boolean leadsOn =
        from.image().serial() == to.image().serial()
            && from.image().base().equals(to.image().base())
            && shared < to.diffs().size()
            && (shared == 0 || to.diffs().get(shared - 1).equals(from.diffs().getLast()));
    return leadsOn ? Optional.of(to.diffs().subList(shared, to.diffs().size())) : Optional.empty();
  }

  @Override
  public void keep(Purpose purpose, Point point) throws IOException {
    Hold hold = new Hold(holder(purpose), point.gid(), at.parts().holdClock().now().plus(HELD_FOR));
    boolean isHeld =
        at.store().get(volume).holds().stream()
            .anyMatch(one ->
                one.operation().equals(hold.operation())
                    && one.gid() == hold.gid()
                    && one.expiry().plus(RENEWED_EVERY).isAfter(hold.expiry()));
    if (!isHeld) at.store().update(volume, before -> before.release(hold.operation()).hold(hold));
  }

  @Override
  public void release(Purpose purpose) throws IOException {
    if (at.store().get(volume).isHeldBy(holder(purpose)))
      at.store().update(volume, before -> before.release(holder(purpose)));
  }

  private String holder(Purpose purpose) {
    return Hold.forReplicaAt(purpose == Purpose.BASE ? bucket : bucket + "/upload");
  }
}
