package io.backstay.archive.retention;

import io.backstay.archive.diffs.DiffStore;
import io.backstay.archive.diffs.Diffs;
import io.backstay.archive.diffs.KeptDiff;
import io.backstay.archive.images.ArchiveVolume;
import io.backstay.archive.points.ArchiveParts;
import io.backstay.archive.points.Branches;
import io.backstay.diff.DiffDraft;
import io.backstay.model.Compression;
import io.backstay.model.Point;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.RemovalDecision;
import io.backstay.model.Shipping;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.seam.NoSpaceException;
import io.backstay.volume.OperationRole.Conclusion;
import io.backstay.volume.RunningOperation;
import io.backstay.volume.Task;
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
public record MergeWork(ArchiveParts at, RemovalCheck admission)
    implements Task<ArchiveVolume, Work.Merge> {
  /** The refusal code if there is no space to merge. The oldest points can still be removed. */
  static final RefusalCode NO_ROOM = RefusalCode.TOO_SMALL;

  @Override
  public ArchiveVolume admit(ArchiveVolume before, Command.Start start, Work.Merge merge)
      throws RefusedException, IOException {
    int destroyed = destroyed(before, merge);
    return destroyed == 0
        ? before
        : admission.using(
            before, start, "merge", "%d-%d".formatted(merge.fromGid(), merge.toGid()));
  }

  private int destroyed(ArchiveVolume volume, Work.Merge merge) throws IOException {
    int destroyed = 0;
    for (RemovalDecision fate : fates(volume, merge)) if (!fate.stays()) destroyed++;
    return destroyed;
  }

  /** The effect of the merge on the points between the two gids. */
  public Iterable<RemovalDecision> fates(ArchiveVolume volume, Work.Merge merge)
      throws IOException {
    Diffs chain = chain(volume, merge);
    LongPredicate stays = stays(volume);
    LongPredicate held = admission.held(volume);
    return Fates.of(
        at.points().of(volume).between(merge.fromGid() + 1, merge.toGid() - 1),
        point ->
            Locks.explained(
                volume,
                RemovalDecision.of(
                    point,
                    isForgotten(point.gid(), chain, stays)
                        ? List.of()
                        : List.of(reason(point, held.test(point.gid()))))));
  }

  private static boolean isForgotten(long gid, Diffs chain, LongPredicate stays) {
    int next = chain.endingUpTo(gid);
    return next > 0
        && next < chain.size()
        && chain.get(next).fromGid() == gid
        && MergePlan.joins(chain.get(next - 1).diff(), chain.get(next), stays);
  }

  private static String reason(Point point, boolean held) {
    if (held) return Retention.HELD;
    return point.explicit()
        ? point.label().map("snapshot '%s'"::formatted).orElse("created on request")
        : RequiredPoints.REASON;
  }

  /**
   * The diffs between the two gids. They come from the chain of the oldest image in that range,
   * which has the most diffs.
   */
  private Diffs chain(ArchiveVolume volume, Work.Merge merge) throws IOException {
    return chains(volume, merge.fromGid(), merge.toGid()).stream()
        .max(Comparator.comparingInt(Diffs::size))
        .orElse(Diffs.NONE);
  }

  private List<Diffs> chains(ArchiveVolume volume, long fromGid, long toGid) throws IOException {
    return at.points().of(volume).chains().stream()
        .map(chain -> chain.diffs().within(fromGid, toGid))
        .toList();
  }

  /** Points that must be kept: held points and the starting points of hash backups (rule H1). */
  public LongPredicate stays(ArchiveVolume volume) throws IOException {
    Set<Long> hashBackupGids = Branches.hashBackupGids(volume, at.histories().of(volume.volume()));
    return admission.held(volume).or(hashBackupGids::contains);
  }

  @Override
  public Conclusion<ArchiveVolume> attempt(RunningOperation operation, Work.Merge merge)
      throws RefusedException, IOException, InterruptedException {
    String volume = operation.volume();
    ArchiveVolume first = at.store().get(volume);
    Diffs before = chain(first, merge);
    long bytesBefore = before.bytes();
    int destroyed = destroyed(first, merge);
    operation.step("merging", bytesBefore);
    operation.beginAt(0);
    fold(operation, now -> List.of(chain(now, merge)), _ -> false);
    Diffs after = chain(at.store().get(volume), merge);
    return new Conclusion<>(
        new WorkResult.Merged(
            before.size(),
            after.size(),
            bytesBefore,
            after.bytes(),
            destroyed,
            operation.seconds()),
        volumeNow -> volumeNow);
  }

  private interface Chains {
    List<Diffs> of(ArchiveVolume now) throws IOException;
  }

  /** Merges diffs in all chains, removing every intermediate point that need not be kept. */
  void fold(RunningOperation operation, long fromGid, long toGid, LongPredicate alsoStays)
      throws RefusedException, IOException, InterruptedException {
    fold(operation, now -> chains(now, fromGid, toGid), alsoStays);
  }

  /** Each round traverses each chain once, and merges up to 64 diffs into one at each step. */
  private void fold(RunningOperation operation, Chains chains, LongPredicate alsoStays)
      throws RefusedException, IOException, InterruptedException {
    long done = 0;
    for (boolean merged = true; merged; ) {
      merged = false;
      long doneGid = -1;
      for (int number = 0; ; ) {
        ArchiveVolume now = at.store().get(operation.volume());
        List<Diffs> all = chains.of(now);
        if (number >= all.size()) break;
        Diffs chain = all.get(number);
        Optional<List<KeptDiff>> step =
            MergePlan.next(chain, chain.endingUpTo(doneGid), stays(now).or(alsoStays));
        if (step.isEmpty()) {
          number++;
          doneGid = -1;
          continue;
        }
        mergeOne(operation, step.get());
        merged = true;
        doneGid = step.get().getLast().toGid();
        done += bytes(step.get());
        operation.durable(done);
      }
    }
  }

  private static long bytes(List<KeptDiff> diffs) {
    return diffs.stream().mapToLong(KeptDiff::fileBytes).sum();
  }

  /**
   * Merges some neighbouring diffs. The result is made durable and added to the set before the
   * first old diff is deleted. After a crash between these steps, the old and new diffs both exist
   * and contain the same data. The transaction that deletes the old diffs checks that no point
   * between them is held (rule X10). Readers that start later no longer see these points.
   */
  DiffSidecar mergeOne(RunningOperation operation, List<KeptDiff> step)
      throws RefusedException, IOException, InterruptedException {
    String volume = operation.volume();
    at.parts().requireRedundancy();
    try {
      return merging(volume)
          .merge(
              step,
              operation,
              (draft, sidecar) -> {
                at.store().change(volume, now -> replace(now, step, draft, sidecar));
                return sidecar;
              });
    } catch (NoSpaceException e) {
      throw noRoom(volume, step, e);
    }
  }

  private ArchiveVolume replace(
      ArchiveVolume now, List<KeptDiff> step, DiffDraft draft, DiffSidecar sidecar)
      throws RefusedException, IOException {
    DiffStore diffs = at.histories().of(now.volume());
    List<Long> forgotten = MergePlan.forgotten(step);
    admission.requireFree(now, forgotten::contains);
    if (!Collections.disjoint(Branches.hashBackupGids(now, diffs), forgotten))
      throw new IOException("a hash backup now starts from a point between these diffs");
    diffs.replace(step, draft, sidecar);
    return now;
  }

  /** Not retried: retrying would keep the volume locked, so nothing else could free space. */
  private static RefusedException noRoom(
      String volume, List<KeptDiff> step, NoSpaceException found) {
    return new RefusedException(
        Refusal.of(NO_ROOM, "the archive does not have enough space to merge two diffs")
            .attempted("remove points of " + volume)
            .found(found.getMessage())
            .next(
                "to free space, run 'backstay apply %s --gid %d', which removes all points before that gid"
                    .formatted(volume, step.getLast().diff().to().begin())));
  }

  /** The merger uses the compression set in the volume's record. */
  public DiffMerging merging(String volume) throws IOException {
    Compression compression =
        at.store()
            .get(volume)
            .record()
            .flatMap(record -> record.shipping())
            .map(Shipping::compression)
            .orElse(Compression.DEFAULT);
    return new DiffMerging(at.histories().of(volume), compression, at.parts().pool());
  }
}
