package io.backstay.dqlite;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * The content of a copy of one node's directory.
 *
 * @param directory path of the copy
 * @param node the node, if {@code info.yaml} names it
 * @param term last term in which the node took part in an election
 * @param ranges readable parts of its log, in order
 * @param snapshots usable snapshots, the newest one last
 * @param storedIndex index of the last entry that the node had stored, even if it is not readable
 *     any more; {@link #UNKNOWN} if that cannot be determined
 * @param isTailIntact whether the end of the log is complete
 * @param damages all damage found
 */
public record NodeDirectoryCopy(
    Path directory,
    Optional<ClusterMember> node,
    long term,
    List<EntryRange> ranges,
    List<RaftSnapshot> snapshots,
    long storedIndex,
    boolean isTailIntact,
    List<NodeFileDamage> damages) {
  static final long UNKNOWN = Long.MAX_VALUE;

  public NodeDirectoryCopy {
    ranges = List.copyOf(ranges);
    snapshots = List.copyOf(snapshots);
    damages = List.copyOf(damages);
  }

  /** Position of the last readable entry. {@link RaftPosition#NONE} for a node without data. */
  public RaftPosition endPosition() {
    return Stream.concat(
            ranges.stream()
                .map(run -> new RaftPosition(run.entries().getLast().term(), run.lastIndex())),
            snapshots.stream().map(snapshot -> new RaftPosition(snapshot.term(), snapshot.index())))
        .max(Comparator.naturalOrder())
        .orElse(RaftPosition.NONE);
  }

  /** Index of the newest snapshot. */
  public Optional<Long> snapshotIndex() {
    return snapshots.isEmpty() ? Optional.empty() : Optional.of(snapshots.getLast().index());
  }

  /** The index ranges as text, such as "2-979, 1025-1500". */
  public String formatLogRanges() {
    return String.join(
        ", ",
        ranges.stream().map(run -> "%d-%d".formatted(run.firstIndex(), run.lastIndex())).toList());
  }

  /** Whether any data stored by the node is missing. An interrupted write does not count. */
  public boolean isDamaged() {
    return damages.stream()
        .anyMatch(damage -> damage.kind() != NodeFileDamage.Kind.INTERRUPTED_WRITE);
  }

  boolean hadEntriesAfter(RaftPosition end) {
    return (storedIndex != UNKNOWN && storedIndex > end.index() && term <= end.term())
        || damages.stream()
            .anyMatch(damage -> damage.kind() == NodeFileDamage.Kind.ENTRIES_UNUSABLE);
  }

  boolean belongsTo(ClusterMember member) {
    return node.filter(clusterMember -> clusterMember.id() == member.id()).isPresent();
  }

  boolean hasAddress(String address) {
    return node.filter(member -> member.address().equals(address)).isPresent();
  }

  /**
   * Identifies the copy's node. Programs such as LXD write no {@code info.yaml}; in that case, the
   * copy's directory must be named after the node's address.
   */
  NodeDirectoryCopy withIdentityFrom(ClusterConfiguration cluster) {
    if (node.isPresent()) return this;
    String name = directory.toAbsolutePath().normalize().getFileName().toString();
    Optional<ClusterMember> named =
        cluster.members().stream().filter(member -> member.address().equals(name)).findFirst();
    return new NodeDirectoryCopy(
        directory, named, term, ranges, snapshots, storedIndex, isTailIntact, damages);
  }

  NodeDirectoryCopy withDamage(
      List<EntryRange> others, long otherStoredIndex, NodeFileDamage damage) {
    List<NodeFileDamage> more = new ArrayList<>(damages);
    more.add(damage);
    boolean endIsWhole = isTailIntact && otherStoredIndex != UNKNOWN;
    return new NodeDirectoryCopy(
        directory,
        node,
        term,
        others,
        snapshots,
        Math.max(storedIndex, otherStoredIndex),
        endIsWhole,
        more);
  }

  NodeDirectoryCopy withMergedRanges() {
    List<EntryRange> joined = new ArrayList<>();
    for (EntryRange run :
        ranges.stream().sorted(Comparator.comparingLong(EntryRange::firstIndex)).toList()) {
      boolean follows = !joined.isEmpty() && joined.getLast().lastIndex() + 1 == run.firstIndex();
      joined.add(follows ? run.withPrefix(joined.removeLast()) : run);
    }
    return new NodeDirectoryCopy(
        directory, node, term, joined, snapshots, storedIndex, isTailIntact, damages);
  }
}
