package io.backstay.archive.retention;

import io.backstay.archive.diffs.StoredDiff;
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
public final class MergePlanner {
  /** Maximum diffs merged at once. Each needs an open file and a window of up to 256 KiB. */
  static final int DIFFS_MAX = 64;

  /**
   * Maximum size of one step, because a step needs space for its result and must be redone after a
   * crash. Two diffs can always be merged, whatever their size.
   */
  private static final long BYTES_MAX = 32L << 30;

  private MergePlanner() {}

  /**
   * The next diffs to merge, starting at index {@code from}; empty if there are none. Callers
   * traverse the chain in rounds, because always merging the first diffs would reread the previous
   * result in every step.
   *
   * @param chain oldest first
   * @param isRetained whether the point with this gid must be kept
   */
  static Optional<List<StoredDiff>> nextGroup(
      List<StoredDiff> chain, int from, LongPredicate isRetained) {
    for (int index = from; index < chain.size(); index++) {
      List<StoredDiff> group = mergeGroupFromIndex(chain, index, isRetained);
      if (group.size() > 1) return Optional.of(group);
    }
    return Optional.empty();
  }

  /** The diff at this index, plus the following diffs that are merged with it in one step. */
  public static List<StoredDiff> mergeGroupFromIndex(
      List<StoredDiff> chain, int from, LongPredicate isRetained) {
    List<StoredDiff> group = new ArrayList<>(List.of(chain.get(from)));
    Diff merged = group.getFirst().diff();
    long bytes = group.getFirst().fileBytes();
    for (int index = from + 1; index < chain.size() && group.size() < DIFFS_MAX; index++) {
      StoredDiff next = chain.get(index);
      bytes += next.fileBytes();
      if (!canMerge(merged, next, isRetained) || bytes > BYTES_MAX && group.size() > 1) break;
      merged = DiffChain.merge(merged, next.diff());
      group.add(next);
    }
    return group;
  }

  /** Whether a merge removes the point between these two diffs of a chain. */
  static boolean canMerge(Diff earlier, StoredDiff later, LongPredicate isRetained) {
    return DiffChain.canMerge(earlier, later.diff()) && !isRetained.test(later.fromGid());
  }

  /** The gids between these diffs; merging the diffs removes those points. */
  static List<Long> removedGids(List<StoredDiff> parts) {
    return parts.subList(1, parts.size()).stream()
        .map(storedDiff -> storedDiff.diff().from().begin())
        .toList();
  }
}
