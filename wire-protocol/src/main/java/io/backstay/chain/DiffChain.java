package io.backstay.chain;

import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;

/**
 * Computes which diffs lead from one state of a volume to another, with walb's rules.
 *
 * <p>A diff can be applied to a snapshot if it begins at the snapshot's {@code begin} or earlier,
 * and ends after it. Changes that the snapshot already contains do no harm, because later diffs
 * follow. A compared diff can only be applied to exactly the state with which it was compared,
 * because it contains no other changes. If several diffs can be applied, the one with the furthest
 * end is used (<em>maximum progress</em>). So any set of diffs without a gap is one chain.
 *
 * <p>All diffs must belong to one volume and one unbroken sequence of gids. The order of a
 * collection does not matter, except for a chain, which is a list.
 */
public final class DiffChain {
  /**
   * Sorts the diffs that can be applied: the furthest end first, then the shortest and cleanest.
   */
  public static final Comparator<Diff> PROGRESS =
      Comparator.<Diff>comparingLong(diff -> diff.to().begin())
          .reversed()
          .thenComparing(Comparator.<Diff>comparingLong(diff -> diff.from().begin()).reversed())
          .thenComparingLong(diff -> diff.to().end())
          .thenComparingLong(diff -> diff.from().end());

  private DiffChain() {}

  /** The relation between a diff and a snapshot. */
  public enum Relation {
    APPLICABLE,
    /** It ends at the snapshot or earlier: the snapshot contains all of its changes. */
    TOO_OLD,
    /** It begins after the snapshot: changes between them are missing. */
    TOO_NEW,
    /** It was compared with another snapshot. */
    NOT_APPLICABLE
  }

  public static Relation relation(Snap snap, Diff diff) {
    if (diff.compared())
      return diff.from().equals(snap) ? Relation.APPLICABLE : Relation.NOT_APPLICABLE;
    if (diff.from().begin() > snap.begin()) return Relation.TOO_NEW;
    return diff.to().begin() <= snap.begin() ? Relation.TOO_OLD : Relation.APPLICABLE;
  }

  public static boolean isApplicable(Snap snap, Diff diff) {
    return relation(snap, diff) == Relation.APPLICABLE;
  }

  /**
   * @throws IllegalArgumentException if the diff cannot be applied
   */
  public static Snap apply(Snap snap, Diff diff) {
    if (!isApplicable(snap, diff))
      throw new IllegalArgumentException(
          "%s cannot be applied to %s: %s".formatted(diff, snap, relation(snap, diff)));
    return diff.isClean() ? behind(diff.to().begin(), snap.end()) : diff.to();
  }

  /** Applies all diffs in the order of the list. */
  public static Snap apply(Snap snap, List<Diff> chain) {
    Snap reached = snap;
    for (Diff diff : chain) reached = apply(reached, diff);
    return reached;
  }

  private static Snap behind(long begin, long endBefore) {
    return new Snap(begin, Math.max(begin, endBefore));
  }

  /**
   * Whether {@code later} can be merged onto {@code earlier}, so that its begin is forgotten. Two
   * compared diffs can be merged if the second begins exactly where the first ends; the result is a
   * compared diff.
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
    Snap to = later.isClean() ? behind(later.to().begin(), earlier.to().end()) : later.to();
    return new Diff(earlier.from(), to, earlier.mergeable(), later.compared(), later.time());
  }

  /** Merges all diffs in the order of the list, which must not be empty. */
  public static Diff merge(List<Diff> run) {
    Diff merged = run.getFirst();
    for (Diff diff : run.subList(1, run.size())) merged = merge(merged, diff);
    return merged;
  }

  /** The diffs that lead from a snapshot as far as these diffs lead, in order. */
  public static List<Diff> chain(Snap base, Collection<Diff> diffs) {
    return chainWithin(base, diffs, Long.MAX_VALUE);
  }

  /**
   * Like {@link #chain}, but only with diffs that end at or before a gid. The chain may end
   * earlier, if no diff ends exactly there.
   */
  public static List<Diff> chainWithin(Snap base, Collection<Diff> diffs, long gid) {
    List<Diff> within = diffs.stream().filter(diff -> diff.to().begin() <= gid).toList();
    Furthest furthest = Furthest.of(within);
    List<Diff> chain = new ArrayList<>();
    Snap reached = base;
    while (true) {
      Snap here = reached;
      Optional<Diff> next = furthest.from(here.begin(), diff -> isApplicable(here, diff));
      if (next.isEmpty()) return List.copyOf(chain);
      chain.add(next.get());
      reached = apply(here, next.get());
    }
  }

  /**
   * The diffs that lead from a snapshot to exactly a gid, in order. The list has no elements if the
   * snapshot is already there. The result is empty if no diffs lead there. Use {@link #apply} to
   * find out if the resulting state is clean.
   */
  public static Optional<List<Diff>> chainUpTo(Snap base, Collection<Diff> diffs, long gid) {
    List<Diff> chain = chainWithin(base, diffs, gid);
    return Optional.of(chain).filter(found -> apply(base, found).begin() == gid);
  }

  /**
   * Like {@link #chainUpTo}, from an image to which diffs may just be applied. Then the gid cannot
   * be before the end of that apply.
   */
  public static Optional<List<Diff>> chainUpTo(ImageState base, Collection<Diff> diffs, long gid) {
    if (base.applying().isPresent() && gid < base.applying().get().begin()) return Optional.empty();
    return chainUpTo(base.image(), diffs, gid);
  }

  /**
   * Like {@link #chainUpTo}, but only if the resulting state is clean: exactly generation {@code
   * gid}.
   */
  public static Optional<List<Diff>> cleanChainUpTo(
      ImageState base, Collection<Diff> diffs, long gid) {
    return chainUpTo(base, diffs, gid).filter(chain -> apply(base.image(), chain).isClean());
  }

  /**
   * The diffs that must be applied before the image can be used again; none unless an apply was
   * interrupted.
   */
  public static List<Diff> toFinishApplying(ImageState base, Collection<Diff> diffs) {
    return base.applying()
        .map(to -> chainWithin(base.image(), diffs, to.begin()))
        .orElse(List.of());
  }

  /**
   * Splits a chain into the longest runs that can each be merged into one diff without removing an
   * explicit generation.
   */
  public static List<List<Diff>> mergeableRuns(List<Diff> chain) {
    List<List<Diff>> runs = new ArrayList<>();
    Diff merged = null;
    for (Diff diff : chain) {
      if (merged != null && canMerge(merged, diff)) {
        merged = merge(merged, diff);
        runs.getLast().add(diff);
      } else {
        merged = diff;
        runs.add(new ArrayList<>(List.of(diff)));
      }
    }
    return runs.stream().map(List::copyOf).toList();
  }
}
