package io.backstay.archive.diffs;

import io.backstay.chain.Diff;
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
  private static final Comparator<Segment> ORDER =
      Comparator.comparing(
          Segment::first,
          Comparator.comparingInt((KeptDiff kept) -> kept.session().number())
              .thenComparingLong(KeptDiff::fromGid)
              .thenComparingLong(KeptDiff::toGid));

  private final Function<List<KeptDiff>, Segment> store;
  private final AtomicLong version = new AtomicLong();
  private volatile Diffs all = Diffs.NONE;

  /**
   * @param store creates a segment from consecutive diffs
   */
  DiffSet(Function<List<KeptDiff>, Segment> store) {
    this.store = store;
  }

  /** Initialises the set with the segments stored before the restart. */
  void adopt(List<Segment> segments) {
    publish(new ArrayList<>(segments));
  }

  /** A snapshot of all diffs. Sorted by session, then by gids, unless segments overlap. */
  Diffs all() {
    return all;
  }

  List<Segment> segments() {
    return all.spans().stream().map(Span::segment).collect(Collectors.toCollection(ArrayList::new));
  }

  private void publish(List<Segment> segments) {
    segments.sort(ORDER);
    all = Diffs.ofSpans(segments.stream().map(Segment::whole).toList());
    version.incrementAndGet();
  }

  /** Increases after each change. */
  long version() {
    return version.get();
  }

  /** The span's diffs that are still in the set, under their current names. */
  List<KeptDiff> current(Span span) {
    Diffs near = all.within(span.getFirst().fromGid(), span.getLast().toGid());
    List<KeptDiff> found = new ArrayList<>();
    for (KeptDiff kept : span) near.find(kept).ifPresent(found::add);
    return found;
  }

  /** Whether the set contains all of these diffs, with the same content. */
  boolean hasAll(Diffs wanted) {
    Set<Segment> unchanged = Set.copyOf(segments());
    return wanted.spans().stream()
        .allMatch(span ->
            unchanged.contains(span.segment())
                || current(span).stream().mapToLong(KeptDiff::identity).sum() == span.identity());
  }

  Optional<KeptDiff> find(KeptDiff kept) {
    return all.find(kept);
  }

  /** Whether any session has a diff with these gids. */
  boolean hasGids(Diff diff) {
    return all.ending(diff.to().begin() - 1, diff.to().begin()).stream()
        .anyMatch(kept -> kept.diff().gids().equals(diff.gids()));
  }

  /** The diffs from one session's log that overlap or adjoin a gid range. */
  Diffs touching(int session, long fromGid, long toGid) {
    // Skip hash backups: their diffs do not record which cuts they contain.
    return all.where(kept -> kept.session().number() == session && !kept.diff().compared())
        .touching(fromGid, toGid);
  }

  /**
   * @param diffs the new diffs, sorted by gids
   */
  void add(List<KeptDiff> diffs) {
    change(List.of(), diffs);
  }

  /**
   * Atomically removes some diffs and adds others.
   *
   * @param removed at most a few thousand; diffs that are not in the set are ignored
   */
  void change(List<KeptDiff> removed, List<KeptDiff> added) {
    List<Segment> segments = segments();
    List<KeptDiff> loose = new ArrayList<>(added);
    Set<String> gone = removed.stream().map(KeptDiff::sidecarName).collect(Collectors.toSet());
    long from = removed.stream().mapToLong(KeptDiff::fromGid).min().orElse(0);
    long to = removed.stream().mapToLong(KeptDiff::toGid).max().orElse(0);
    List<Segment> touched = all.within(from, to).spans().stream().map(Span::segment).toList();
    segments.removeIf(segment -> {
      Span whole = segment.whole();
      if (!touched.contains(segment)
          || removed.stream().allMatch(kept -> whole.find(kept).isEmpty())) return false;
      for (KeptDiff kept : segment.diffs()) if (!gone.contains(kept.sidecarName())) loose.add(kept);
      return true;
    });
    loose.sort(Comparator.comparingLong(KeptDiff::fromGid).thenComparingLong(KeptDiff::toGid));
    for (List<KeptDiff> consecutive : Segment.split(loose)) insert(segments, consecutive);
    publish(segments);
  }

  /** Removes a segment without reading it. */
  void drop(Segment segment) {
    List<Segment> segments = segments();
    segments.remove(segment);
    publish(segments);
  }

  private void insert(List<Segment> segments, List<KeptDiff> consecutive) {
    List<KeptDiff> joined = new ArrayList<>(consecutive);
    Optional<Segment> after = find(segments, one -> Segment.follows(joined.getLast(), one.first()));
    after.flatMap(one -> take(segments, one, joined.size())).ifPresent(joined::addAll);
    Optional<Segment> before =
        find(segments, one -> Segment.follows(one.last(), joined.getFirst()));
    while (before.isPresent()) {
      // Collect the newest diffs in memory, to avoid rewriting a file for each one.
      boolean isEarly = after.isEmpty() && joined.size() < Segment.STORED_DIFFS_MIN;
      if (isEarly && before.get().file().isPresent()) break;
      Optional<List<KeptDiff>> earlier = take(segments, before.get(), joined.size());
      if (earlier.isEmpty()) break;
      joined.addAll(0, earlier.get());
      before = find(segments, one -> Segment.follows(one.last(), joined.getFirst()));
    }
    segments.add(store.apply(joined));
  }

  private static Optional<Segment> find(List<Segment> segments, Predicate<Segment> which) {
    return segments.stream().filter(which).findFirst();
  }

  /** Removes a neighbour and returns its diffs, if they are readable and fit in one segment. */
  private static Optional<List<KeptDiff>> take(List<Segment> segments, Segment one, int others) {
    if (one.size() + others > Segment.DIFFS_MAX || !one.isReadable()) return Optional.empty();
    List<KeptDiff> diffs = one.diffs();
    segments.remove(one);
    return Optional.of(diffs);
  }
}
