package io.backstay.archive.diffs;

import io.backstay.chain.Diff;
import io.backstay.chain.DiffChain;
import io.backstay.chain.Snap;
import java.util.AbstractList;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Deque;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;

/**
 * A list of diffs that may be too long for memory (rule G1). The list consists of {@link Span
 * spans}, which read their diffs on demand. All methods work span by span. Iterating needs little
 * memory, but copying to another list loads every diff. Immutable.
 *
 * <p>A <em>chain</em> is such a list in which each diff ends later than the one before it.
 */
public final class Diffs extends AbstractList<KeptDiff> {
  public static final Diffs NONE = new Diffs(List.of());

  private final List<Span> spans;

  /** The index of each span's first diff, followed by the total size. */
  private final int[] starts;

  private Diffs(List<Span> spans) {
    this.spans = List.copyOf(spans);
    this.starts = new int[spans.size() + 1];
    for (int i = 0; i < spans.size(); i++) starts[i + 1] = starts[i] + spans.get(i).size();
  }

  public static Diffs ofSpans(List<Span> spans) {
    List<Span> joined = new ArrayList<>();
    for (Span span : spans) append(joined, span);
    return new Diffs(joined);
  }

  private static void append(List<Span> spans, Span span) {
    if (span.isEmpty()) return;
    Optional<Span> both = spans.isEmpty() ? Optional.empty() : spans.getLast().with(span);
    if (both.isPresent()) spans.removeLast();
    spans.add(both.orElse(span));
  }

  /** Returns the list itself if it is already a {@code Diffs}, otherwise a copy. */
  public static Diffs of(List<KeptDiff> diffs) {
    if (diffs instanceof Diffs same) return same;
    if (diffs instanceof Span span) return ofSpans(List.of(span));
    List<Span> spans = new ArrayList<>();
    for (int from = 0, to = 1; to <= diffs.size(); to++) {
      if (to < diffs.size() && Segment.follows(diffs.get(to - 1), diffs.get(to))) continue;
      spans.add(Segment.inMemory(diffs.subList(from, to)).whole());
      from = to;
    }
    return new Diffs(spans);
  }

  public List<Span> spans() {
    return spans;
  }

  @Override
  public int size() {
    return starts[spans.size()];
  }

  @Override
  public KeptDiff get(int index) {
    int span = spanOf(Objects.checkIndex(index, size()));
    return spans.get(span).get(index - starts[span]);
  }

  private int spanOf(int index) {
    return BinarySearch.first(spans.size(), span -> starts[span + 1] > index);
  }

  /** The diff at this index and the rest of its span. */
  public Span spanFrom(int index) {
    int span = spanOf(Objects.checkIndex(index, size()));
    return spans.get(span).subList(index - starts[span], spans.get(span).size());
  }

  @Override
  public Diffs subList(int fromIndex, int toIndex) {
    Objects.checkFromToIndex(fromIndex, toIndex, size());
    List<Span> part = new ArrayList<>();
    for (int i = spanOf(fromIndex); i < spans.size() && starts[i] < toIndex; i++) {
      int from = Math.max(fromIndex, starts[i]) - starts[i];
      part.add(spans.get(i).subList(from, Math.min(toIndex, starts[i + 1]) - starts[i]));
    }
    return ofSpans(part);
  }

  public Diffs followedBy(List<KeptDiff> more) {
    return ofSpans(Stream.concat(spans.stream(), of(more).spans.stream()).toList());
  }

  /** Total size of the wdiffs. */
  public long bytes() {
    return spans.stream().mapToLong(Span::bytes).sum();
  }

  /** A hash of the contents of all diffs. The hash changes if any diff is replaced. */
  long identity() {
    return spans.stream().mapToLong(Span::identity).sum();
  }

  // ---- selecting

  /**
   * @param condition must test a property that all diffs of a span share, such as their session
   */
  public Diffs where(Predicate<KeptDiff> condition) {
    return new Diffs(spans.stream().filter(span -> condition.test(span.getFirst())).toList());
  }

  /** Unlike {@link #where}, this tests each diff. */
  public Diffs filter(Predicate<KeptDiff> condition) {
    List<Span> found = new ArrayList<>();
    for (Span span : spans) {
      int index = 0;
      for (KeptDiff kept : span) {
        if (condition.test(kept)) append(found, span.subList(index, index + 1));
        index++;
      }
    }
    return new Diffs(found);
  }

  /** The diffs that come from hash backups. */
  public Diffs compared() {
    return where(kept -> kept.diff().compared());
  }

  /** The diffs whose {@link KeptDiff#toGid} is in {@code (afterGid, upToGid]}. */
  public Diffs ending(long afterGid, long upToGid) {
    if (upToGid <= afterGid) return NONE;
    return map(span -> span.subList(span.endingUpTo(afterGid), span.endingUpTo(upToGid)));
  }

  /** The diffs that lie between two gids, inclusive. */
  public Diffs within(long fromGid, long toGid) {
    return ending(fromGid, toGid)
        .map(span -> span.getFirst().fromGid() < fromGid ? span.subList(1, span.size()) : span);
  }

