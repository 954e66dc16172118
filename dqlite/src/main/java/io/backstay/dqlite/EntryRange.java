package io.backstay.dqlite;

import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * Consecutive entries of one log.
 *
 * @param entries must not be empty
 * @param isIndexInferred whether the position was inferred from the preceding files, because an
 *     open segment does not record its position. If one of those files is missing, the position is
 *     wrong
 */
record EntryRange(List<DqliteLogEntry> entries, boolean isIndexInferred) {
  /** Placeholder for the first index of a run whose position is unknown. */
  static final long UNKNOWN_INDEX = Long.MIN_VALUE / 2;

  EntryRange {
    if (entries.isEmpty()) throw new IllegalArgumentException("a run without entries");
  }

  static List<EntryRange> splitAtGaps(List<DqliteLogEntry> entries, boolean isIndexInferred) {
    List<EntryRange> runs = new ArrayList<>();
    int begin = 0;
    for (int end = 1; end <= entries.size(); end++) {
      if (end < entries.size() && entries.get(end).index() == entries.get(end - 1).index() + 1)
        continue;
      runs.add(new EntryRange(entries.subList(begin, end), isIndexInferred));
      begin = end;
    }
    return runs;
  }

  /** Whether the run's position is known. If not, it must be determined from another copy. */
  boolean hasKnownIndex() {
    return firstIndex() > 0;
  }

  long firstIndex() {
    return entries.getFirst().index();
  }

  long lastIndex() {
    return entries.getLast().index();
  }

  Optional<DqliteLogEntry> entryAt(long index) {
    return index < firstIndex() || index > lastIndex()
        ? Optional.empty()
        : Optional.of(entries.get((int) (index - firstIndex())));
  }

  EntryRange tailFrom(long index) {
    return new EntryRange(
        entries.subList((int) (index - firstIndex()), entries.size()), isIndexInferred);
  }

  /** Returns this run, prefixed with the entries of {@code earlier} that precede it. */
  EntryRange withPrefix(EntryRange earlier) {
    List<DqliteLogEntry> all =
        new ArrayList<>(earlier.entries.subList(0, (int) (firstIndex() - earlier.firstIndex())));
    all.addAll(entries);
    return new EntryRange(all, isIndexInferred);
  }

  EntryRange withFirstIndex(long index) {
    List<DqliteLogEntry> moved = new ArrayList<>();
    for (DqliteLogEntry entry : entries) moved.add(entry.withIndex(index + moved.size()));
    return new EntryRange(moved, false);
  }
}
