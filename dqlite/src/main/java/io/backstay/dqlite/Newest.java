package io.backstay.dqlite;

import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/**
 * The newest state that can be assembled from copies of the nodes of one cluster: a snapshot and
 * all entries after it. If one node has lost part of its log, that part is taken from another node.
 *
 * <p>Two Raft guarantees make this safe. First, if two logs contain an entry with the same index
 * and term, they are identical up to that entry. Second, every entry in a snapshot is present on
 * all later leaders.
 */
public final class Newest {
  private final List<NodeCopy> copies;
  private final Optional<RaftSnapshot> snapshot;
  private final List<RaftEntry> entries;
  private final Configuration configuration;
  private final Optional<NodeCopy> unusable;

  private Newest(
      List<NodeCopy> copies,
      Optional<RaftSnapshot> snapshot,
      List<RaftEntry> entries,
      Optional<NodeCopy> unusable)
      throws IOException {
    this.snapshot = snapshot;
    this.entries = entries;
    this.unusable = unusable;
    this.configuration = lastConfiguration();
    this.copies = copies.stream().map(copy -> copy.in(configuration)).toList();
  }

  /** Whether this state contains every change that the cluster acknowledged. */
  public enum Acknowledged {
    /** Enough voters' copies are complete to guarantee that no acknowledged change is missing. */
    ALL,
    /**
     * The cluster needs only one copy, and that copy shows no loss. However, deleting the copy's
     * newest files would leave no trace, and there is no second copy to rule that out.
     */
    UNCONFIRMED,

    /** Nodes for which no copy was supplied may have acknowledged further changes. */
    UNKNOWN,
    /** Entries stored by the voters are lost or unusable. */
    INCOMPLETE,
    /** The copies come from two different clusters: see {@link SplitCluster}. */
    SPLIT
  }

  private record End(NodeCopy copy, Optional<EntryRun> run, Optional<RaftSnapshot> snapshot) {
    Position position() {
      return run.map(log -> new Position(log.entries().getLast().term(), log.last()))
          .orElseGet(() -> new Position(snapshot.orElseThrow().term(), snapshot.get().index()));
    }
  }

  /** Empty if no copy has a usable state. */
  public static Optional<Newest> of(List<NodeCopy> copies) throws IOException {
    List<NodeCopy> aligned = Alignment.of(copies);
    List<End> ends = new ArrayList<>();
    for (NodeCopy copy : aligned) {
      for (EntryRun run : copy.runs()) ends.add(new End(copy, Optional.of(run), Optional.empty()));
      for (RaftSnapshot snapshot : copy.snapshots())
        ends.add(new End(copy, Optional.empty(), Optional.of(snapshot)));
    }
    ends.sort(Comparator.comparing(End::position).reversed());
    Optional<NodeCopy> unusable = Optional.empty();
    for (End end : ends) {
      if (end.snapshot().isPresent())
        return Optional.of(
            new Newest(
                aligned,
                best(
                    aligned,
                    value -> new Position(value.term(), value.index()).equals(end.position())),
                List.of(),
                unusable));
      Optional<Newest> made = complete(aligned, end.run().orElseThrow(), unusable);
      if (made.isPresent()) return made;
      if (unusable.isEmpty()) unusable = Optional.of(end.copy());
    }
    return Optional.empty();
  }

  /** Prepends earlier entries to the run until a snapshot or the very first entry is reached. */
  private static Optional<Newest> complete(
      List<NodeCopy> copies, EntryRun end, Optional<NodeCopy> unusable) throws IOException {
    EntryRun run = end;
    while (true) {
      EntryRun log = run;
      Optional<RaftSnapshot> base = best(copies, snapshot -> isBefore(snapshot, log));
      if (base.isPresent()) {
        long next = base.get().index() + 1;
        List<RaftEntry> entries = next > log.last() ? List.of() : log.from(next).entries();
        return Optional.of(new Newest(copies, base, entries, unusable));
      }
      if (log.first() == 1)
        return Optional.of(new Newest(copies, Optional.empty(), log.entries(), unusable));
      Optional<EntryRun> earlier =
          copies.stream()
              .map(NodeCopy::runs)
              .flatMap(Collection::stream)
              .filter(other -> isBefore(other, log))
              .min(Comparator.comparingLong(EntryRun::first));
      if (earlier.isEmpty()) return Optional.empty();
      run = log.after(earlier.get());
    }
  }

  /**
   * The matching snapshot with the best evidence of integrity: its own checksum, or else identical
   * pages in another node's snapshot. Ties go to the newest snapshot.
   */
  private static Optional<RaftSnapshot> best(List<NodeCopy> copies, Predicate<RaftSnapshot> fits) {
    List<RaftSnapshot> all = copies.stream().flatMap(copy -> copy.snapshots().stream()).toList();
    return all.stream()
        .filter(fits)
        .max(
            Comparator.comparing(
                    (RaftSnapshot one) -> one.unchecked().isEmpty() || isConfirmed(one, all))
                .thenComparingLong(RaftSnapshot::index));
  }

