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
 * @param runs readable parts of its log, in order
 * @param snapshots usable snapshots, the newest one last
 * @param storedIndex index of the last entry that the node had stored, even if it is not readable
 *     any more; {@link #UNKNOWN} if that cannot be determined
 * @param isEndWhole whether the end of the log is complete
 * @param damages all damage found
 */
public record NodeCopy(
    Path directory,
    Optional<ClusterMember> node,
    long term,
    List<EntryRun> runs,
    List<RaftSnapshot> snapshots,
    long storedIndex,
    boolean isEndWhole,
    List<Damage> damages) {
  static final long UNKNOWN = Long.MAX_VALUE;

  public NodeCopy {
    runs = List.copyOf(runs);
    snapshots = List.copyOf(snapshots);
    damages = List.copyOf(damages);
  }

  /** Position of the last readable entry. {@link Position#NONE} for a node without data. */
  public Position end() {
    return Stream.concat(
            runs.stream().map(run -> new Position(run.entries().getLast().term(), run.last())),
            snapshots.stream().map(snapshot -> new Position(snapshot.term(), snapshot.index())))
        .max(Comparator.naturalOrder())
        .orElse(Position.NONE);
  }

  /** Index of the newest snapshot. */
  public Optional<Long> snapshotIndex() {
    return snapshots.isEmpty() ? Optional.empty() : Optional.of(snapshots.getLast().index());
  }

  /** The index ranges as text, such as "2-979, 1025-1500". */
  public String logText() {
    return String.join(
        ", ", runs.stream().map(run -> "%d-%d".formatted(run.first(), run.last())).toList());
  }

  /** Whether any data stored by the node is missing. An interrupted write does not count. */
  public boolean isDamaged() {
    return damages.stream().anyMatch(damage -> damage.kind() != Damage.Kind.INTERRUPTED_WRITE);
  }

  boolean hadMoreThan(Position end) {
    return (storedIndex != UNKNOWN && storedIndex > end.index() && term <= end.term())
        || damages.stream().anyMatch(damage -> damage.kind() == Damage.Kind.ENTRIES_UNUSABLE);
  }

  boolean isOf(ClusterMember member) {
    return node.filter(clusterMember -> clusterMember.id() == member.id()).isPresent();
  }

  boolean hasAddress(String address) {
    return node.filter(member -> member.address().equals(address)).isPresent();
  }

  /**
   * Identifies the copy's node. Programs such as LXD write no {@code info.yaml}; in that case, the
   * copy's directory must be named after the node's address.
   */
  NodeCopy in(Configuration cluster) {
    if (node.isPresent()) return this;
    String name = directory.toAbsolutePath().normalize().getFileName().toString();
    Optional<ClusterMember> named =
        cluster.members().stream().filter(member -> member.address().equals(name)).findFirst();
    return new NodeCopy(directory, named, term, runs, snapshots, storedIndex, isEndWhole, damages);
  }

  NodeCopy with(List<EntryRun> others, long otherStoredIndex, Damage damage) {
    List<Damage> more = new ArrayList<>(damages);
    more.add(damage);
    boolean endIsWhole = isEndWhole && otherStoredIndex != UNKNOWN;
    return new NodeCopy(
        directory,
        node,
        term,
        others,
        snapshots,
        Math.max(storedIndex, otherStoredIndex),
        endIsWhole,
        more);
  }

  NodeCopy joined() {
    List<EntryRun> joined = new ArrayList<>();
    for (EntryRun run : runs.stream().sorted(Comparator.comparingLong(EntryRun::first)).toList()) {
      boolean follows = !joined.isEmpty() && joined.getLast().last() + 1 == run.first();
      joined.add(follows ? run.after(joined.removeLast()) : run);
    }
    return new NodeCopy(directory, node, term, joined, snapshots, storedIndex, isEndWhole, damages);
  }
}
