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
 * <p>A segment has no discontinuities (see {@link #canShareSegment}), so most queries need only its
 * first and last diffs.
 */
final class DiffListSegment {
  static final int DIFFS_MAX = 1024;

  /** Segments with fewer diffs are not stored, but rebuilt from sidecars after a restart. */
  static final int STORED_DIFFS_MIN = 32;

  private final Summary summary;
  private final Optional<String> file;
  private final Loader loader;
  private volatile boolean hasLoadFailed;

  interface Loader {
    List<StoredDiff> load(DiffListSegment segment) throws IOException;
  }

  /**
   * @param bytes total size of the wdiffs
   * @param incompressibleBytes total size of the wdiffs that are {@link
   *     StoredDiff#isIncompressible}
   * @param fingerprint sum of the {@link StoredDiff#fingerprint} of each diff
   * @param namesHash sum of the {@link DiffFileNameScanner#hash} of each wdiff and sidecar
   */
  record Summary(
      StoredDiff first,
      StoredDiff last,
      int count,
      long bytes,
      long incompressibleBytes,
      long fingerprint,
      long namesHash) {
    static Summary of(List<StoredDiff> diffs) {
      long bytes = 0;
      long incompressible = 0;
      long fingerprint = 0;
      long namesHash = 0;
      for (StoredDiff storedDiff : diffs) {
        bytes += storedDiff.fileBytes();
        incompressible += storedDiff.incompressibleBytes();
        fingerprint += storedDiff.fingerprint();
        namesHash +=
            DiffFileNameScanner.hash(storedDiff.diff().fileName())
                + DiffFileNameScanner.hash(storedDiff.sidecarName());
      }
      return new Summary(
          diffs.getFirst(),
          diffs.getLast(),
          diffs.size(),
          bytes,
          incompressible,
          fingerprint,
          namesHash);
    }
  }

  DiffListSegment(Summary summary, Optional<String> file, Loader loader) {
    this.summary = summary;
    this.file = file;
    this.loader = loader;
  }

  static DiffListSegment inMemory(List<StoredDiff> consecutive) {
    List<StoredDiff> diffs = List.copyOf(consecutive);
    return new DiffListSegment(Summary.of(diffs), Optional.empty(), _ -> diffs);
  }

  /**
   * Whether two diffs may be neighbours in a segment: both are clean and of the same kind, the
   * second begins at the cut where the first ends, and the clock was not changed between them.
   */
  static boolean canShareSegment(StoredDiff earlier, StoredDiff later) {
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
        && later.isCaptured() == earlier.isCaptured()
        && isRegular(earlier)
        && isRegular(later)
        && earlier.end().equals(later.begin())
        && earlier.end().clockSet().equals(later.end().clockSet())
        && !later.end().time().isBefore(earlier.end().time());
  }

  private static boolean isRegular(StoredDiff storedDiff) {
    return storedDiff.diff().isClean()
        && storedDiff.begin().gid() == storedDiff.fromGid()
        && storedDiff.end().gid() == storedDiff.toGid();
  }

  /** Splits diffs sorted by gids into runs of consecutive diffs. */
  static List<List<StoredDiff>> split(List<StoredDiff> diffs) {
    List<List<StoredDiff>> all = new ArrayList<>();
    Map<Long, List<StoredDiff>> byEnd = new HashMap<>();
    for (StoredDiff storedDiff : diffs) {
      List<StoredDiff> list = byEnd.remove(storedDiff.fromGid());
      if (list == null
          || list.size() == DIFFS_MAX
          || !canShareSegment(list.getLast(), storedDiff)) {
        list = new ArrayList<>();
        all.add(list);
      }
      list.add(storedDiff);
      byEnd.put(storedDiff.toGid(), list);
    }
    return all;
  }

  Summary summary() {
    return summary;
  }

  StoredDiff first() {
    return summary.first;
  }

  StoredDiff last() {
    return summary.last;
  }

  int size() {
    return summary.count;
  }

  /** The segment's file name; empty if the segment exists only in memory. */
  Optional<String> file() {
    return file;
  }

  boolean coversGids(long fromGid, long toGid) {
    return first().fromGid() <= fromGid && toGid <= last().toGid();
  }

  /**
   * @throws UncheckedIOException if neither the segment file nor the diffs' sidecars can be read
   */
  List<StoredDiff> diffs() {
    try {
      return loader.load(this);
    } catch (IOException e) {
      hasLoadFailed = true;
      throw new UncheckedIOException(e.getMessage(), e);
    }
  }

  /** Whether {@link #diffs} has ever failed. */
  boolean hasLoadFailed() {
    return hasLoadFailed;
  }

  /** False if the segment's file is lost and cannot be rebuilt because the diffs have changed. */
  boolean isReadable() {
    try {
      loader.load(this);
      return true;
    } catch (IOException e) {
      return false;
    }
  }

  DiffListSpan asSpan() {
    return new DiffListSpan(this, 0, size());
  }
}