  private static boolean isConfirmed(RaftSnapshot snapshot, List<RaftSnapshot> all) {
    return all.stream()
            .filter(other ->
                other.index() == snapshot.index() && other.unchecked().equals(snapshot.unchecked()))
            .count()
        > 1;
  }

  private static boolean isBefore(RaftSnapshot snapshot, EntryRun log) {
    if (snapshot.index() == log.first() - 1)
      return snapshot.term() <= log.entries().getFirst().term();
    return log.at(snapshot.index()).filter(entry -> entry.term() == snapshot.term()).isPresent();
  }

  private static boolean isBefore(EntryRun earlier, EntryRun log) {
    if (earlier.first() >= log.first() || earlier.last() < log.first() - 1) return false;
    RaftEntry first = log.entries().getFirst();
    // Only one leader writes in a term, so consecutive entries of one term are from the same log.
    return earlier.last() == first.index() - 1
        ? earlier.entries().getLast().term() == first.term()
        : earlier.at(first.index()).filter(first::isSameAs).isPresent();
  }

  private Configuration lastConfiguration() throws IOException {
    for (RaftEntry entry : entries.reversed())
      if (entry.type() == RaftEntry.MEMBERS) return Configuration.read(entry.data());
    return snapshot
        .map(RaftSnapshot::configuration)
        .orElseThrow(() -> new DamagedFileException("the log contains no member list"));
  }

  public Position position() {
    return entries.isEmpty()
        ? snapshot.map(base -> new Position(base.term(), base.index())).orElse(Position.NONE)
        : new Position(entries.getLast().term(), entries.getLast().index());
  }

  /** The members of the cluster at the end of the log. */
  public Configuration configuration() {
    return configuration;
  }

  Optional<RaftSnapshot> snapshot() {
    return snapshot;
  }

  List<RaftEntry> entries() {
    return entries;
  }

  /** All copies, annotated with any damage found by comparing them. */
  public List<NodeCopy> copies() {
    return copies;
  }

  /** The copies whose logs end exactly at this state. */
  public List<NodeCopy> newestCopies() {
    return copies.stream().filter(copy -> copy.end().equals(position())).toList();
  }

  /** A copy whose newest entries are unusable, because no copy has the entries before them. */
  public Optional<NodeCopy> unusable() {
    return unusable;
  }

  long highestTerm() {
    return copies.stream()
        .mapToLong(copy -> Math.max(copy.term(), copy.end().term()))
        .max()
        .orElse(0);
  }

  /** Present if the copies come from two different clusters. */
  public Optional<SplitCluster> split() {
    return SplitCluster.of(copies);
  }

  /**
   * Call this before the state is used for a recovery.
   *
   * @throws RefusedException if an operator has to choose one of two clusters
   */
  public Newest requireOneCluster() throws RefusedException {
    Optional<SplitCluster> split = split();
    if (split.isEmpty()) return this;
    throw new RefusedException(
        Refusal.of(RefusalCode.WRONG_STATE, "these nodes belong to two different clusters")
            .found(
                "first cluster (the recovered one, if any): %s; second cluster: %s"
                    .formatted(names(split.get().recovered()), names(split.get().old())))
            .next("specify only the nodes of the cluster that you want to keep"));
  }

  private static String names(List<NodeCopy> copies) {
    return copies.stream()
        .map(copy ->
            copy.node().map(ClusterMember::address).orElseGet(() -> copy.directory().toString()))
        .collect(Collectors.joining(", "));
  }

  /** Number of complete voter copies needed to guarantee that no acknowledged change is missing. */
  public int votersNeeded() {
    int voters = configuration.voters().size();
    return voters - voters / 2;
  }

  /** Voters whose copy is complete, or whose node stored nothing newer than this state. */
  public List<ClusterMember> wholeVoters() {
    return configuration.voters().stream()
        .filter(voter -> copies.stream().anyMatch(copy -> copy.isOf(voter) && isCovered(copy)))
        .toList();
  }

  private boolean isCovered(NodeCopy copy) {
    if (copy.end().isNewerThan(position())) return false;
    boolean isOlder = copy.storedIndex() <= position().index() && copy.term() <= position().term();
    return copy.isEndWhole() || isOlder;
  }

  public Acknowledged acknowledged() {
    if (split().isPresent()) return Acknowledged.SPLIT;
    int whole = wholeVoters().size();
    if (whole >= votersNeeded()) return whole > 1 ? Acknowledged.ALL : Acknowledged.UNCONFIRMED;
    long hadMore =
        configuration.voters().stream()
            .filter(voter ->
                copies.stream().anyMatch(copy -> copy.isOf(voter) && copy.hadMoreThan(position())))
            .count();
    return unusable.isPresent() || hadMore > configuration.voters().size() / 2
        ? Acknowledged.INCOMPLETE
        : Acknowledged.UNKNOWN;
  }

  @Override
  public String toString() {
    return Objects.toString(position());
  }
}
