package io.backstay.dqlite;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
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
public final class RecoverableState {
  private final List<NodeDirectoryCopy> copies;
  private final Optional<RaftSnapshot> snapshot;
  private final List<DqliteLogEntry> entries;
  private final ClusterConfiguration configuration;
  private final Optional<NodeDirectoryCopy> copyAfterLogGap;

  private RecoverableState(
      List<NodeDirectoryCopy> copies,
      Optional<RaftSnapshot> snapshot,
      List<DqliteLogEntry> entries,
      Optional<NodeDirectoryCopy> copyAfterLogGap)
      throws IOException {
    this.snapshot = snapshot;
    this.entries = entries;
    this.copyAfterLogGap = copyAfterLogGap;
    this.configuration = lastConfiguration();
    this.copies = copies.stream().map(copy -> copy.withIdentityFrom(configuration)).toList();
  }

  /** Whether this state contains every change that the cluster acknowledged. */
  public enum Completeness {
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
    /** The copies come from two different clusters: see {@link SplitBrainEvidence}. */
    SPLIT
  }

  private record LogEnd(
      NodeDirectoryCopy copy, Optional<EntryRange> run, Optional<RaftSnapshot> snapshot) {
    RaftPosition position() {
      return run.map(log -> new RaftPosition(log.entries().getLast().term(), log.lastIndex()))
          .orElseGet(() -> new RaftPosition(snapshot.orElseThrow().term(), snapshot.get().index()));
    }
  }

  /** Empty if no copy has a usable state. */
  public static Optional<RecoverableState> assemble(List<NodeDirectoryCopy> copies)
      throws IOException {
    List<NodeDirectoryCopy> aligned = OpenSegmentReindexer.reindex(copies);
    List<LogEnd> ends = new ArrayList<>();
    for (NodeDirectoryCopy copy : aligned) {
      for (EntryRange run : copy.ranges())
        ends.add(new LogEnd(copy, Optional.of(run), Optional.empty()));
      for (RaftSnapshot snapshot : copy.snapshots())
        ends.add(new LogEnd(copy, Optional.empty(), Optional.of(snapshot)));
    }
    ends.sort(Comparator.comparing(LogEnd::position).reversed());
    Optional<NodeDirectoryCopy> copyAfterLogGap = Optional.empty();
    for (LogEnd end : ends) {
      if (end.snapshot().isPresent())
        return Optional.of(
            new RecoverableState(
                aligned,
                bestSnapshot(
                    aligned,
                    value -> new RaftPosition(value.term(), value.index()).equals(end.position())),
                List.of(),
                copyAfterLogGap));
      Optional<RecoverableState> made = complete(aligned, end.run().orElseThrow(), copyAfterLogGap);
      if (made.isPresent()) return made;
      if (copyAfterLogGap.isEmpty()) copyAfterLogGap = Optional.of(end.copy());
    }
    return Optional.empty();
  }

  /** Prepends earlier entries to the run until a snapshot or the very first entry is reached. */
  private static Optional<RecoverableState> complete(
      List<NodeDirectoryCopy> copies, EntryRange end, Optional<NodeDirectoryCopy> copyAfterLogGap)
      throws IOException {
    EntryRange run = end;
    while (true) {
      EntryRange log = run;
      Optional<RaftSnapshot> base = bestSnapshot(copies, snapshot -> isBefore(snapshot, log));
      if (base.isPresent()) {
        long next = base.get().index() + 1;
        List<DqliteLogEntry> entries =
            next > log.lastIndex() ? List.of() : log.tailFrom(next).entries();
        return Optional.of(new RecoverableState(copies, base, entries, copyAfterLogGap));
      }
      if (log.firstIndex() == 1)
        return Optional.of(
            new RecoverableState(copies, Optional.empty(), log.entries(), copyAfterLogGap));
      Optional<EntryRange> earlier =
          copies.stream()
              .map(NodeDirectoryCopy::ranges)
              .flatMap(Collection::stream)
              .filter(other -> isBefore(other, log))
              .min(Comparator.comparingLong(EntryRange::firstIndex));
      if (earlier.isEmpty()) return Optional.empty();
      run = log.withPrefix(earlier.get());
    }
  }

  /**
   * The matching snapshot with the best evidence of integrity: its own checksum, or else identical
   * pages in another node's snapshot. Ties go to the newest snapshot.
   */
  private static Optional<RaftSnapshot> bestSnapshot(
      List<NodeDirectoryCopy> copies, Predicate<RaftSnapshot> fits) {
    List<RaftSnapshot> all = copies.stream().flatMap(copy -> copy.snapshots().stream()).toList();
    return all.stream()
        .filter(fits)
        .max(
            Comparator.comparing((RaftSnapshot snapshot) ->
                    snapshot.unchecked().isEmpty() || isConfirmed(snapshot, all))
                .thenComparingLong(RaftSnapshot::index));
  }

  private static boolean isConfirmed(RaftSnapshot snapshot, List<RaftSnapshot> all) {
    return all.stream()
            .filter(other ->
                other.index() == snapshot.index() && other.unchecked().equals(snapshot.unchecked()))
            .count()
        > 1;
  }

