package io.backstay.archive.retention;

import io.backstay.archive.diffs.KeptDiff;
import io.backstay.chain.Diff;
import io.backstay.chain.DiffChain;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.LongPredicate;

/**
 * Decides which neighbouring diffs are combined. Explicit snapshots and held points are kept.
 * Planning has no side effects and reads only the diffs that it returns or skips.
 */
public final class MergePlan {
  /** Maximum diffs merged at once. Each needs an open file and a window of up to 256 KiB. */
  static final int MERGED_AT_ONCE = 64;

  /**
   * Maximum size of one step, because a step needs space for its result and must be redone after a
   * crash. Two diffs can always be merged, whatever their size.
   */
  private static final long BYTES_MAX = 32L << 30;

  private MergePlan() {}

  /**
   * The next diffs to merge, starting at index {@code from}; empty if there are none. Callers
   * traverse the chain in rounds, because always merging the first diffs would reread the previous
   * result in every step.
   *
   * @param chain oldest first
   * @param stays whether the point with this gid must be kept
   */
  static Optional<List<KeptDiff>> next(List<KeptDiff> chain, int from, LongPredicate stays) {
    for (int index = from; index < chain.size(); index++) {
      List<KeptDiff> group = group(chain, index, stays);
      if (group.size() > 1) return Optional.of(group);
    }
    return Optional.empty();
  }

  /** The diff at this index, plus the following diffs that are merged with it in one step. */
  public static List<KeptDiff> group(List<KeptDiff> chain, int from, LongPredicate stays) {
    List<KeptDiff> group = new ArrayList<>(List.of(chain.get(from)));
    Diff merged = group.getFirst().diff();
    long bytes = group.getFirst().fileBytes();
    for (int index = from + 1; index < chain.size() && group.size() < MERGED_AT_ONCE; index++) {
      KeptDiff next = chain.get(index);
      bytes += next.fileBytes();
      if (!joins(merged, next, stays) || bytes > BYTES_MAX && group.size() > 1) break;
      merged = DiffChain.merge(merged, next.diff());
      group.add(next);
    }
    return group;
  }

  /** Whether a merge removes the point between these two diffs of a chain. */
  static boolean joins(Diff earlier, KeptDiff later, LongPredicate stays) {
    return DiffChain.canMerge(earlier, later.diff()) && !stays.test(later.fromGid());
  }

  /** The gids between these diffs; merging the diffs removes those points. */
  static List<Long> forgotten(List<KeptDiff> parts) {
    return parts.subList(1, parts.size()).stream().map(kept -> kept.diff().from().begin()).toList();
  }
}
