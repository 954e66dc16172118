package io.backstay.retention;

import io.backstay.diff.DiffDraft;
import io.backstay.history.DiffStore;
import io.backstay.history.Diffs;
import io.backstay.history.KeptDiff;
import io.backstay.images.ArchiveVolume;
import io.backstay.model.Compression;
import io.backstay.model.Point;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.RemovalDecision;
import io.backstay.model.Shipping;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.points.ArchiveParts;
import io.backstay.points.Branches;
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
 * Combines neighbouring diffs of a volume. Only explicit snapshots and held points stay between
 * them. Each step is complete in itself, so an interrupted merge leaves a valid chain.
 */
public record MergeWork(ArchiveParts at, RemovalCheck admission)
    implements Task<ArchiveVolume, Work.Merge> {
  /** No diffs can be merged, but the oldest points can still be removed. */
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
        ? point.label().map("snapshot '%s'"::formatted).orElse("somebody asked for it")
        : RequiredPoints.REASON;
  }

  /**
   * The diffs between the two gids, in the chain that has most of them: that of the oldest image
   * there.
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

  /** Points that must stay: held ones, and those at which bridges begin (rule H1). */
  public LongPredicate stays(ArchiveVolume volume) throws IOException {
    Set<Long> bridged = Branches.bridged(volume, at.histories().of(volume.volume()));
    return admission.held(volume).or(bridged::contains);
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

  /** The chains whose diffs are merged. */
  private interface Chains {
    List<Diffs> of(ArchiveVolume now) throws IOException;
  }

  /** Merges diffs in all chains, until only points that must stay are left between them. */
  void fold(RunningOperation operation, long fromGid, long toGid, LongPredicate alsoStays)
      throws RefusedException, IOException, InterruptedException {
    fold(operation, now -> chains(now, fromGid, toGid), alsoStays);
  }

  /** Each round goes through each chain once, and leaves a 64th of the diffs that it merges. */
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
   * Merges some neighbouring diffs. The result is durable and in the set before the first old diff
   * is deleted. After a crash in between, both are there and contain the same data. The transaction
   * that deletes the old diffs checks that no point between them is held (rule X10). Later readers
   * do not find these points any more.
   */
  DiffSidecar mergeOne(RunningOperation operation, List<KeptDiff> step)
      throws RefusedException, IOException, InterruptedException {
    String volume = operation.volume();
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
    if (!Collections.disjoint(Branches.bridged(now, diffs), forgotten))
      throw new IOException("a bridge now begins between these diffs");
    diffs.replace(step, draft, sidecar);
    return now;
  }

  /**
   * This refusal is final. With another try later, the operation would keep the volume locked, and
   * nothing could free space.
   */
  private static RefusedException noRoom(
      String volume, List<KeptDiff> step, NoSpaceException found) {
    return new RefusedException(
        Refusal.of(NO_ROOM, "the archive has no room to combine two diffs")
            .attempted("remove points of " + volume)
            .found(found.getMessage())
            .next(
                "'backstay apply %s --gid %d' removes the points before that one, which frees space"
                    .formatted(volume, step.getLast().diff().to().begin())));
  }

  /** Uses the compression from the volume's record. */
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
