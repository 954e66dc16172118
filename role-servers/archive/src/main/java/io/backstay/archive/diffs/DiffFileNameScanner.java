package io.backstay.archive.diffs;

import io.backstay.chain.Diff;
import io.backstay.wdiff.DiffSidecar;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.IntStream;

/** Scans a diff directory's file names (possibly millions) in bounded memory. Opens no files. */
final class DiffFileNameScanner {
  /** Number of names that are sorted at a time. They take about 6 MiB. */
  private static final int WINDOW = 50_000;

  /** The position of the gids in the name of a wdiff. */
  private static final int GIDS_OFFSET = "20231114221320-M--".length();

  private DiffFileNameScanner() {}

  record ParsedName(long fromGid, long toGid, String text) {
    private static final Comparator<ParsedName> BY_GIDS =
        Comparator.comparingLong(ParsedName::fromGid).thenComparingLong(ParsedName::toGid);

    /** The name of the diff's wdiff. */
    static ParsedName of(StoredDiff stored) {
      return new ParsedName(stored.fromGid(), stored.toGid(), stored.diff().fileName());
    }

    /**
     * Empty unless this names a wdiff or sidecar. Faster and less strict than {@link
     * Diff#parseFileName}.
     */
    static Optional<ParsedName> parse(String text) {
      boolean isWdiff = text.endsWith(Diff.SUFFIX);
      if (!isWdiff && !text.endsWith(DiffSidecar.SUFFIX)) return Optional.empty();
      long[] gids = new long[4];
      int last = 0;
      int end = text.lastIndexOf('.');
      for (int at = isWdiff ? GIDS_OFFSET : text.indexOf('-') + 1; at < end; at++) {
        char c = text.charAt(at);
        if (c >= '0' && c <= '9') gids[last] = gids[last] * 10 + c - '0';
        else if (c != '-' || ++last == gids.length) return Optional.empty();
      }
      return last % 2 == 0
          ? Optional.empty()
          : Optional.of(new ParsedName(gids[0], gids[last == 1 ? 1 : 2], text));
    }
  }

  /** The sum of these hashes identifies a set of names, regardless of order. */
  static long hash(String name) {
    long hash = 0;
    for (int i = 0; i < name.length(); i++) hash = (hash + name.charAt(i)) * 0x9E3779B97F4A7C15L;
    return mix(hash);
  }

  /** The finaliser of SplitMix64. */
  static long mix(long value) {
    long mixed = (value ^ value >>> 30) * 0xBF58476D1CE4E5B9L;
    mixed = (mixed ^ mixed >>> 27) * 0x94D049BB133111EBL;
    return mixed ^ mixed >>> 31;
  }

  /** Compares the file names in a directory with the stored segments. */
  static final class SegmentMatcher {
    private final List<DiffListSegment> segments = new ArrayList<>();
    private final long[] sums;

    /**
     * @param candidates if several overlap, only the first is compared
     */
    SegmentMatcher(List<DiffListSegment> candidates) {
      TreeMap<Long, DiffListSegment> byBegin = new TreeMap<>();
      for (DiffListSegment segment : candidates) {
        var before = byBegin.lowerEntry(segment.last().toGid());
        if (before == null || before.getValue().last().toGid() <= segment.first().fromGid())
          byBegin.put(segment.first().fromGid(), segment);
      }
      segments.addAll(byBegin.values());
      this.sums = new long[segments.size()];
    }

    private int indexOf(ParsedName name) {
      int index =
          BinarySearch.firstMatch(
              segments.size(), i -> segments.get(i).last().toGid() >= name.toGid);
      return index < segments.size() && segments.get(index).coversGids(name.fromGid, name.toGid)
          ? index
          : -1;
    }

    boolean covers(ParsedName name) {
      return indexOf(name) >= 0;
    }

    /** Returns false if no segment's gid range contains the name. */
    boolean add(ParsedName name) {
      int index = indexOf(name);
      if (index >= 0) sums[index] += hash(name.text);
      return index >= 0;
    }

    /** The segments whose diffs exactly match the file names found in their gid range. */
    List<DiffListSegment> matchingSegments() {
      return IntStream.range(0, sums.length)
          .filter(i -> sums[i] == segments.get(i).summary().namesHash())
          .mapToObj(segments::get)
          .toList();
    }

    int size() {
      return segments.size();
    }
  }

  /** Collects the names with the lowest gids. Names with the same gids are never separated. */
  static final class NameBatch {
    private final List<ParsedName> names = new ArrayList<>();
    private final Optional<ParsedName> after;
    private Optional<ParsedName> last = Optional.empty();

    NameBatch() {
      this(Optional.empty());
    }

    private NameBatch(Optional<ParsedName> after) {
      this.after = after;
    }

    void add(ParsedName name) {
      if (after.isPresent() && ParsedName.BY_GIDS.compare(name, after.get()) <= 0) return;
      if (last.isPresent() && ParsedName.BY_GIDS.compare(name, last.get()) > 0) return;
      names.add(name);
      if (names.size() < WINDOW + WINDOW / 2) return;
      names.sort(ParsedName.BY_GIDS);
      ParsedName limit = names.get(WINDOW - 1);
      names.removeIf(parsedName -> ParsedName.BY_GIDS.compare(parsedName, limit) > 0);
      last = Optional.of(limit);
    }

    int size() {
      return names.size();
    }

    /**
     * Calls the visitor once for each pair of gids, in order, passing the names with those gids.
     */
    void forEach(Visitor visitor) throws IOException {
      names.sort(ParsedName.BY_GIDS.thenComparing(ParsedName::text));
      for (int from = 0, to = 1; to <= names.size(); to++) {
        if (to < names.size() && ParsedName.BY_GIDS.compare(names.get(from), names.get(to)) == 0)
          continue;
        visitor.visit(names.subList(from, to).stream().map(ParsedName::text).distinct().toList());
        from = to;
      }
    }

    void clear() {
      names.clear();
    }

    /** The window for the names that did not fit into this window; empty if they all fit. */
    Optional<NameBatch> next() {
      return last.map(_ -> new NameBatch(last));
    }

    interface Visitor {
      void visit(List<String> names) throws IOException;
    }
  }
}