  /** The diffs whose cuts overlap or adjoin an inclusive gid range. */
  public Diffs touching(long fromGid, long toGid) {
    return map(span -> {
      boolean isApart =
          span.getLast().end().gid() < fromGid || span.getFirst().begin().gid() > toGid;
      if (isApart) return span.subList(0, 0);
      if (span.size() == 1) return span;
      return span.subList(
          span.endingUpTo(fromGid - 1), Math.min(span.size(), span.endingUpTo(toGid) + 1));
    });
  }

  private Diffs map(UnaryOperator<Span> part) {
    return ofSpans(spans.stream().map(part).toList());
  }

  /** The last diff of each span. The result includes the newest diff, both by gid and by time. */
  public Stream<KeptDiff> lasts() {
    return spans.stream().map(Span::getLast);
  }

  /** The next batch to process: all diffs up to the lowest gid at which a span ends. */
  public Diffs next() {
    return ending(-1, lasts().mapToLong(KeptDiff::toGid).min().orElse(-1));
  }

  /** The spans whose gid range overlaps that of another span. Usually there are none. */
  public Diffs overlapping() {
    List<Span> sorted = byBegin();
    List<Span> found = new ArrayList<>();
    long reached = -1;
    for (int i = 0; i < sorted.size(); i++) {
      Span span = sorted.get(i);
      long next = i + 1 < sorted.size() ? sorted.get(i + 1).getFirst().fromGid() : Long.MAX_VALUE;
      if (span.getFirst().fromGid() < reached || next < span.getLast().toGid()) found.add(span);
      reached = Math.max(reached, span.getLast().toGid());
    }
    return new Diffs(found);
  }

  private List<Span> byBegin() {
    return spans.stream()
        .sorted(Comparator.comparingLong(span -> span.getFirst().fromGid()))
        .toList();
  }

  /** The diff that has the same files as this one, if any. Its mergeable flag may differ. */
  public Optional<KeptDiff> find(KeptDiff kept) {
    for (Span span : spans) {
      Optional<KeptDiff> found = span.find(kept);
      if (found.isPresent()) return found;
    }
    return Optional.empty();
  }

  // ---- chains

  /**
   * The longest chain that starts at {@code base}, follows the rules of {@link DiffChain} and uses
   * only diffs that end at or before {@code upToGid}.
   */
  public Diffs chain(Snap base, long upToGid) {
    Deque<Span> waiting = new ArrayDeque<>(ending(base.begin(), upToGid).byBegin());
    List<Span> begun = new ArrayList<>();
    List<Span> chain = new ArrayList<>();
    for (Snap reached = base; ; reached = reaches(reached, chain.getLast())) {
      Snap here = reached;
      while (!waiting.isEmpty() && waiting.peek().getFirst().fromGid() <= here.begin())
        begun.add(waiting.poll());
      begun.replaceAll(span -> stillUsable(span, here));
      begun.removeIf(Span::isEmpty);
      begun.sort(Comparator.comparing(span -> span.getFirst().diff(), DiffChain.PROGRESS));
      int best = 0;
      while (best < begun.size() && begun.get(best).getFirst().fromGid() > here.begin()) best++;
      if (best == begun.size()) return new Diffs(chain);
      // The chain cannot branch until another span starts.
      long rival = waiting.isEmpty() ? Long.MAX_VALUE : waiting.peek().getFirst().fromGid();
      for (int i = 0; i < begun.size(); i++)
        if (i != best) rival = Math.min(rival, begun.get(i).getFirst().fromGid());
      Span next = begun.get(best);
      append(chain, next.subList(0, Math.max(1, next.endingUpTo(rival))));
    }
  }

  /** Drops the diffs that cannot be applied to this state or any later one. */
  private static Span stillUsable(Span span, Snap here) {
    Span rest = span.subList(span.endingUpTo(here.begin()), span.size());
    boolean isMissed =
        !rest.isEmpty()
            && DiffChain.relation(here, rest.getFirst().diff()) != DiffChain.Relation.APPLICABLE
            && rest.getFirst().fromGid() <= here.begin();
    return isMissed ? rest.subList(1, rest.size()) : rest;
  }

  /** The state that results from applying this chain to {@code base}. */
  public Snap reaches(Snap base) {
    Snap reached = base;
    for (Span span : spans) reached = reaches(reached, span);
    return reached;
  }

  /** The state that results from applying one span of a chain. */
  public static Snap reaches(Snap before, Span span) {
    Diff last = span.getLast().diff();
    long gid = last.to().begin();
    return last.isClean() ? new Snap(gid, Math.max(gid, before.end())) : last.to();
  }

  /** The number of diffs in this chain that end at or before a gid. */
  public int endingUpTo(long gid) {
    int span = BinarySearch.first(spans.size(), i -> spans.get(i).getLast().toGid() > gid);
    return span == spans.size() ? size() : starts[span] + spans.get(span).endingUpTo(gid);
  }
}
