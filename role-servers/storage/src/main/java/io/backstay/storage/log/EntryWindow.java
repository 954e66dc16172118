package io.backstay.storage.log;

import java.util.ArrayList;
import java.util.List;

/** A tail's unapplied entries, by number. Not thread-safe: {@link Tail} guards it. */
final class EntryWindow {
  private final Entry[] entries;
  private long next;
  private long durable;
  private long applied;

  /**
   * @param first number of the next entry; all earlier entries are durable and applied
   */
  EntryWindow(int entriesMax, long first) {
    this.entries = new Entry[entriesMax];
    this.next = first;
    this.durable = first;
    this.applied = first;
  }

  /** Inserts the durable but unapplied entries left by a crash, ahead of any new entries. */
  void adopt(List<Entry> found) {
    for (Entry entry : found) entries[slot(entry.number())] = entry;
    if (!found.isEmpty()) applied = found.getFirst().number();
  }

  private int slot(long number) {
    return (int) (number % entries.length);
  }

  long next() {
    return next;
  }

  /** Number of the first entry that is not durable. */
  long durable() {
    return durable;
  }

  /** Number of the first entry that is not applied. */
  long applied() {
    return applied;
  }

  boolean allDurable() {
    return durable == next;
  }

  boolean allApplied() {
    return applied == next;
  }

  boolean hasRoomFor(int more) {
    return next + more - applied <= entries.length;
  }

  void add(Entry entry) {
    entries[slot(entry.number())] = entry;
    next++;
  }

  void durable(long end) {
    durable = end;
  }

  /** The oldest unapplied entry, which must exist. */
  Entry firstToApply() {
    return entries[slot(applied)];
  }

  /** The next entries that are durable but not applied. Empty if there are none. */
  List<Entry> toApply(int entriesMax, long bytesMax) {
    List<Entry> some = new ArrayList<>();
    long bytes = 0;
    for (long number = applied;
        number < durable && some.size() < entriesMax && bytes < bytesMax;
        number++) {
      Entry entry = entries[slot(number)];
      some.add(entry);
      if (entry.kind() == Entry.Kind.WRITE) bytes += entry.lengthBytes();
    }
    return some;
  }

  /** Removes these entries, which are the oldest ones. */
  void applied(List<Entry> done) {
    for (Entry entry : done) entries[slot(entry.number())] = null;
    applied = done.getLast().number() + 1;
  }
}
