package io.backstay.archive.diffs;

import io.backstay.chain.Diff;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;

/**
 * The diffs that readers are using. The files of a removed diff are deleted when its last reader
 * closes. Not thread-safe.
 */
final class DiffPinTracker {
  private final List<PinnedChain> readers = new ArrayList<>();

  static final class PinnedChain {
    private final DiffList chain;

    /** The part of the chain that has since been removed from the set. */
    private DiffList pendingDelete = DiffList.NONE;

    private PinnedChain(DiffList chain) {
      this.chain = chain;
    }
  }

  PinnedChain add(DiffList chain) {
    PinnedChain pinnedChain = new PinnedChain(chain);
    readers.add(pinnedChain);
    return pinnedChain;
  }

  /** Unregisters a reader, and returns the removed diffs that now have no readers. */
  DiffList release(PinnedChain pinnedChain) {
    if (!readers.remove(pinnedChain)) return DiffList.NONE;
    return readers.isEmpty()
        ? pinnedChain.pendingDelete
        : pinnedChain.pendingDelete.filter(storedDiff -> !isPendingDelete(storedDiff));
  }

  /**
   * Records that diffs are removed, and returns those without readers, whose files may be deleted
   * now. {@link #release} returns the others later.
   *
   * @param removed at most a few thousand
   */
  List<StoredDiff> markRemoved(List<StoredDiff> removed) {
    Map<String, StoredDiff> unread = new LinkedHashMap<>();
    for (StoredDiff storedDiff : removed) unread.put(storedDiff.sidecarName(), storedDiff);
    Set<String> names = Set.copyOf(unread.keySet());
    long from = removed.stream().mapToLong(StoredDiff::fromGid).min().orElse(0);
    long to = removed.stream().mapToLong(StoredDiff::toGid).max().orElse(0);
    for (PinnedChain pinnedChain : readers) {
      DiffList diffs =
          pinnedChain
              .chain
              .withinGidRange(from, to)
              .filter(storedDiff -> names.contains(storedDiff.sidecarName()));
      pinnedChain.pendingDelete = pinnedChain.pendingDelete.concat(diffs);
      diffs.forEach(storedDiff -> unread.remove(storedDiff.sidecarName()));
    }
    return List.copyOf(unread.values());
  }

  /** Whether a diff with these gids was removed and still has readers. */
  boolean isPendingDelete(Diff diff) {
    long gid = diff.to().begin();
    return readers.stream()
        .flatMap(pinnedChain -> pinnedChain.pendingDelete.endingBetween(gid - 1, gid).stream())
        .anyMatch(storedDiff -> storedDiff.diff().formatGids().equals(diff.formatGids()));
  }

  private boolean isPendingDelete(StoredDiff storedDiff) {
    return readers.stream()
        .anyMatch(
            pinnedChain -> pinnedChain.pendingDelete.findWithSameFiles(storedDiff).isPresent());
  }

  boolean hasPendingDeletes() {
    return readers.stream().anyMatch(pinnedChain -> !pinnedChain.pendingDelete.isEmpty());
  }

  /** The spans whose segments must stay readable. */
  Stream<DiffListSpan> pinnedSpans() {
    return readers.stream().flatMap(pinnedChain -> pinnedChain.chain.spans().stream());
  }
}
