package io.backstay.archive.diffs;

import io.backstay.chain.Diff;
import io.backstay.chain.DiffChain;
import io.backstay.chain.Snap;
import java.time.Instant;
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
 * A list of diffs that may be too long for memory. The list consists of {@link DiffListSpan spans},
 * which read their diffs on demand. All methods work span by span. Iterating needs little memory,
 * but copying to another list loads every diff. Immutable.
 *
 * <p>A <em>chain</em> is such a list in which each diff ends later than the one before it.
 */
public final class DiffList extends AbstractList<StoredDiff> {
  public static final DiffList NONE = new DiffList(List.of());

  private final List<DiffListSpan> spans;

  /** The index of each span's first diff, followed by the total size. */
  private final int[] starts;

  private DiffList(List<DiffListSpan> spans) {
    this.spans = List.copyOf(spans);
    this.starts = new int[spans.size() + 1];
    for (int i = 0; i < spans.size(); i++) starts[i + 1] = starts[i] + spans.get(i).size();
  }

  public static DiffList ofSpans(List<DiffListSpan> spans) {
    List<DiffListSpan> joined = new ArrayList<>();
    for (DiffListSpan span : spans) append(joined, span);
    return new DiffList(joined);
  }

  private static void append(List<DiffListSpan> spans, DiffListSpan span) {
    if (span.isEmpty()) return;
    Optional<DiffListSpan> both = spans.isEmpty() ? Optional.empty() : spans.getLast().join(span);
    if (both.isPresent()) spans.removeLast();
    spans.add(both.orElse(span));
  }

  /** Returns the list itself if it is already a {@code DiffList}, otherwise a copy. */
  public static DiffList of(List<StoredDiff> diffs) {
    if (diffs instanceof DiffList same) return same;
    if (diffs instanceof DiffListSpan span) return ofSpans(List.of(span));
    List<DiffListSpan> spans = new ArrayList<>();
    for (int from = 0, to = 1; to <= diffs.size(); to++) {
      if (to < diffs.size() && DiffListSegment.canShareSegment(diffs.get(to - 1), diffs.get(to)))
        continue;
      spans.add(DiffListSegment.inMemory(diffs.subList(from, to)).asSpan());
      from = to;
    }
    return new DiffList(spans);
  }

  public List<DiffListSpan> spans() {
    return spans;
  }

  @Override
  public int size() {
    return starts[spans.size()];
  }

  @Override
  public StoredDiff get(int index) {
    int span = spanOf(Objects.checkIndex(index, size()));
    return spans.get(span).get(index - starts[span]);
  }

  private int spanOf(int index) {
    return BinarySearch.firstMatch(spans.size(), span -> starts[span + 1] > index);
  }

  /** The diff at this index and the rest of its span. */
  public DiffListSpan spanFromIndex(int index) {
    int span = spanOf(Objects.checkIndex(index, size()));
    return spans.get(span).subList(index - starts[span], spans.get(span).size());
  }

  @Override
  public DiffList subList(int fromIndex, int toIndex) {
    Objects.checkFromToIndex(fromIndex, toIndex, size());
    List<DiffListSpan> part = new ArrayList<>();
    for (int i = spanOf(fromIndex); i < spans.size() && starts[i] < toIndex; i++) {
      int from = Math.max(fromIndex, starts[i]) - starts[i];
      part.add(spans.get(i).subList(from, Math.min(toIndex, starts[i + 1]) - starts[i]));
    }
    return ofSpans(part);
  }

  public DiffList concat(List<StoredDiff> more) {
    return ofSpans(Stream.concat(spans.stream(), of(more).spans.stream()).toList());
  }

  /** Total size of the wdiffs. */
  public long bytes() {
    return spans.stream().mapToLong(DiffListSpan::bytes).sum();
  }

  /** A hash of the contents of all diffs. The hash changes if any diff is replaced. */
  long fingerprint() {
    return spans.stream().mapToLong(DiffListSpan::fingerprint).sum();
  }

  // ---- selecting

  /**
   * @param condition must test a property that all diffs of a span share, such as their session
   */
  public DiffList filterSpansByFirstDiff(Predicate<StoredDiff> condition) {
    return new DiffList(spans.stream().filter(span -> condition.test(span.getFirst())).toList());
  }

  /** Unlike {@link #filterSpansByFirstDiff}, this tests each diff. */
  public DiffList filter(Predicate<StoredDiff> condition) {
    List<DiffListSpan> found = new ArrayList<>();
    for (DiffListSpan span : spans) {
      int index = 0;
      for (StoredDiff storedDiff : span) {
        if (condition.test(storedDiff)) append(found, span.subList(index, index + 1));
        index++;
      }
    }
    return new DiffList(found);
  }

  /** The diffs that come from hash backups. */
  public DiffList hashBackupDiffs() {
    return filterSpansByFirstDiff(StoredDiff::isHashBackup);
  }

  /** The time of the newest hash backup; empty if there is none. */
  public Optional<Instant> lastHashBackupTime() {
    return hashBackupDiffs()
        .lastOfEachSpan()
        .map(diff -> diff.end().time())
        .max(Comparator.naturalOrder());
  }

  /** The diffs that apply to exactly one point: hash backups, and the captured changes of VMs. */
  public DiffList comparedDiffs() {
    return filterSpansByFirstDiff(storedDiff -> storedDiff.diff().compared());
  }

  /** The diffs whose {@link StoredDiff#toGid} is in {@code (afterGid, upToGid]}. */
  public DiffList endingBetween(long afterGid, long upToGid) {
    if (upToGid <= afterGid) return NONE;
    return map(span -> span.subList(span.countEndingUpTo(afterGid), span.countEndingUpTo(upToGid)));
  }

