package io.backstay.archive.diffs;

import io.backstay.chain.Diff;
import io.backstay.model.Cut;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/**
 * The usable diffs of a volume, as segments. Any thread may read; changes are serialised. A change
 * rewrites the segments that it touches and joins them with their neighbours, so there is about one
 * segment for each thousand diffs, plus one for each gap or branch.
 */
final class DiffSet {
  private static final Comparator<DiffListSegment> ORDER =
      Comparator.comparing(
          DiffListSegment::first,
          Comparator.comparingInt((StoredDiff storedDiff) -> storedDiff.session().number())
              .thenComparingLong(StoredDiff::fromGid)
              .thenComparingLong(StoredDiff::toGid));

  private final Function<List<StoredDiff>, DiffListSegment> store;
  private final AtomicLong version = new AtomicLong();
  private volatile DiffList all = DiffList.NONE;

  /**
   * @param store creates a segment from consecutive diffs
   */
  DiffSet(Function<List<StoredDiff>, DiffListSegment> store) {
    this.store = store;
  }

  /** Initialises the set with the segments stored before the restart. */
  void initialize(List<DiffListSegment> segments) {
    publish(new ArrayList<>(segments));
  }

  /** A snapshot of all diffs. Sorted by session, then by gids, unless segments overlap. */
  DiffList all() {
    return all;
  }

  List<DiffListSegment> segments() {
    return all.spans().stream()
        .map(DiffListSpan::segment)
        .collect(Collectors.toCollection(ArrayList::new));
  }

  private void publish(List<DiffListSegment> segments) {
    segments.sort(ORDER);
    all = DiffList.ofSpans(segments.stream().map(DiffListSegment::asSpan).toList());
    version.incrementAndGet();
  }

  /** Increases after each change. */
  long version() {
    return version.get();
  }

  /** The span's diffs that are still in the set, under their current names. */
  List<StoredDiff> currentDiffs(DiffListSpan span) {
    DiffList near = all.withinGidRange(span.getFirst().fromGid(), span.getLast().toGid());
    List<StoredDiff> found = new ArrayList<>();
    for (StoredDiff storedDiff : span) near.findWithSameFiles(storedDiff).ifPresent(found::add);
    return found;
  }

  /** Whether the set contains all of these diffs, with the same content. */
  boolean containsAll(DiffList wanted) {
    Set<DiffListSegment> unchanged = Set.copyOf(segments());
    return wanted.spans().stream()
        .allMatch(span ->
            unchanged.contains(span.segment())
                || currentDiffs(span).stream().mapToLong(StoredDiff::fingerprint).sum()
                    == span.fingerprint());
  }

  Optional<StoredDiff> find(StoredDiff storedDiff) {
    return all.findWithSameFiles(storedDiff);
  }

  /** Whether any session has a diff with these gids. */
  boolean hasGids(Diff diff) {
    return all.endingBetween(diff.to().begin() - 1, diff.to().begin()).stream()
        .anyMatch(storedDiff -> storedDiff.diff().formatGids().equals(diff.formatGids()));
  }

  /** The diffs from one session's log that overlap or adjoin a gid range. */
  DiffList touching(int session, long fromGid, long toGid) {
    // Skip hash backups: their diffs do not record which cuts they contain.
    return all.filterSpansByFirstDiff(
            storedDiff -> storedDiff.session().number() == session && !storedDiff.diff().compared())
        .touchingGidRange(fromGid, toGid);
  }

  /** Whether the cut's log has diffs after the cut, but none that leads to it. */
  boolean hasGapAt(Cut cut) {
    DiffList later = touching(cut.session(), cut.gid(), Long.MAX_VALUE);
    return !later.isEmpty()
        && later.touchingGidRange(cut.gid(), cut.gid()).stream()
            .noneMatch(diff -> diff.begin().gid() < cut.gid());
  }

  /**
   * @param diffs the new diffs, sorted by gids
   */
  void add(List<StoredDiff> diffs) {
    replace(List.of(), diffs);
  }

  /**
   * Atomically removes some diffs and adds others.
   *
   * @param removed at most a few thousand; diffs that are not in the set are ignored
   */
  void replace(List<StoredDiff> removed, List<StoredDiff> added) {
    List<DiffListSegment> segments = segments();
    List<StoredDiff> loose = new ArrayList<>(added);
    Set<String> gone = removed.stream().map(StoredDiff::sidecarName).collect(Collectors.toSet());
    long from = removed.stream().mapToLong(StoredDiff::fromGid).min().orElse(0);
    long to = removed.stream().mapToLong(StoredDiff::toGid).max().orElse(0);
    List<DiffListSegment> touched =
        all.withinGidRange(from, to).spans().stream().map(DiffListSpan::segment).toList();
    segments.removeIf(segment -> {
      DiffListSpan whole = segment.asSpan();
      if (!touched.contains(segment)
          || removed.stream().allMatch(storedDiff -> whole.find(storedDiff).isEmpty()))
        return false;
      for (StoredDiff storedDiff : segment.diffs())
        if (!gone.contains(storedDiff.sidecarName())) loose.add(storedDiff);
      return true;
    });
    loose.sort(Comparator.comparingLong(StoredDiff::fromGid).thenComparingLong(StoredDiff::toGid));
    for (List<StoredDiff> consecutive : DiffListSegment.split(loose)) insert(segments, consecutive);
    publish(segments);
  }

  /** Removes a segment without reading it. */
  void drop(DiffListSegment segment) {
    List<DiffListSegment> segments = segments();
    segments.remove(segment);
    publish(segments);
  }

  private void insert(List<DiffListSegment> segments, List<StoredDiff> consecutive) {
    List<StoredDiff> joined = new ArrayList<>(consecutive);
    Optional<DiffListSegment> after =
        find(
            segments,
            segment -> DiffListSegment.canShareSegment(joined.getLast(), segment.first()));
    after.flatMap(segment -> take(segments, segment, joined.size())).ifPresent(joined::addAll);
    Optional<DiffListSegment> before =
        find(
            segments,
            segment -> DiffListSegment.canShareSegment(segment.last(), joined.getFirst()));
    while (before.isPresent()) {
      // Collect the newest diffs in memory, to avoid rewriting a file for each one.
      boolean isEarly = after.isEmpty() && joined.size() < DiffListSegment.STORED_DIFFS_MIN;
      if (isEarly && before.get().file().isPresent()) break;
      Optional<List<StoredDiff>> earlier = take(segments, before.get(), joined.size());
      if (earlier.isEmpty()) break;
      joined.addAll(0, earlier.get());
      before =
          find(
              segments,
              segment -> DiffListSegment.canShareSegment(segment.last(), joined.getFirst()));
    }
    segments.add(store.apply(joined));
  }

  private static Optional<DiffListSegment> find(
      List<DiffListSegment> segments, Predicate<DiffListSegment> which) {
    return segments.stream().filter(which).findFirst();
  }

  /** Removes a neighbour and returns its diffs, if they are readable and fit in one segment. */
  private static Optional<List<StoredDiff>> take(
      List<DiffListSegment> segments, DiffListSegment segment, int others) {
    if (segment.size() + others > DiffListSegment.DIFFS_MAX || !segment.isReadable())
      return Optional.empty();
    List<StoredDiff> diffs = segment.diffs();
    segments.remove(segment);
    return Optional.of(diffs);
  }
}
