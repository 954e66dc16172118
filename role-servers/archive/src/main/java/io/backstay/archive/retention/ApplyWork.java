package io.backstay.archive.retention;

import io.backstay.archive.diffs.DamagedDiffException;
import io.backstay.archive.diffs.DiffLayer;
import io.backstay.archive.diffs.DiffStore;
import io.backstay.archive.diffs.Diffs;
import io.backstay.archive.diffs.KeptDiff;
import io.backstay.archive.images.Applying;
import io.backstay.archive.images.ArchiveVolume;
import io.backstay.archive.images.CorruptImageException;
import io.backstay.archive.images.Generations;
import io.backstay.archive.images.Image;
import io.backstay.archive.images.ImageFiles;
import io.backstay.archive.images.ImageNote;
import io.backstay.archive.points.ArchiveParts;
import io.backstay.archive.points.Branches;
import io.backstay.archive.points.Recipe;
import io.backstay.archive.points.RestorablePoints;
import io.backstay.model.Point;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.RemovalDecision;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.volume.LedgerEntry;
import io.backstay.volume.OperationRole.Conclusion;
import io.backstay.volume.RunningOperation;
import io.backstay.volume.Task;
import io.backstay.wire.Command;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * Writes the oldest diffs of a volume into its image, so that a later point becomes the oldest one
 * (rule X9). Earlier points are lost as soon as the work begins, because the image is changed in
 * place. If an apply is interrupted, the next apply resumes it.
 */
