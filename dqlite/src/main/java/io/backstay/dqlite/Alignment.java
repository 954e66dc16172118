package io.backstay.dqlite;

import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;

/**
 * Corrects the position of open segments. An open segment does not record its index. If a node
 * loses the preceding closed segment, it assigns indexes that are too low and writes wrong data to
 * its database. Comparing with other copies reveals the error, because a term has only one entry at
 * each index.
 */
final class Alignment {
  private final List<NodeCopy> copies;

  private Alignment(List<NodeCopy> copies) {
    this.copies = copies;
  }

  /**
   * Returns the copies with each run moved to its true position, or dropped if that position is
   * unknown. Adjacent runs are joined.
   */
  static List<NodeCopy> of(List<NodeCopy> copies) throws IOException {
    Alignment alignment = new Alignment(copies);
    List<NodeCopy> aligned = new ArrayList<>();
    for (NodeCopy copy : copies) aligned.add(alignment.aligned(copy).joined());
    return aligned;
  }

  private NodeCopy aligned(NodeCopy copy) throws IOException {
    NodeCopy result = copy;
    for (EntryRun run : copy.runs()) {
      boolean isDetached = !run.isPlaced() || followsGap(run, copy);
      if (!isDetached && !isMisplaced(run, others(copy))) continue;
      Optional<EntryRun> moved =
          others(copy).stream().flatMap(other -> moved(run, other).stream()).findFirst();
      List<EntryRun> runs = new ArrayList<>(result.runs());
      runs.remove(run);
      moved.ifPresent(runs::add);
      String file = run.entries().getFirst().file().getFileName().toString();
      String found =
          moved
              .map(right ->
                  "an earlier segment is missing; another copy shows that this segment begins at entry %d"
                      .formatted(right.first()))
              .orElse(
                  "an earlier segment is missing, so this segment's position in the log"
                      + " is unknown");
      result =
          result.with(
              runs,
              moved.map(EntryRun::last).orElse(NodeCopy.UNKNOWN),
              new Damage(
                  isDetached && moved.isEmpty()
                      ? Damage.Kind.ENTRIES_UNUSABLE
                      : Damage.Kind.LOG_ENTRIES_LOST,
                  file,
                  found));
    }
    return result;
  }

  /** This check needs no other copy, so it also detects a segment that was deleted on all nodes. */
  private static boolean followsGap(EntryRun run, NodeCopy copy) throws IOException {
    if (!run.isCounted()) return false;
    for (EntryRun before : copy.runs())
      if (before.last() + 1 == run.first() && PageCounts.proveGap(before, run)) return true;
    return false;
  }

  /**
   * A missing segment makes the inferred position too low. So if two runs have the same entries at
   * different indexes, the lower run is misplaced.
   */
  private static boolean isMisplaced(EntryRun run, List<EntryRun> others) {
    return run.isCounted()
        && others.stream().noneMatch(other -> agrees(run, other))
        && others.stream()
            .filter(other -> contradicts(run, other))
            .anyMatch(other -> !other.isCounted() || moved(other, run).isEmpty());
  }

  private static boolean agrees(EntryRun run, EntryRun other) {
    return !contradicts(run, other)
        && run.entries().stream()
            .anyMatch(entry -> other.at(entry.index()).filter(entry::isSameAs).isPresent());
  }

  /** The runs of all other copies. Runs with a known position come first. */
  private List<EntryRun> others(NodeCopy copy) {
    return copies.stream()
        .filter(other -> !other.directory().equals(copy.directory()))
        .flatMap(other -> other.runs().stream())
        .filter(EntryRun::isPlaced)
        .sorted(Comparator.comparing(EntryRun::isCounted))
        .toList();
  }

  private static boolean contradicts(EntryRun run, EntryRun other) {
    return run.entries().stream()
        .anyMatch(entry ->
            other
                .at(entry.index())
                .filter(same -> same.term() == entry.term() && !same.isSameAs(entry))
                .isPresent());
  }

  /** Moves the run to the position where its entries appear in the other log. */
  private static Optional<EntryRun> moved(EntryRun run, EntryRun other) {
    RaftEntry first = run.entries().getFirst();
    return other.entries().stream()
        .filter(entry -> entry.index() > first.index() && entry.isSameAs(first))
        .map(entry -> run.movedTo(entry.index()))
        .filter(moved -> !contradicts(moved, other))
        .findFirst();
  }
}
