package io.backstay.archive.diffs;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * Up to {@link #DIFFS_MAX} consecutive diffs. A volume's list of diffs is stored and read in
 * segments. Only the summary of a stored segment is in memory. A segment's diffs never change.
 *
 * <p>A segment has no discontinuities (see {@link #follows}), so most queries need only its first
 * and last diffs.
 */
final class Segment {
  static final int DIFFS_MAX = 1024;

  /** Segments with fewer diffs are not stored, but rebuilt from sidecars after a restart. */
  static final int STORED_DIFFS_MIN = 32;

  private final Summary summary;
  private final Optional<String> file;
  private final Entries entries;
  private volatile boolean hasFailed;

  interface Entries {
    List<KeptDiff> of(Segment segment) throws IOException;
  }

  /**
   * @param bytes total size of the wdiffs
   * @param incompressibleBytes total size of the wdiffs that are {@link KeptDiff#isIncompressible}
   * @param identity sum of the {@link KeptDiff#identity} of each diff
   * @param names sum of the {@link DiffNames#hash} of each wdiff and sidecar
   */
  record Summary(
      KeptDiff first,
      KeptDiff last,
      int count,
      long bytes,
      long incompressibleBytes,
      long identity,
      long names) {
    static Summary of(List<KeptDiff> diffs) {
      long bytes = 0;
      long incompressible = 0;
      long identity = 0;
      long names = 0;
      for (KeptDiff kept : diffs) {
        bytes += kept.fileBytes();
        incompressible += kept.incompressibleBytes();
        identity += kept.identity();
        names += DiffNames.hash(kept.diff().fileName()) + DiffNames.hash(kept.sidecarName());
      }
      return new Summary(
          diffs.getFirst(), diffs.getLast(), diffs.size(), bytes, incompressible, identity, names);
    }
  }

  Segment(Summary summary, Optional<String> file, Entries entries) {
    this.summary = summary;
    this.file = file;
    this.entries = entries;
  }

  static Segment inMemory(List<KeptDiff> consecutive) {
    List<KeptDiff> diffs = List.copyOf(consecutive);
    return new Segment(Summary.of(diffs), Optional.empty(), _ -> diffs);
  }

  /**
   * Whether two diffs may be neighbours in a segment: both are clean and of the same kind, the
   * second begins at the cut where the first ends, and the clock was not changed between them.
   */
  static boolean follows(KeptDiff earlier, KeptDiff later) {
    boolean compared = earlier.diff().compared();
    // Each point of a plain volume has its own session, but all these sessions have the same
    // number.
    boolean sameLog =
        compared
            ? earlier.session().number() == later.session().number()
            : earlier.session().equals(later.session());
    return earlier.toGid() == later.fromGid()
        && sameLog
        && later.diff().compared() == compared
        && isRegular(earlier)
        && isRegular(later)
        && earlier.end().equals(later.begin())
        && earlier.end().clockSet().equals(later.end().clockSet())
        && !later.end().time().isBefore(earlier.end().time());
  }

  private static boolean isRegular(KeptDiff kept) {
    return kept.diff().isClean()
        && kept.begin().gid() == kept.fromGid()
        && kept.end().gid() == kept.toGid();
  }

  /** Splits diffs sorted by gids into runs of consecutive diffs. */
  static List<List<KeptDiff>> split(List<KeptDiff> diffs) {
    List<List<KeptDiff>> all = new ArrayList<>();
    Map<Long, List<KeptDiff>> byEnd = new HashMap<>();
    for (KeptDiff kept : diffs) {
      List<KeptDiff> list = byEnd.remove(kept.fromGid());
      if (list == null || list.size() == DIFFS_MAX || !follows(list.getLast(), kept)) {
        list = new ArrayList<>();
        all.add(list);
      }
      list.add(kept);
      byEnd.put(kept.toGid(), list);
    }
    return all;
  }

  Summary summary() {
    return summary;
  }

  KeptDiff first() {
    return summary.first;
  }

  KeptDiff last() {
    return summary.last;
  }

  int size() {
    return summary.count;
  }

  /** The segment's file name; empty if the segment exists only in memory. */
  Optional<String> file() {
    return file;
  }

  boolean spans(long fromGid, long toGid) {
    return first().fromGid() <= fromGid && toGid <= last().toGid();
  }

  /**
   * @throws UncheckedIOException if neither the segment file nor the diffs' sidecars can be read
   */
  List<KeptDiff> diffs() {
    try {
      return entries.of(this);
    } catch (IOException e) {
      hasFailed = true;
      throw new UncheckedIOException(e.getMessage(), e);
    }
  }

  /** Whether {@link #diffs} has ever failed. */
  boolean hasFailed() {
    return hasFailed;
  }

  /** False if the segment's file is lost and cannot be rebuilt because the diffs have changed. */
  boolean isReadable() {
    try {
      entries.of(this);
      return true;
    } catch (IOException e) {
      return false;
    }
  }

  Span whole() {
    return new Span(this, 0, size());
  }
}
