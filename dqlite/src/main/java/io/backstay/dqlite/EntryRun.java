package io.backstay.dqlite;

import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * Consecutive entries of one log.
 *
 * @param entries must not be empty
 * @param isCounted whether the position was inferred from the preceding files, because an open
 *     segment does not record its position. If one of those files is missing, the position is wrong
 */
record EntryRun(List<RaftEntry> entries, boolean isCounted) {
  /** Placeholder for the first index of a run whose position is unknown. */
  static final long UNPLACED = Long.MIN_VALUE / 2;

  EntryRun {
    if (entries.isEmpty()) throw new IllegalArgumentException("a run without entries");
  }

  static List<EntryRun> of(List<RaftEntry> entries, boolean isCounted) {
    List<EntryRun> runs = new ArrayList<>();
    int begin = 0;
    for (int end = 1; end <= entries.size(); end++) {
      if (end < entries.size() && entries.get(end).index() == entries.get(end - 1).index() + 1)
        continue;
      runs.add(new EntryRun(entries.subList(begin, end), isCounted));
      begin = end;
    }
    return runs;
  }

  /** Whether the run's position is known. If not, it must be determined from another copy. */
  boolean isPlaced() {
    return first() > 0;
  }

  long first() {
    return entries.getFirst().index();
  }

  long last() {
    return entries.getLast().index();
  }

  Optional<RaftEntry> at(long index) {
    return index < first() || index > last()
        ? Optional.empty()
        : Optional.of(entries.get((int) (index - first())));
  }

  EntryRun from(long index) {
    return new EntryRun(entries.subList((int) (index - first()), entries.size()), isCounted);
  }

  /** Returns this run, prefixed with the entries of {@code earlier} that precede it. */
  EntryRun after(EntryRun earlier) {
    List<RaftEntry> all =
        new ArrayList<>(earlier.entries.subList(0, (int) (first() - earlier.first())));
    all.addAll(entries);
    return new EntryRun(all, isCounted);
  }

  EntryRun movedTo(long index) {
    List<RaftEntry> moved = new ArrayList<>();
    for (RaftEntry entry : entries) moved.add(entry.movedTo(index + moved.size()));
    return new EntryRun(moved, false);
  }
}
