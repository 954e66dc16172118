package io.backstay.chain;

import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Optional;

/**
 * The maximum-progress rule, written as simply as possible. The archive's index must choose the
 * same chains.
 */
public final class ReferenceChain {
  private ReferenceChain() {}

  /** The diffs that lead as far as possible from a snapshot, in order. */
  static List<Diff> from(Snap base, Collection<Diff> diffs) {
    return within(base, diffs, Long.MAX_VALUE);
  }

  /**
   * Returns the longest chain of diffs that starts at {@code base} and ends at or before {@code
   * gid}.
   */
  public static List<Diff> within(Snap base, Collection<Diff> diffs, long gid) {
    List<Diff> chain = new ArrayList<>();
    Snap reached = base;
    while (true) {
      Snap here = reached;
      Optional<Diff> next =
          diffs.stream()
              .filter(diff -> diff.to().begin() <= gid && DiffChain.isApplicable(here, diff))
              .min(DiffChain.FURTHEST_FIRST);
      if (next.isEmpty()) return chain;
      chain.add(next.get());
      reached = DiffChain.snapAfter(here, next.get());
    }
  }

  /** The state after applying the diffs in order. */
  public static Snap end(Snap base, List<Diff> chain) {
    Snap reached = base;
    for (Diff diff : chain) reached = DiffChain.snapAfter(reached, diff);
    return reached;
  }

  /** Whether the diffs lead to exactly generation {@code gid}. */
  static boolean reaches(Snap base, Collection<Diff> diffs, long gid) {
    return end(base, within(base, diffs, gid)).equals(Snap.clean(gid));
  }
}
