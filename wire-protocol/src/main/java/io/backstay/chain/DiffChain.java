package io.backstay.chain;

import java.util.Comparator;
import java.util.List;

/**
 * Computes which diffs lead from one state of a volume to another, with walb's rules.
 *
 * <p>A diff can be applied to a snapshot if the diff starts at or before the snapshot's {@code
 * begin} and ends after that gid. Changes that the snapshot already contains do no harm, because
 * later diffs follow. A compared diff can only be applied to exactly the state it was compared
 * against, because it contains no other changes. If several diffs can be applied, the one with the
 * furthest end is used (<em>maximum progress</em>). Any set of diffs without a gap therefore forms
 * one chain.
 *
 * <p>All diffs must belong to one volume and one unbroken sequence of gids. Diffs may be passed in
 * any order, except to parameters that expect a chain.
 */
public final class DiffChain {
  /** Sorts applicable diffs, furthest end first. Ties go to the shortest, then the cleanest. */
  public static final Comparator<Diff> FURTHEST_FIRST =
      Comparator.<Diff>comparingLong(diff -> diff.to().begin())
          .reversed()
          .thenComparing(Comparator.<Diff>comparingLong(diff -> diff.from().begin()).reversed())
          .thenComparingLong(diff -> diff.to().end())
          .thenComparingLong(diff -> diff.from().end());

  private DiffChain() {}

  /** The relation between a diff and a snapshot. */
  public enum Applicability {
    APPLICABLE,
    /** The diff ends at or before the snapshot, so the snapshot contains all of its changes. */
    TOO_OLD,
    /** The diff starts after the snapshot, so the changes in between are missing. */
    TOO_NEW,
    /** The diff was computed against a snapshot other than the given one. */
    NOT_APPLICABLE
  }

  public static Applicability relationToSnap(Snap snap, Diff diff) {
    if (diff.compared())
      return diff.from().equals(snap) ? Applicability.APPLICABLE : Applicability.NOT_APPLICABLE;
    if (diff.from().begin() > snap.begin()) return Applicability.TOO_NEW;
    return diff.to().begin() <= snap.begin() ? Applicability.TOO_OLD : Applicability.APPLICABLE;
  }

  public static boolean isApplicable(Snap snap, Diff diff) {
    return relationToSnap(snap, diff) == Applicability.APPLICABLE;
  }

  /**
   * @throws IllegalArgumentException if the diff cannot be applied
   */
  public static Snap snapAfter(Snap snap, Diff diff) {
    if (!isApplicable(snap, diff))
      throw new IllegalArgumentException(
          "%s cannot be applied to %s: %s".formatted(diff, snap, relationToSnap(snap, diff)));
    return diff.isClean() ? advanceTo(diff.to().begin(), snap.end()) : diff.to();
  }

  private static Snap advanceTo(long begin, long endBefore) {
    return new Snap(begin, Math.max(begin, endBefore));
  }

  /**
   * Whether {@code later} can be merged onto {@code earlier}, dropping the point where {@code
   * later} starts. Two compared diffs can be merged if the second begins exactly where the first
   * ends; the result is a compared diff.
   */
  public static boolean canMerge(Diff earlier, Diff later) {
    if (earlier.compared() || later.compared())
      return later.mergeable()
          && earlier.compared()
          && later.compared()
          && earlier.isClean()
          && later.isClean()
          && earlier.to().equals(later.from());
    return later.mergeable()
        && earlier.from().begin() <= later.from().begin()
        && later.from().begin() <= earlier.to().begin()
        && earlier.to().begin() < later.to().begin();
  }

  /**
   * @throws IllegalArgumentException if they cannot be merged
   */
  public static Diff merge(Diff earlier, Diff later) {
    if (!canMerge(earlier, later))
      throw new IllegalArgumentException(
          "%s (%s) cannot be merged onto %s"
              .formatted(later, later.mergeable() ? "mergeable" : "not mergeable", earlier));
    Snap to = later.isClean() ? advanceTo(later.to().begin(), earlier.to().end()) : later.to();
    return new Diff(earlier.from(), to, earlier.mergeable(), later.compared(), later.time());
  }

  /** Merges all diffs in the order of the list, which must not be empty. */
  public static Diff merge(List<Diff> run) {
    Diff merged = run.getFirst();
    for (Diff diff : run.subList(1, run.size())) merged = merge(merged, diff);
    return merged;
  }
}
