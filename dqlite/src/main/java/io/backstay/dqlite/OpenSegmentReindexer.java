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
final class OpenSegmentReindexer {
  private final List<NodeDirectoryCopy> copies;

  private OpenSegmentReindexer(List<NodeDirectoryCopy> copies) {
    this.copies = copies;
  }

  /**
   * Returns the copies with each run moved to its true position, or dropped if that position is
   * unknown. Adjacent runs are joined.
   */
  static List<NodeDirectoryCopy> reindex(List<NodeDirectoryCopy> copies) throws IOException {
    OpenSegmentReindexer alignment = new OpenSegmentReindexer(copies);
    List<NodeDirectoryCopy> aligned = new ArrayList<>();
    for (NodeDirectoryCopy copy : copies) aligned.add(alignment.alignCopy(copy).withMergedRanges());
    return aligned;
  }

  private NodeDirectoryCopy alignCopy(NodeDirectoryCopy copy) throws IOException {
    NodeDirectoryCopy result = copy;
    for (EntryRange run : copy.ranges()) {
      boolean isDetached = !run.hasKnownIndex() || followsGap(run, copy);
      if (!isDetached && !isMisplaced(run, others(copy))) continue;
      Optional<EntryRange> moved =
          others(copy).stream().flatMap(other -> relocate(run, other).stream()).findFirst();
      List<EntryRange> runs = new ArrayList<>(result.ranges());
      runs.remove(run);
      moved.ifPresent(runs::add);
      String file = run.entries().getFirst().file().getFileName().toString();
      String found =
          moved
              .map(right ->
                  "an earlier segment is missing; another copy shows that this segment begins at entry %d"
                      .formatted(right.firstIndex()))
              .orElse(
                  "an earlier segment is missing, so this segment's position in the log"
                      + " is unknown");
      result =
          result.withDamage(
              runs,
              moved.map(EntryRange::lastIndex).orElse(NodeDirectoryCopy.UNKNOWN),
              new NodeFileDamage(
                  isDetached && moved.isEmpty()
                      ? NodeFileDamage.Kind.ENTRIES_UNUSABLE
                      : NodeFileDamage.Kind.LOG_ENTRIES_LOST,
                  file,
                  found));
    }
    return result;
  }

  /** This check needs no other copy, so it also detects a segment that was deleted on all nodes. */
  private static boolean followsGap(EntryRange run, NodeDirectoryCopy copy) throws IOException {
    if (!run.isIndexInferred()) return false;
    for (EntryRange before : copy.ranges())
      if (before.lastIndex() + 1 == run.firstIndex() && LogGapDetector.hasGap(before, run))
        return true;
    return false;
  }

  /**
   * A missing segment makes the inferred position too low. So if two runs have the same entries at
   * different indexes, the lower run is misplaced.
   */
  private static boolean isMisplaced(EntryRange run, List<EntryRange> others) {
    return run.isIndexInferred()
        && others.stream().noneMatch(other -> agrees(run, other))
        && others.stream()
            .filter(other -> contradicts(run, other))
            .anyMatch(other -> !other.isIndexInferred() || relocate(other, run).isEmpty());
  }

  private static boolean agrees(EntryRange run, EntryRange other) {
    return !contradicts(run, other)
        && run.entries().stream()
            .anyMatch(entry -> other.entryAt(entry.index()).filter(entry::isSameAs).isPresent());
  }

  /** The runs of all other copies. Runs with a known position come first. */
  private List<EntryRange> others(NodeDirectoryCopy copy) {
    return copies.stream()
        .filter(other -> !other.directory().equals(copy.directory()))
        .flatMap(other -> other.ranges().stream())
        .filter(EntryRange::hasKnownIndex)
        .sorted(Comparator.comparing(EntryRange::isIndexInferred))
        .toList();
  }

  private static boolean contradicts(EntryRange run, EntryRange other) {
    return run.entries().stream()
        .anyMatch(entry ->
            other
                .entryAt(entry.index())
                .filter(log -> log.term() == entry.term() && !log.isSameAs(entry))
                .isPresent());
  }

  /** Moves the run to the position where its entries appear in the other log. */
  private static Optional<EntryRange> relocate(EntryRange run, EntryRange other) {
    DqliteLogEntry first = run.entries().getFirst();
    return other.entries().stream()
        .filter(entry -> entry.index() > first.index() && entry.isSameAs(first))
        .map(entry -> run.withFirstIndex(entry.index()))
        .filter(moved -> !contradicts(moved, other))
        .findFirst();
  }
}
