package io.backstay.archive.retention;

import io.backstay.archive.diffs.DamagedDiffException;
import io.backstay.archive.diffs.DiffLayer;
import io.backstay.archive.diffs.DiffList;
import io.backstay.archive.diffs.DiffStore;
import io.backstay.archive.diffs.StoredDiff;
import io.backstay.archive.images.ApplyProgress;
import io.backstay.archive.images.ArchiveVolumeMetadata;
import io.backstay.archive.images.CorruptImageException;
import io.backstay.archive.images.ImageCutInterval;
import io.backstay.archive.images.ImageRecord;
import io.backstay.archive.points.ArchiveContext;
import io.backstay.archive.points.BranchResolver;
import io.backstay.archive.points.PointRecipe;
import io.backstay.archive.points.RestorablePoints;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.Point;
import io.backstay.model.PointRemovalDecision;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.operation.LedgerEntry;
import io.backstay.operation.OperationHandler.Completion;
import io.backstay.operation.OperationTask;
import io.backstay.operation.RunningOperation;
import io.backstay.wire.Command;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * Writes the oldest diffs of a volume into its image, so that a later point becomes the oldest one.
 * Earlier points are lost as soon as the work begins, because the image itself is changed. If an
 * apply is interrupted, the next apply resumes it.
 */
public final class ApplyTask implements OperationTask<ArchiveVolumeMetadata, Work.Apply> {
  private final ArchiveContext archive;
  private final RemovalValidator validator;

  public ApplyTask(ArchiveContext archive, RemovalValidator validator) {
    this.archive = archive;
    this.validator = validator;
  }

  /**
   * Before any byte of the image is changed, a single metadata write records the apply, the loss of
   * the earlier points and the ledger entry.
   */
  @Override
  public ArchiveVolumeMetadata admit(
      ArchiveVolumeMetadata before, Command.StartOperation start, Work.Apply apply)
      throws BackstayException, IOException {
    RestorablePoints restorables = archive.points().restorablePoints(before);
    Point target = allowedTarget(before, restorables, start, apply);
    PointRecipe recipe = restorables.recipe(target.gid()).orElseThrow();
    int destroyed = restorables.countBefore(target.gid());
    ArchiveVolumeMetadata allowed =
        destroyed == 0
            ? before
            : validator.consumeGrant(before, start, "apply", Long.toString(apply.gid()));
    return recipe.diffs().isEmpty() ? allowed : withApplyStarted(allowed, recipe, destroyed);
  }

  /** The point that will become the oldest. Refuses if an older point is still needed. */
  private Point allowedTarget(
      ArchiveVolumeMetadata before,
      RestorablePoints restorables,
      Command.StartOperation start,
      Work.Apply apply)
      throws BackstayException {
    Point target = target(before, restorables, apply);
    validator.requireNotHeld(before, start, gid -> gid < target.gid());
    validator.requireNoReaders(archive.points().readTracker(), start, target.gid());
    return target;
  }

  /** The points that {@link #admit} would destroy, and the new oldest point. */
  public Iterable<PointRemovalDecision> previewPointRemovals(
      ArchiveVolumeMetadata volume, Command.StartOperation start, Work.Apply apply)
      throws BackstayException, IOException {
    RestorablePoints restorables = archive.points().restorablePoints(volume);
    long oldest = allowedTarget(volume, restorables, start, apply).gid();
    return LazyRemovalDecisions.of(
        restorables.betweenGids(0, oldest),
        point ->
            PointRemovalDecision.of(
                point, point.gid() < oldest ? List.of() : List.of("becomes the oldest point")));
  }

  /**
   * Like {@link #admit}, but for a caller that already has permission to destroy the points before
   * {@code gid}. Fails if any of them is being read.
   */
  ArchiveVolumeMetadata begin(ArchiveVolumeMetadata before, long gid)
      throws BackstayException, IOException {
    RestorablePoints restorables = archive.points().restorablePoints(before);
    Point target = target(before, restorables, new Work.Apply(gid, Optional.empty()));
    PointRecipe recipe = restorables.recipe(target.gid()).orElseThrow();
    validator.requireStillNotHeld(before, held -> held < target.gid());
    boolean isRead =
        archive
            .points()
            .readTracker()
            .oldestGidInUse(before.volume())
            .filter(read -> read < target.gid())
            .isPresent();
    if (isRead)
      throw new IOException("a point before gid %d is being read".formatted(target.gid()));
    return recipe.diffs().isEmpty()
        ? before
        : withApplyStarted(before, recipe, restorables.countBefore(target.gid()));
  }

