package io.backstay.storage.log;

import java.util.ArrayList;
import java.util.List;

/** A tail's unapplied entries, by number. Not thread-safe: {@link LogTail} guards it. */
final class UnappliedEntries {
  private final TailEntry[] entries;
  private long nextNumber;
  private long durableNumber;
  private long appliedNumber;

  /**
   * @param first number of the next entry; all earlier entries are durable and applied
   */
  UnappliedEntries(int entriesMax, long first) {
    this.entries = new TailEntry[entriesMax];
    this.nextNumber = first;
    this.durableNumber = first;
    this.appliedNumber = first;
  }

  /** Inserts the durable but unapplied entries left by a crash, ahead of any new entries. */
  void adopt(List<TailEntry> found) {
    for (TailEntry entry : found) entries[slot(entry.number())] = entry;
    if (!found.isEmpty()) appliedNumber = found.getFirst().number();
  }

  private int slot(long number) {
    return (int) (number % entries.length);
  }

  long nextNumber() {
    return nextNumber;
  }

  /** Number of the first entry that is not durable. */
  long durableNumber() {
    return durableNumber;
  }

  /** Number of the first entry that is not applied. */
  long appliedNumber() {
    return appliedNumber;
  }

  boolean allDurable() {
    return durableNumber == nextNumber;
  }

  boolean allApplied() {
    return appliedNumber == nextNumber;
  }

  boolean hasSpaceFor(int more) {
    return nextNumber + more - appliedNumber <= entries.length;
  }

  void add(TailEntry entry) {
    entries[slot(entry.number())] = entry;
    nextNumber++;
  }

  void markDurable(long end) {
    durableNumber = end;
  }

  /** The oldest unapplied entry, which must exist. */
  TailEntry firstToApply() {
    return entries[slot(appliedNumber)];
  }

  /** The next entries that are durable but not applied. Empty if there are none. */
  List<TailEntry> nextToApply(int entriesMax, long bytesMax) {
    List<TailEntry> some = new ArrayList<>();
    long bytes = 0;
    for (long number = appliedNumber;
        number < durableNumber && some.size() < entriesMax && bytes < bytesMax;
        number++) {
      TailEntry entry = entries[slot(number)];
      some.add(entry);
      if (entry.kind() == TailEntry.Kind.WRITE) bytes += entry.lengthBytes();
    }
    return some;
  }

  /** Removes these entries, which are the oldest ones. */
  void removeApplied(List<TailEntry> done) {
    for (TailEntry entry : done) entries[slot(entry.number())] = null;
    appliedNumber = done.getLast().number() + 1;
  }
}
