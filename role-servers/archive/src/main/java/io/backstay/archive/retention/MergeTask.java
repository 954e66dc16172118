package io.backstay.archive.retention;

import io.backstay.archive.diffs.DiffList;
import io.backstay.archive.diffs.DiffStore;
import io.backstay.archive.diffs.StoredDiff;
import io.backstay.archive.images.ArchiveVolumeMetadata;
import io.backstay.archive.points.ArchiveContext;
import io.backstay.archive.points.BranchResolver;
import io.backstay.diff.DiffDraft;
import io.backstay.model.BackstayException;
import io.backstay.model.Compression;
import io.backstay.model.ErrorCode;
import io.backstay.model.Point;
import io.backstay.model.PointRemovalDecision;
import io.backstay.model.ShippingSettings;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.operation.OperationHandler.Completion;
import io.backstay.operation.OperationTask;
import io.backstay.operation.RunningOperation;
import io.backstay.platform.NoSpaceException;
import io.backstay.wdiff.DiffSidecar;
import io.backstay.wire.Command;
import java.io.IOException;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.LongPredicate;

/**
 * Combines neighbouring diffs of a volume. The points between them are removed, except for explicit
 * snapshots and held points. Each step is self-contained, so an interrupted merge leaves a valid
 * chain.
 */
public final class MergeTask implements OperationTask<ArchiveVolumeMetadata, Work.Merge> {
  /** The refusal code if there is no space to merge. The oldest points can still be removed. */
  static final ErrorCode NO_SPACE = ErrorCode.TOO_SMALL;

  private final ArchiveContext archive;
  private final RemovalValidator validator;

  public MergeTask(ArchiveContext archive, RemovalValidator validator) {
    this.archive = archive;
    this.validator = validator;
  }

  @Override
  public ArchiveVolumeMetadata admit(
      ArchiveVolumeMetadata before, Command.StartOperation start, Work.Merge merge)
      throws BackstayException, IOException {
    int destroyed = destroyedCount(before, merge);
    return destroyed == 0
        ? before
        : validator.consumeGrant(
            before, start, "merge", "%d-%d".formatted(merge.fromGid(), merge.toGid()));
  }

  private int destroyedCount(ArchiveVolumeMetadata volume, Work.Merge merge) throws IOException {
    int destroyed = 0;
    for (PointRemovalDecision decision : previewPointRemovals(volume, merge))
      if (!decision.isRetained()) destroyed++;
    return destroyed;
  }

  /** The effect of the merge on the points between the two gids. */
  public Iterable<PointRemovalDecision> previewPointRemovals(
      ArchiveVolumeMetadata volume, Work.Merge merge) throws IOException {
    DiffList chain = chain(volume, merge);
    LongPredicate isRetained = retainedGids(volume);
    LongPredicate held = validator.heldGids(volume);
    return LazyRemovalDecisions.of(
        archive
            .points()
            .restorablePoints(volume)
            .betweenGids(merge.fromGid() + 1, merge.toGid() - 1),
        point ->
            RetentionLocker.addLockInfoToDecision(
                volume,
                PointRemovalDecision.of(
                    point,
                    isRemoved(point.gid(), chain, isRetained)
                        ? List.of()
                        : List.of(reason(point, held.test(point.gid()))))));
  }

  private static boolean isRemoved(long gid, DiffList chain, LongPredicate isRetained) {
    int next = chain.countEndingUpTo(gid);
    return next > 0
        && next < chain.size()
        && chain.get(next).fromGid() == gid
        && MergePlanner.canMerge(chain.get(next - 1).diff(), chain.get(next), isRetained);
  }

  private static String reason(Point point, boolean held) {
    if (held) return RetentionEvaluator.HELD;
    return point.explicit()
        ? point.label().map("snapshot '%s'"::formatted).orElse("created on request")
        : ChainBoundaryPoints.REASON;
  }

  /**
   * The diffs between the two gids. They come from the chain of the oldest image in that range,
   * which has the most diffs.
   */
  private DiffList chain(ArchiveVolumeMetadata volume, Work.Merge merge) throws IOException {
    return chains(volume, merge.fromGid(), merge.toGid()).stream()
        .max(Comparator.comparingInt(DiffList::size))
        .orElse(DiffList.NONE);
  }

  private List<DiffList> chains(ArchiveVolumeMetadata volume, long fromGid, long toGid)
      throws IOException {
    return archive.points().restorablePoints(volume).chains().stream()
        .map(chain -> chain.diffs().withinGidRange(fromGid, toGid))
        .toList();
  }

  /** Points that must be kept: held points and the starting points of hash backups. */
  public LongPredicate retainedGids(ArchiveVolumeMetadata volume) throws IOException {
    Set<Long> hashBackupGids =
        BranchResolver.branchBoundaryGids(volume, archive.diffStores().diffStore(volume.volume()));
    return validator.heldGids(volume).or(hashBackupGids::contains);
  }