  /** The newest point up to the requested gid, but no older than an unfinished apply's target. */
  private static Point target(
      ArchiveVolumeMetadata before, RestorablePoints restorables, Work.Apply apply)
      throws BackstayException {
    long least =
        before.images().stream()
            .flatMap(image -> image.applying().stream())
            .mapToLong(applying -> applying.to().gid())
            .max()
            .orElse(0);
    long gid = Math.max(least, apply.gid());
    Optional<Point> target = restorables.newestAncestorUpTo(gid);
    if (target.isEmpty()) restorables.require(gid, "apply");
    return target.orElseThrow();
  }

  private static ArchiveVolumeMetadata withApplyStarted(
      ArchiveVolumeMetadata before, PointRecipe recipe, int destroyed) {
    StoredDiff last = recipe.diffs().getLast();
    // An unfinished apply may have changed any data up to the position it recorded.
    Optional<ApplyProgress> begun = recipe.image().applying();
    boolean same = begun.isPresent() && begun.get().to().equals(last.end());
    ApplyProgress next =
        new ApplyProgress(
            last.end(),
            recipe.sizeBytes(),
            recipe.diffs().size(),
            destroyed,
            same ? begun.get().doneBytes() : 0,
            begun.map(ApplyProgress::begunBytes).orElse(0L));
    return before.withImages(
        before.images().stream()
            .map(image ->
                image.serial() == recipe.image().serial()
                    ? image.withApplyProgress(Optional.of(next))
                    : image)
            .toList());
  }

  @Override
  public Completion<ArchiveVolumeMetadata> attempt(RunningOperation operation, Work.Apply apply)
      throws BackstayException, IOException, InterruptedException {
    String volume = operation.volume();
    ArchiveVolumeMetadata now = archive.store().get(volume);
    Optional<ImageRecord> begun =
        now.images().stream().filter(image -> image.applying().isPresent()).findFirst();
    if (begun.isEmpty()) return nothingToApply(operation, apply);
    ImageRecord image = begun.get();
    ApplyProgress applying = image.applying().get();
    DiffStore diffs = archive.diffStores().diffStore(volume);
    DiffList chain = BranchResolver.pendingApplyDiffs(now, image, diffs);
    long chainBytes = diffs.estimateStoredBytes(chain);
    Instant lastBackup =
        chain
            .hashBackupDiffs()
            .lastOfEachSpan()
            .map(storedDiff -> storedDiff.end().time())
            .reduce(image.lastFullSourceReadTime(), (_, later) -> later);
    StoredDiff last = chain.getLast();
    long bytesBefore = archive.diffStores().exclusiveBytes(now, image);
    long storedBytes = rewrite(operation, image, chain);
    long growth = archive.diffStores().exclusiveBytes(now, image) - bytesBefore;
    ImageRecord applied = appliedImage(image, applying, last, storedBytes, lastBackup);
    long freed = Math.max(0, chainBytes + droppedBytes(now, applied) - growth);
    return new Completion<>(
        new WorkResult.Applied(
            applying.to().gid(),
            applying.diffs(),
            applying.pointsDestroyed(),
            freed,
            operation.elapsedSeconds()),
        before -> before.withImages(remainingImages(before, applied)),
        () -> archive.diffStores().writeNotesAndPruneFiles(volume));
  }

