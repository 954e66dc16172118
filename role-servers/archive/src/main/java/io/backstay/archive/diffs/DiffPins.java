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
final class DiffPins {
  private final List<Reader> readers = new ArrayList<>();

  static final class Reader {
    private final Diffs chain;

    /** The part of the chain that has since been removed from the set. */
    private Diffs doomed = Diffs.NONE;

    private Reader(Diffs chain) {
      this.chain = chain;
    }
  }

  Reader add(Diffs chain) {
    Reader reader = new Reader(chain);
    readers.add(reader);
    return reader;
  }

  /** Unregisters a reader, and returns the removed diffs that now have no readers. */
  Diffs release(Reader reader) {
    if (!readers.remove(reader)) return Diffs.NONE;
    return readers.isEmpty() ? reader.doomed : reader.doomed.filter(kept -> !isDoomed(kept));
  }

  /**
   * Records that diffs are removed, and returns those without readers, whose files may be deleted
   * now. {@link #release} returns the others later.
   *
   * @param removed at most a few thousand
   */
  List<KeptDiff> remove(List<KeptDiff> removed) {
    Map<String, KeptDiff> unread = new LinkedHashMap<>();
    for (KeptDiff kept : removed) unread.put(kept.sidecarName(), kept);
    Set<String> names = Set.copyOf(unread.keySet());
    long from = removed.stream().mapToLong(KeptDiff::fromGid).min().orElse(0);
    long to = removed.stream().mapToLong(KeptDiff::toGid).max().orElse(0);
    for (Reader reader : readers) {
      Diffs diffs =
          reader.chain.within(from, to).filter(kept -> names.contains(kept.sidecarName()));
      reader.doomed = reader.doomed.followedBy(diffs);
      diffs.forEach(kept -> unread.remove(kept.sidecarName()));
    }
    return List.copyOf(unread.values());
  }

  /** Whether a diff with these gids was removed and still has readers. */
  boolean isDoomed(Diff diff) {
    long gid = diff.to().begin();
    return readers.stream()
        .flatMap(reader -> reader.doomed.ending(gid - 1, gid).stream())
        .anyMatch(kept -> kept.diff().gids().equals(diff.gids()));
  }

  private boolean isDoomed(KeptDiff kept) {
    return readers.stream().anyMatch(reader -> reader.doomed.find(kept).isPresent());
  }

  /** The spans whose segments must stay readable. */
  Stream<Span> spans() {
    return readers.stream().flatMap(reader -> reader.chain.spans().stream());
  }
}