  @Override
  public Completion<ArchiveVolumeMetadata> attempt(RunningOperation operation, Work.Merge merge)
      throws BackstayException, IOException, InterruptedException {
    String volume = operation.volume();
    ArchiveVolumeMetadata first = archive.store().get(volume);
    DiffList before = chain(first, merge);
    long bytesBefore = before.bytes();
    int destroyed = destroyedCount(first, merge);
    operation.setStep("merging", bytesBefore);
    operation.beginAttemptAtOffset(0);
    mergeChains(operation, now -> List.of(chain(now, merge)), _ -> false);
    DiffList after = chain(archive.store().get(volume), merge);
    return new Completion<>(
        new WorkResult.Merged(
            before.size(),
            after.size(),
            bytesBefore,
            after.bytes(),
            destroyed,
            operation.elapsedSeconds()),
        volumeNow -> volumeNow);
  }

  private interface ChainProvider {
    List<DiffList> chains(ArchiveVolumeMetadata now) throws IOException;
  }

  /** Merges diffs in all chains, removing every intermediate point that need not be kept. */
  void mergeChains(
      RunningOperation operation, long fromGid, long toGid, LongPredicate isAlsoRetained)
      throws BackstayException, IOException, InterruptedException {
    mergeChains(operation, now -> chains(now, fromGid, toGid), isAlsoRetained);
  }

  /** Each round traverses each chain once, and merges up to 64 diffs into one at each step. */
  private void mergeChains(
      RunningOperation operation, ChainProvider chains, LongPredicate isAlsoRetained)
      throws BackstayException, IOException, InterruptedException {
    long done = 0;
    for (boolean merged = true; merged; ) {
      merged = false;
      long doneGid = -1;
      for (int number = 0; ; ) {
        ArchiveVolumeMetadata now = archive.store().get(operation.volume());
        List<DiffList> all = chains.chains(now);
        if (number >= all.size()) break;
        DiffList chain = all.get(number);
        Optional<List<StoredDiff>> step =
            MergePlanner.nextGroup(
                chain, chain.countEndingUpTo(doneGid), retainedGids(now).or(isAlsoRetained));
        if (step.isEmpty()) {
          number++;
          doneGid = -1;
          continue;
        }
        mergeGroup(operation, step.get());
        merged = true;
        doneGid = step.get().getLast().toGid();
        done += bytes(step.get());
        operation.onDurable(done);
      }
    }
  }

  private static long bytes(List<StoredDiff> diffs) {
    return diffs.stream().mapToLong(StoredDiff::fileBytes).sum();
  }

  /**
   * Merges some neighbouring diffs. The result is made durable and added to the set before the
   * first old diff is deleted. After a crash between these steps, the old and new diffs both exist
   * and contain the same data. The transaction that deletes the old diffs checks that no point
   * between them is held. Readers that start later no longer see these points.
   */
  DiffSidecar mergeGroup(RunningOperation operation, List<StoredDiff> step)
      throws BackstayException, IOException, InterruptedException {
    String volume = operation.volume();
    archive.context().requireRedundancy();
    try {
      return merger(volume)
          .merge(
              step,
              operation,
              (draft, sidecar) -> {
                archive.store().updateOrRefuse(volume, now -> replace(now, step, draft, sidecar));
                return sidecar;
              });
    } catch (NoSpaceException e) {
      throw noSpaceError(volume, step, e);
    }
  }

  private ArchiveVolumeMetadata replace(
      ArchiveVolumeMetadata now, List<StoredDiff> step, DiffDraft draft, DiffSidecar sidecar)
      throws BackstayException, IOException {
    DiffStore diffs = archive.diffStores().diffStore(now.volume());
    List<Long> removed = MergePlanner.removedGids(step);
    validator.requireStillNotHeld(now, removed::contains);
    if (!Collections.disjoint(BranchResolver.branchBoundaryGids(now, diffs), removed))
      throw new IOException("a hash backup now starts from a point between these diffs");
    diffs.replaceWithMerged(step, draft, sidecar);
    return now;
  }

  /** Not retried: retrying would keep the volume locked, so nothing else could free space. */
  private static BackstayException noSpaceError(
      String volume, List<StoredDiff> step, NoSpaceException found) {
    return NO_SPACE
        .exception("the archive does not have enough space to merge two diffs")
        .attempted("remove points of " + volume)
        .found(found.getMessage())
        .next(
            "to free space, run 'backstay apply %s --gid %d', which removes all points before that gid"
                .formatted(volume, step.getLast().diff().to().begin()));
  }

  /** The merger uses the compression set in the volume's record. */
  public StoredDiffMerger merger(String volume) throws IOException {
    Compression compression =
        archive
            .store()
            .get(volume)
            .record()
            .flatMap(record -> record.shipping())
            .map(ShippingSettings::compression)
            .orElse(Compression.DEFAULT);
    return new StoredDiffMerger(
        archive.diffStores().diffStore(volume), compression, archive.context().bufferPool());
  }
}