  private long rewrite(RunningOperation operation, ImageRecord image, DiffList chain)
      throws BackstayException, IOException, InterruptedException {
    String volume = operation.volume();
    ApplyProgress applying = image.applying().orElseThrow();
    DiffStore.Pin pin =
        archive
            .diffStores()
            .diffStore(volume)
            .pin(chain)
            .orElseThrow(() ->
                new IOException("the diffs of %s changed during the operation".formatted(volume)));
    try (DiffLayer layer =
        DiffLayer.openWithoutStoredIndexes(pin, chain, archive.diffStores().chainCache())) {
      return new ImageApplier(archive, operation, image, layer)
          .run(
              chain.bytes(),
              (done, begun) ->
                  archive
                      .store()
                      .update(volume, before -> withProgress(before, image, done, begun)));
    } catch (CorruptImageException | DamagedDiffException e) {
      throw ErrorCode.CORRUPT
          .exception("the changes to apply are damaged")
          .attempted("apply diffs up to gid %d of %s".formatted(applying.to().gid(), volume))
          .found(e.getMessage())
          .next("take a full backup now, then apply diffs up to a point from that backup");
    }
  }

  private static ArchiveVolumeMetadata withProgress(
      ArchiveVolumeMetadata before, ImageRecord image, long done, long begun) {
    return before.withImages(
        before.images().stream()
            .map(record ->
                record.serial() == image.serial()
                    ? record.withApplyProgress(
                        record.applying().map(applying -> applying.withProgress(done, begun)))
                    : record)
            .toList());
  }

  private static ImageRecord appliedImage(
      ImageRecord image,
      ApplyProgress applying,
      StoredDiff last,
      long storedBytes,
      Instant lastBackup) {
    return new ImageRecord(
        image.serial(),
        image.id(),
        image.operation(),
        new Point(
            applying.to().gid(),
            applying.to().time(),
            applying.to().label(),
            true,
            applying.sizeBytes(),
            storedBytes,
            last.proof()),
        new ImageCutInterval(last.session(), applying.to(), applying.to()),
        Optional.empty(),
        Optional.empty(),
        Optional.of(lastBackup));
  }

  /** The remaining images: the changed one and all later ones. */
  private static List<ImageRecord> remainingImages(
      ArchiveVolumeMetadata before, ImageRecord applied) {
    List<ImageRecord> left = new ArrayList<>();
    for (ImageRecord image : before.images()) {
      if (image.serial() == applied.serial()) left.add(applied);
      else if (image.point().gid() > applied.point().gid()) left.add(image);
    }
    return left;
  }

  private long droppedBytes(ArchiveVolumeMetadata now, ImageRecord applied) {
    List<ImageRecord> left = remainingImages(now, applied);
    return now.images().stream()
        .filter(image -> left.stream().noneMatch(record -> record.serial() == image.serial()))
        .mapToLong(image -> archive.diffStores().exclusiveBytes(now, image))
        .sum();
  }

  /** The image already represents the target point, so only older images are deleted. */
  private Completion<ArchiveVolumeMetadata> nothingToApply(
      RunningOperation operation, Work.Apply apply) throws IOException {
    String volume = operation.volume();
    ArchiveVolumeMetadata now = archive.store().get(volume);
    RestorablePoints restorables = archive.points().restorablePoints(now);
    Point target = restorables.newestAncestorUpTo(apply.gid()).orElseThrow();
    ImageRecord image = restorables.recipe(target.gid()).orElseThrow().image();
    return new Completion<>(
        new WorkResult.Applied(
            target.gid(),
            0,
            restorables.countBefore(target.gid()),
            droppedBytes(now, image),
            operation.elapsedSeconds()),
        before -> {
          // Check the holds again. Nothing has recorded the loss of these points yet, so a hold may
          // have been taken since the operation was admitted.
          validator.requireStillNotHeld(before, gid -> gid < target.gid());
          return before.withImages(remainingImages(before, image));
        },
        () -> archive.diffStores().writeNotesAndPruneFiles(volume));
  }

  @Override
  public ArchiveVolumeMetadata metadataAfterAbort(
      ArchiveVolumeMetadata before, LedgerEntry entry, Work.Apply apply) {
    return withoutUnstartedApply(before);
  }

  /** If the apply has not written any data yet, no point is lost. */
  static ArchiveVolumeMetadata withoutUnstartedApply(ArchiveVolumeMetadata before) {
    return before.withImages(
        before.images().stream()
            .map(image ->
                image.withApplyProgress(
                    image.applying().filter(progress -> progress.begunBytes() > 0)))
            .toList());
  }
}
