package io.backstay.dqlite;

import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;

/**
 * Copies that come from two clusters instead of one. Either two nodes with old directories found
 * each other and kept running separately from the recovered cluster, or a copy comes from an
 * unrelated cluster. Each cluster may have changes that the other lacks, so an operator must choose
 * one.
 *
 * @param index index of the first differing entry, where the recovered cluster starts
 * @param recovered copies that contain this entry
 * @param old copies that have another entry at this index and further entries after it
 */
public record SplitBrainEvidence(
    long index, List<NodeDirectoryCopy> recovered, List<NodeDirectoryCopy> old) {
  /** The last entry that {@link ClusterRebuilder} writes, and the one before it. */
  private record RecoveryMarker(DqliteLogEntry entry, RaftPosition before) {}

  static Optional<SplitBrainEvidence> detect(List<NodeDirectoryCopy> copies) {
    return afterRecovery(copies).or(() -> unrelated(copies));
  }

  /**
   * Within one cluster, index and term identify an entry. A cluster recreated from scratch has the
   * original's addresses and perhaps its ids, but breaks this rule.
   */
  private static Optional<SplitBrainEvidence> unrelated(List<NodeDirectoryCopy> copies) {
    for (NodeDirectoryCopy copy : copies)
      for (EntryRange run : copy.ranges())
        for (DqliteLogEntry entry : run.entries()) {
          List<NodeDirectoryCopy> others =
              copies.stream()
                  .filter(other ->
                      !other.directory().equals(copy.directory()) && contradicts(other, entry))
                  .toList();
          if (!others.isEmpty())
            return Optional.of(
                new SplitBrainEvidence(
                    entry.index(),
                    copies.stream().filter(nodeCopy -> !others.contains(nodeCopy)).toList(),
                    others));
        }
    return Optional.empty();
  }

  private static boolean contradicts(NodeDirectoryCopy copy, DqliteLogEntry entry) {
    return entryAt(copy, entry.index())
        .filter(other -> other.term() == entry.term() && !other.isSameAs(entry))
        .isPresent();
  }

  private static Optional<SplitBrainEvidence> afterRecovery(List<NodeDirectoryCopy> copies) {
    return copies.stream()
        .flatMap(copy -> mark(copy).stream())
        .max(Comparator.comparingLong(mark -> mark.entry.term()))
        .map(mark ->
            new SplitBrainEvidence(
                mark.entry.index(),
                copies.stream().filter(copy -> has(copy, mark)).toList(),
                copies.stream().filter(copy -> hasAdvanced(copy, mark)).toList()))
        .filter(split -> !split.old.isEmpty());
  }

  private static Optional<RecoveryMarker> mark(NodeDirectoryCopy copy) {
    return copy.ranges().stream()
        .map(EntryRange::entries)
        .flatMap(Collection::stream)
        .filter(entry -> entry.type() == DqliteLogEntry.MEMBERS && entry.index() > 1)
        .flatMap(entry ->
            before(copy, entry.index()).map(before -> new RecoveryMarker(entry, before)).stream())
        .filter(mark -> mark.entry.term() >= mark.before.term() + ClusterRebuilder.TERMS_AHEAD)
        .reduce((_, last) -> last);
  }

  private static Optional<RaftPosition> before(NodeDirectoryCopy copy, long index) {
    return entryAt(copy, index - 1)
        .map(entry -> new RaftPosition(entry.term(), entry.index()))
        .or(() ->
            copy.snapshots().stream()
                .filter(snapshot -> snapshot.index() == index - 1)
                .map(snapshot -> new RaftPosition(snapshot.term(), snapshot.index()))
                .findFirst());
  }

  private static Optional<DqliteLogEntry> entryAt(NodeDirectoryCopy copy, long index) {
    return copy.ranges().stream().flatMap(run -> run.entryAt(index).stream()).findFirst();
  }

  private static boolean has(NodeDirectoryCopy copy, RecoveryMarker mark) {
    return entryAt(copy, mark.entry.index()).filter(mark.entry::isSameAs).isPresent();
  }

  /** Ignores a log that was already out of date when the cluster was recovered. */
  private static boolean hasAdvanced(NodeDirectoryCopy copy, RecoveryMarker mark) {
    return entryAt(copy, mark.entry.index())
            .filter(entry -> !entry.isSameAs(mark.entry))
            .isPresent()
        && copy.endPosition().isNewerThan(mark.before);
  }
}