public record ApplyWork(ArchiveParts at, RemovalCheck admission)
    implements Task<ArchiveVolume, Work.Apply> {
  /**
   * Before any byte of the image is changed, a single metadata write records the apply, the loss of
   * the earlier points and the ledger entry.
   */
  @Override
  public ArchiveVolume admit(ArchiveVolume before, Command.Start start, Work.Apply apply)
      throws RefusedException, IOException {
    RestorablePoints restorables = at.points().of(before);
    Point target = allowed(before, restorables, start, apply);
    Recipe recipe = restorables.recipe(target.gid()).orElseThrow();
    int destroyed = restorables.before(target.gid());
    ArchiveVolume allowed =
        destroyed == 0
            ? before
            : admission.using(before, start, "apply", Long.toString(apply.gid()));
    return recipe.diffs().isEmpty() ? allowed : applying(allowed, recipe, destroyed);
  }

  /** The point that will become the oldest. Refuses if an older point is still needed. */
  private Point allowed(
      ArchiveVolume before, RestorablePoints restorables, Command.Start start, Work.Apply apply)
      throws RefusedException {
    Point target = target(before, restorables, apply);
    admission.refuseHeld(before, start, gid -> gid < target.gid());
    admission.refuseRead(at.points().open(), start, target.gid());
    return target;
  }

  /** The points that {@link #admit} would destroy, and the new oldest point. */
  public Iterable<RemovalDecision> fates(
      ArchiveVolume volume, Command.Start start, Work.Apply apply)
      throws RefusedException, IOException {
    RestorablePoints restorables = at.points().of(volume);
    long oldest = allowed(volume, restorables, start, apply).gid();
    return Fates.of(
        restorables.between(0, oldest),
        point ->
            RemovalDecision.of(
                point, point.gid() < oldest ? List.of() : List.of("becomes the oldest point")));
  }

  /**
   * Like {@link #admit}, but for a caller that already has permission to destroy the points before
   * {@code gid}. Fails if any of them is being read.
   */
  ArchiveVolume begin(ArchiveVolume before, long gid) throws RefusedException, IOException {
    RestorablePoints restorables = at.points().of(before);
    Point target = target(before, restorables, new Work.Apply(gid, Optional.empty()));
    Recipe recipe = restorables.recipe(target.gid()).orElseThrow();
    admission.requireFree(before, held -> held < target.gid());
    boolean isRead =
        at.points()
            .open()
            .oldestRead(before.volume())
            .filter(read -> read < target.gid())
            .isPresent();
    if (isRead)
      throw new IOException("a point before gid %d is being read".formatted(target.gid()));
    return recipe.diffs().isEmpty()
        ? before
        : applying(before, recipe, restorables.before(target.gid()));
  }

  /** The newest point up to the requested gid, but no older than an unfinished apply's target. */
  private static Point target(ArchiveVolume before, RestorablePoints restorables, Work.Apply apply)
      throws RefusedException {
    long least =
        before.images().stream()
            .flatMap(image -> image.applying().stream())
            .mapToLong(applying -> applying.to().gid())
            .max()
            .orElse(0);
    long gid = Math.max(least, apply.gid());
    Optional<Point> target = restorables.leadingOnUpTo(gid);
    if (target.isEmpty()) restorables.require(gid, "apply");
    return target.orElseThrow();
  }

  private static ArchiveVolume applying(ArchiveVolume before, Recipe recipe, int destroyed) {
    KeptDiff last = recipe.diffs().getLast();
    // An unfinished apply may have changed any data up to the position it recorded.
    Optional<Applying> begun = recipe.image().applying();
    boolean same = begun.isPresent() && begun.get().to().equals(last.end());
    Applying next =
        new Applying(
            last.end(),
            recipe.sizeBytes(),
            recipe.diffs().size(),
            destroyed,
            same ? begun.get().doneBytes() : 0,
            begun.map(Applying::begunBytes).orElse(0L));
    return before.with(
        before.images().stream()
            .map(image ->
                image.serial() == recipe.image().serial() ? image.with(Optional.of(next)) : image)
            .toList());
  }

  @Override
  public Conclusion<ArchiveVolume> attempt(RunningOperation operation, Work.Apply apply)
      throws RefusedException, IOException, InterruptedException {
    String volume = operation.volume();
    ArchiveVolume now = at.store().get(volume);
    Optional<Image> begun =
        now.images().stream().filter(image -> image.applying().isPresent()).findFirst();
    if (begun.isEmpty()) return nothingToFold(operation, apply);
    Image image = begun.get();
    Applying applying = image.applying().get();
    Diffs chain = Branches.toFinishApplying(now, image, at.histories().of(volume));
    long chainBytes = chain.bytes();
    Instant lastBackup =
        chain
            .compared()
            .lasts()
            .map(kept -> kept.end().time())
            .reduce(image.lastBackup(), (_, later) -> later);
    KeptDiff last = chain.getLast();
    long storedBytes = rewrite(operation, image, chain);
    Image folded = folded(image, applying, last, storedBytes, lastBackup);
    long freed = chainBytes + droppedBytes(now, folded);
    return new Conclusion<>(
        new WorkResult.Applied(
            applying.to().gid(),
            applying.diffs(),
            applying.pointsDestroyed(),
            freed,
            operation.seconds()),
        before -> before.with(left(before, folded)),
        () -> at.histories().tidy(volume));
  }

  private long rewrite(RunningOperation operation, Image image, Diffs chain)
      throws RefusedException, IOException, InterruptedException {
    String volume = operation.volume();
    Applying applying = image.applying().orElseThrow();
    DiffStore.Pin pin =
        at.histories()
            .of(volume)
            .pin(chain)
            .orElseThrow(() ->
                new IOException("the diffs of %s changed during the operation".formatted(volume)));
    try (DiffLayer layer = DiffLayer.openFromDiffs(pin, chain, at.histories().memory());
        ImageFiles files =
            ImageFiles.open(
                at.store().directory(volume).relief(),
                image.serial(),
                image.point().sizeBytes(),
                applying.sizeBytes())) {
      ImageNote.write(at.store().directory(volume), image);
      at.points().open().rewriting(volume, image.serial());
      return new ApplyRun(
              at.parts(),
              image,
              files,
              layer,
              (done, begun) -> at.store().update(volume, before -> at(before, image, done, begun)))
          .run(operation);
    } catch (CorruptImageException | DamagedDiffException e) {
      throw new RefusedException(
          Refusal.of(RefusalCode.CORRUPT, "the changes to apply are damaged")
              .attempted("apply diffs up to gid %d of %s".formatted(applying.to().gid(), volume))
              .found(e.getMessage())
              .next("take a full backup now, then apply diffs up to a point from that backup"));
    }
  }

  private static ArchiveVolume at(ArchiveVolume before, Image image, long done, long begun) {
    return before.with(
        before.images().stream()
            .map(one ->
                one.serial() == image.serial()
                    ? one.with(one.applying().map(applying -> applying.at(done, begun)))
                    : one)
            .toList());
  }

  private static Image folded(
      Image image, Applying applying, KeptDiff last, long storedBytes, Instant lastBackup) {
    return new Image(
        image.serial(),
        image.operation(),
        new Point(
            applying.to().gid(),
            applying.to().time(),
            applying.to().label(),
            true,
            applying.sizeBytes(),
            storedBytes,
            last.proof()),
        new Generations(last.session(), applying.to(), applying.to()),
        Optional.empty(),
        Optional.empty(),
        Optional.of(lastBackup));
  }

  /** The remaining images: the changed one and all later ones. */
  private static List<Image> left(ArchiveVolume before, Image folded) {
    List<Image> left = new ArrayList<>();
    for (Image image : before.images()) {
      if (image.serial() == folded.serial()) left.add(folded);
      else if (image.point().gid() > folded.point().gid()) left.add(image);
    }
    return left;
  }

  private static long droppedBytes(ArchiveVolume now, Image folded) {
    List<Image> left = left(now, folded);
    return now.images().stream()
        .filter(image -> left.stream().noneMatch(one -> one.serial() == image.serial()))
        .mapToLong(image -> image.point().storedBytes())
        .sum();
  }

  /** The image already represents the target point, so only older images are deleted. */
  private Conclusion<ArchiveVolume> nothingToFold(RunningOperation operation, Work.Apply apply)
      throws IOException {
    String volume = operation.volume();
    ArchiveVolume now = at.store().get(volume);
    RestorablePoints restorables = at.points().of(now);
    Point target = restorables.leadingOnUpTo(apply.gid()).orElseThrow();
    Image image = restorables.recipe(target.gid()).orElseThrow().image();
    return new Conclusion<>(
        new WorkResult.Applied(
            target.gid(),
            0,
            restorables.before(target.gid()),
            droppedBytes(now, image),
            operation.seconds()),
        before -> {
          // Check the holds again. Nothing has recorded the loss of these points yet, so a hold may
          // have been taken since the operation was admitted.
          admission.requireFree(before, gid -> gid < target.gid());
          return before.with(left(before, image));
        },
        () -> at.histories().tidy(volume));
  }

  /** If the apply has not written any data yet, no point is lost. */
  @Override
  public ArchiveVolume givenUp(ArchiveVolume before, LedgerEntry entry, Work.Apply apply) {
    return before.with(
        before.images().stream()
            .map(image -> image.with(image.applying().filter(one -> one.begunBytes() > 0)))
            .toList());
  }
}