  /** The diffs that lie between two gids, inclusive. */
  public DiffList withinGidRange(long fromGid, long toGid) {
    return endingBetween(fromGid, toGid)
        .map(span -> span.getFirst().fromGid() < fromGid ? span.subList(1, span.size()) : span);
  }

  /** The diffs whose cuts overlap or adjoin an inclusive gid range. */
  public DiffList touchingGidRange(long fromGid, long toGid) {
    return map(span -> {
      boolean isApart =
          span.getLast().end().gid() < fromGid || span.getFirst().begin().gid() > toGid;
      if (isApart) return span.subList(0, 0);
      if (span.size() == 1) return span;
      return span.subList(
          span.countEndingUpTo(fromGid - 1),
          Math.min(span.size(), span.countEndingUpTo(toGid) + 1));
    });
  }

  private DiffList map(UnaryOperator<DiffListSpan> part) {
    return ofSpans(spans.stream().map(part).toList());
  }

  /** The last diff of each span. The result includes the newest diff, both by gid and by time. */
  public Stream<StoredDiff> lastOfEachSpan() {
    return spans.stream().map(DiffListSpan::getLast);
  }

  /** The next batch to process: all diffs up to the lowest gid at which a span ends. */
  public DiffList upToEarliestSpanEnd() {
    return endingBetween(-1, lastOfEachSpan().mapToLong(StoredDiff::toGid).min().orElse(-1));
  }

  /** The spans whose gid range overlaps that of another span. Usually there are none. */
  public DiffList overlappingSpans() {
    List<DiffListSpan> sorted = byBegin();
    List<DiffListSpan> found = new ArrayList<>();
    long reached = -1;
    for (int i = 0; i < sorted.size(); i++) {
      DiffListSpan span = sorted.get(i);
      long next = i + 1 < sorted.size() ? sorted.get(i + 1).getFirst().fromGid() : Long.MAX_VALUE;
      if (span.getFirst().fromGid() < reached || next < span.getLast().toGid()) found.add(span);
      reached = Math.max(reached, span.getLast().toGid());
    }
    return new DiffList(found);
  }

  private List<DiffListSpan> byBegin() {
    return spans.stream()
        .sorted(Comparator.comparingLong(span -> span.getFirst().fromGid()))
        .toList();
  }

  /** The diff that has the same files as this one, if any. Its mergeable flag may differ. */
  public Optional<StoredDiff> findWithSameFiles(StoredDiff storedDiff) {
    for (DiffListSpan span : spans) {
      Optional<StoredDiff> found = span.find(storedDiff);
      if (found.isPresent()) return found;
    }
    return Optional.empty();
  }

  // ---- chains

  /**
   * The longest chain that starts at {@code base}, follows the rules of {@link DiffChain} and uses
   * only diffs that end at or before {@code upToGid}.
   */
  public DiffList longestChain(Snap base, long upToGid) {
    Deque<DiffListSpan> waiting = new ArrayDeque<>(endingBetween(base.begin(), upToGid).byBegin());
    List<DiffListSpan> begun = new ArrayList<>();
    List<DiffListSpan> chain = new ArrayList<>();
    for (Snap reached = base; ; reached = snapAfterApplying(reached, chain.getLast())) {
      Snap here = reached;
      while (!waiting.isEmpty() && waiting.peek().getFirst().fromGid() <= here.begin())
        begun.add(waiting.poll());
      begun.replaceAll(span -> stillUsable(span, here));
      begun.removeIf(DiffListSpan::isEmpty);
      begun.sort(Comparator.comparing(span -> span.getFirst().diff(), DiffChain.FURTHEST_FIRST));
      int best = 0;
      while (best < begun.size() && begun.get(best).getFirst().fromGid() > here.begin()) best++;
      if (best == begun.size()) return new DiffList(chain);
      // The chain cannot branch until another span starts.
      long rival = waiting.isEmpty() ? Long.MAX_VALUE : waiting.peek().getFirst().fromGid();
      for (int i = 0; i < begun.size(); i++)
        if (i != best) rival = Math.min(rival, begun.get(i).getFirst().fromGid());
      DiffListSpan next = begun.get(best);
      append(chain, next.subList(0, Math.max(1, next.countEndingUpTo(rival))));
    }
  }

  /** Drops the diffs that cannot be applied to this state or any later one. */
  private static DiffListSpan stillUsable(DiffListSpan span, Snap here) {
    DiffListSpan rest = span.subList(span.countEndingUpTo(here.begin()), span.size());
    boolean isMissed =
        !rest.isEmpty()
            && DiffChain.relationToSnap(here, rest.getFirst().diff())
                != DiffChain.Applicability.APPLICABLE
            && rest.getFirst().fromGid() <= here.begin();
    return isMissed ? rest.subList(1, rest.size()) : rest;
  }

  /** The state that results from applying this chain to {@code base}. */
  public Snap snapAfterApplying(Snap base) {
    Snap reached = base;
    for (DiffListSpan span : spans) reached = snapAfterApplying(reached, span);
    return reached;
  }

  /** The state that results from applying one span of a chain. */
  public static Snap snapAfterApplying(Snap before, DiffListSpan span) {
    Diff last = span.getLast().diff();
    long gid = last.to().begin();
    return last.isClean() ? new Snap(gid, Math.max(gid, before.end())) : last.to();
  }

  /** The number of diffs in this chain that end at or before a gid. */
  public int countEndingUpTo(long gid) {
    int span = BinarySearch.firstMatch(spans.size(), i -> spans.get(i).getLast().toGid() > gid);
    return span == spans.size() ? size() : starts[span] + spans.get(span).countEndingUpTo(gid);
  }
}
