package io.backstay.archive.diffs;

import java.util.AbstractList;
import java.util.Iterator;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.function.ToLongFunction;

/**
 * Consecutive diffs, oldest first: a part of one {@link DiffListSegment}. The diffs belong to one
 * session and are all of one kind (hash backup, log or captured), and their times never decrease. A
 * span of several diffs has no dirty ones. Immutable.
 *
 * <p>For a whole segment, the first diff, the last diff and the totals are in memory. Everything
 * else is read on demand, and may fail with {@link java.io.UncheckedIOException}.
 */
public final class DiffListSpan extends AbstractList<StoredDiff> {
  private final DiffListSegment segment;
  private final int from;
  private final int to;

  // Read on first use, by any thread; all threads get the same value.
  private StoredDiff first;
  private StoredDiff last;

  DiffListSpan(DiffListSegment segment, int from, int to) {
    this.segment = segment;
    this.from = from;
    this.to = to;
    this.first = from == 0 ? segment.first() : null;
    this.last = to == segment.size() ? segment.last() : null;
  }

  DiffListSegment segment() {
    return segment;
  }

  @Override
  public int size() {
    return to - from;
  }

  @Override
  public StoredDiff get(int index) {
    Objects.checkIndex(index, size());
    if (index == 0) return first != null ? first : (first = read(index));
    if (index == size() - 1) return last != null ? last : (last = read(index));
    return read(index);
  }

  private StoredDiff read(int index) {
    return from + index == segment.size() - 1 ? segment.last() : segment.diffs().get(from + index);
  }

  @Override
  public Iterator<StoredDiff> iterator() {
    return segment.diffs().subList(from, to).iterator();
  }

  @Override
  public DiffListSpan subList(int fromIndex, int toIndex) {
    Objects.checkFromToIndex(fromIndex, toIndex, size());
    return toIndex - fromIndex == size()
        ? this
        : new DiffListSpan(segment, from + fromIndex, from + toIndex);
  }

  /** Joins the two spans if {@code next} directly follows this span in the same segment. */
  Optional<DiffListSpan> join(DiffListSpan next) {
    return segment.equals(next.segment) && to == next.from
        ? Optional.of(new DiffListSpan(segment, from, next.to))
        : Optional.empty();
  }

  /** The number of diffs that end at or before this gid. */
  public int countEndingUpTo(long gid) {
    if (isEmpty() || gid < getFirst().toGid()) return 0;
    if (gid >= getLast().toGid()) return size();
    List<StoredDiff> diffs = segment.diffs();
    return BinarySearch.firstMatch(size(), index -> diffs.get(from + index).toGid() > gid);
  }

  /** The diff that has the same files as this one, if any. Its mergeable flag may differ. */
  Optional<StoredDiff> find(StoredDiff storedDiff) {
    if (!segment.coversGids(storedDiff.fromGid(), storedDiff.toGid())) return Optional.empty();
    int count = countEndingUpTo(storedDiff.toGid());
    return count == 0
        ? Optional.empty()
        : Optional.of(get(count - 1)).filter(storedDiff::hasSameFiles);
  }

  /** Total size of the wdiffs. */
  public long bytes() {
    return sum(DiffListSegment.Summary::bytes, StoredDiff::fileBytes);
  }

  public long incompressibleBytes() {
    return sum(DiffListSegment.Summary::incompressibleBytes, StoredDiff::incompressibleBytes);
  }

  long fingerprint() {
    return sum(DiffListSegment.Summary::fingerprint, StoredDiff::fingerprint);
  }

  private long sum(
      ToLongFunction<DiffListSegment.Summary> ofAll, ToLongFunction<StoredDiff> ofOne) {
    if (size() == segment.size()) return ofAll.applyAsLong(segment.summary());
    long sum = 0;
    for (StoredDiff storedDiff : this) sum += ofOne.applyAsLong(storedDiff);
    return sum;
  }
}