  private static boolean isBefore(RaftSnapshot snapshot, EntryRange log) {
    if (snapshot.index() == log.firstIndex() - 1)
      return snapshot.term() <= log.entries().getFirst().term();
    return log.entryAt(snapshot.index())
        .filter(entry -> entry.term() == snapshot.term())
        .isPresent();
  }

  private static boolean isBefore(EntryRange earlier, EntryRange log) {
    if (earlier.firstIndex() >= log.firstIndex() || earlier.lastIndex() < log.firstIndex() - 1)
      return false;
    DqliteLogEntry first = log.entries().getFirst();
    // Only one leader writes in a term, so consecutive entries of one term are from the same log.
    return earlier.lastIndex() == first.index() - 1
        ? earlier.entries().getLast().term() == first.term()
        : earlier.entryAt(first.index()).filter(first::isSameAs).isPresent();
  }

  private ClusterConfiguration lastConfiguration() throws IOException {
    for (DqliteLogEntry entry : entries.reversed())
      if (entry.type() == DqliteLogEntry.MEMBERS)
        return ClusterConfiguration.read(entry.readData());
    return snapshot
        .map(RaftSnapshot::configuration)
        .orElseThrow(() -> new DamagedFileException("the log contains no member list"));
  }

  public RaftPosition endPosition() {
    return entries.isEmpty()
        ? snapshot
            .map(base -> new RaftPosition(base.term(), base.index()))
            .orElse(RaftPosition.NONE)
        : new RaftPosition(entries.getLast().term(), entries.getLast().index());
  }

  /** The members of the cluster at the end of the log. */
  public ClusterConfiguration configuration() {
    return configuration;
  }

  Optional<RaftSnapshot> snapshot() {
    return snapshot;
  }

  List<DqliteLogEntry> entries() {
    return entries;
  }

  /** All copies, annotated with any damage found by comparing them. */
  public List<NodeDirectoryCopy> copies() {
    return copies;
  }

  /** The copies whose logs end exactly at this state. */
  public List<NodeDirectoryCopy> newestCopies() {
    return copies.stream().filter(copy -> copy.endPosition().equals(endPosition())).toList();
  }

  /** A copy whose newest entries are unusable, because no copy has the entries before them. */
  public Optional<NodeDirectoryCopy> copyAfterLogGap() {
    return copyAfterLogGap;
  }

  long highestTerm() {
    return copies.stream()
        .mapToLong(copy -> Math.max(copy.term(), copy.endPosition().term()))
        .max()
        .orElse(0);
  }

  /** Present if the copies come from two different clusters. */
  public Optional<SplitBrainEvidence> detectSplitCluster() {
    return SplitBrainEvidence.detect(copies);
  }

  /**
   * Call this before the state is used for a recovery.
   *
   * @throws BackstayException if an operator has to choose one of two clusters
   */
  public RecoverableState requireOneCluster() throws BackstayException {
    Optional<SplitBrainEvidence> split = detectSplitCluster();
    if (split.isEmpty()) return this;
    throw ErrorCode.WRONG_STATE
        .exception("these nodes belong to two different clusters")
        .found(
            "first cluster (the recovered one, if any): %s; second cluster: %s"
                .formatted(names(split.get().recovered()), names(split.get().old())))
        .next("specify only the nodes of the cluster that you want to keep");
  }

  private static String names(List<NodeDirectoryCopy> copies) {
    return copies.stream()
        .map(copy ->
            copy.node().map(ClusterMember::address).orElseGet(() -> copy.directory().toString()))
        .collect(Collectors.joining(", "));
  }

  /** Number of complete voter copies needed to guarantee that no acknowledged change is missing. */
  public int voterCopiesNeeded() {
    int voters = configuration.voters().size();
    return voters - voters / 2;
  }

  /** Voters whose copy is complete, or whose node stored nothing newer than this state. */
  public List<ClusterMember> intactVoters() {
    return configuration.voters().stream()
        .filter(voter -> copies.stream().anyMatch(copy -> copy.belongsTo(voter) && isCovered(copy)))
        .toList();
  }

  private boolean isCovered(NodeDirectoryCopy copy) {
    if (copy.endPosition().isNewerThan(endPosition())) return false;
    boolean isOlder =
        copy.storedIndex() <= endPosition().index() && copy.term() <= endPosition().term();
    return copy.isTailIntact() || isOlder;
  }

  public Completeness completeness() {
    if (detectSplitCluster().isPresent()) return Completeness.SPLIT;
    int whole = intactVoters().size();
    if (whole >= voterCopiesNeeded())
      return whole > 1 ? Completeness.ALL : Completeness.UNCONFIRMED;
    long hadMore =
        configuration.voters().stream()
            .filter(voter ->
                copies.stream()
                    .anyMatch(copy -> copy.belongsTo(voter) && copy.hadEntriesAfter(endPosition())))
            .count();
    return copyAfterLogGap.isPresent() || hadMore > configuration.voters().size() / 2
        ? Completeness.INCOMPLETE
        : Completeness.UNKNOWN;
  }

  @Override
  public String toString() {
    return Objects.toString(endPosition());
  }
}
