package io.backstay.archive.diffs;

import io.backstay.model.Cut;
import io.backstay.seam.Directory;
import io.backstay.wdiff.DiffSidecar;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.stream.Stream;

/**
 * Decides whether an offered diff is already stored, is part of a stored diff, or conflicts with
 * one (rule X2).
 */
public final class Recognition {
  private final Directory directory;
  private final DiffSet diffs;
  private final AppliedCuts applied;
  private final ChainMemory memory;
  private final FileCheck files;

  /** Checks that the files of a listed diff exist and agree with the list. */
  interface FileCheck {
    boolean isIntact(KeptDiff kept) throws IOException;
  }

  /**
   * @param files checks the files before a diff is reported as stored, because the sender will then
   *     delete its own copy (rule G1)
   */
  Recognition(
      Directory directory,
      DiffSet diffs,
      AppliedCuts applied,
      ChainMemory memory,
      FileCheck files) {
    this.directory = directory;
    this.diffs = diffs;
    this.applied = applied;
    this.memory = memory;
    this.files = files;
  }

  /**
   * Whether the diff is already stored (rule X2): on its own, in a merged diff, or in a base image.
   *
   * @param images the cuts of the archive's images
   */
  public DiffPresence look(DiffSidecar offered, List<Cut> images) throws IOException {
    if (offered.compared()) return lookAtHashBackup(offered, images);
    int session = offered.session().number();
    for (KeptDiff kept : diffs.touching(session, offered.begin().gid(), offered.end().gid())) {
      Optional<DiffPresence> seen = compare(kept, offered);
      if (seen.isPresent()) return seen.get();
    }
    Optional<DiffPresence> seen = applied.compare(offered);
    if (seen.isPresent()) return seen.get();
    for (Cut image : images)
      if (isOther(image, offered.begin()))
        return new DiffPresence.Conflict(
            "gid %d refers to a different cut on this archive".formatted(image.gid()));
    Cut end = offered.end();
    if (reached(offered, images).gid() == end.gid())
      return new DiffPresence.Had("all its parts are already stored");
    if (isContradicted(end, images))
      return new DiffPresence.Conflict(
          "gid %d arrived with time %s, but this archive's data from that gid onward belongs to another log"
              .formatted(end.gid(), end.time()));
    return isInAll(images, session, offered.to().end())
        ? new DiffPresence.Had("every image from the same log already contains this diff")
        : new DiffPresence.Wanted();
  }

  /**
   * If the start of an offered diff is already stored, returns the part that is still needed. The
   * sender may have merged away points that this archive still has. This archive keeps those
   * points, and stores the diff as if it started at the last such point (rule R2). This works
   * because the diff holds the newest data of each block.
   */
  public DiffSidecar remainder(DiffSidecar offered, List<Cut> images) throws IOException {
    Cut reached = reached(offered, images);
    if (reached.equals(offered.begin())) return offered;
    DiffSidecar rest = offered.behind(reached);
    // If a hash backup's diff already has the remainder's gids, the two file names would clash.
    return diffs.hasGids(rest.diff(true)) ? offered : rest;
  }

  /** The last of the diff's cuts that can be reached with the stored images and diffs. */
  private Cut reached(DiffSidecar offered, List<Cut> images) throws IOException {
    if (offered.compared() || offered.cuts().size() < 2) return offered.begin();
    Cut reached = offered.begin();
    for (Cut image : images) if (image.gid() > reached.gid() && offered.has(image)) reached = image;
    int session = offered.session().number();
    for (KeptDiff kept : diffs.touching(session, reached.gid(), offered.end().gid())) {
      boolean leadsOn = kept.begin().gid() <= reached.gid() && kept.end().gid() > reached.gid();
      if (leadsOn && kept.diff().isClean() && offered.has(kept.end()) && files.isIntact(kept))
        reached = kept.end();
    }
    return reached;
  }

  /** A hash backup's diff is stored whole or not at all: merging and applying never split it. */
  private DiffPresence lookAtHashBackup(DiffSidecar offered, List<Cut> images) throws IOException {
    long gid = offered.end().gid();
    Stream<Cut> ends = diffs.all().compared().touching(gid, gid).stream().map(KeptDiff::end);
    if (Stream.concat(images.stream(), ends).anyMatch(here -> isOther(here, offered.end())))
      return new DiffPresence.Conflict(
          "gid %d refers to a different point on this archive".formatted(offered.end().gid()));
    Optional<KeptDiff> kept = diffs.find(KeptDiff.of(offered, offered.diff(false)));
    return kept.isPresent() && files.isIntact(kept.get())
        ? new DiffPresence.Had("it is here")
        : new DiffPresence.Wanted();
  }

  private static boolean isInAll(List<Cut> images, int session, long gid) {
    List<Cut> cuts = images.stream().filter(image -> image.session() == session).toList();
    return !cuts.isEmpty() && cuts.stream().allMatch(image -> gid <= image.gid());
  }

  private static boolean isOther(Cut here, Cut offered) {
    return here.session() == offered.session()
        && here.gid() == offered.gid()
        && !offered.hasMark(here.mark());
  }

  /**
   * Whether this new cut shows that the storage server's log has diverged from the session's stored
   * diffs and images. If so, the storage server was rolled back.
   *
   * @param images the cuts of the archive's images
   */
  public boolean isContradicted(Cut cut, List<Cut> images) throws IOException {
    // In the same log, a later gid never has an earlier time.
    for (Cut image : images) {
      boolean later = image.session() == cut.session() && image.gid() > cut.gid();
      if (isOther(image, cut) || later && cut.steady().isAfter(image.steady())) return true;
    }
    for (Span later : diffs.touching(cut.session(), cut.gid() + 1, Long.MAX_VALUE).spans())
      if (cut.steady().isAfter(later.getFirst().end().steady())) return true;
    for (KeptDiff kept : diffs.touching(cut.session(), cut.gid(), cut.gid()))
      if (contradicts(kept, cut)) return true;
    OptionalLong mark = applied.mark(cut.session(), cut.gid());
    return mark.isPresent() && !cut.hasMark(mark.getAsLong());
  }

  /** Empty if the two diffs do not overlap. */
  Optional<DiffPresence> compare(KeptDiff kept, DiffSidecar offered) throws IOException {
    if (kept.end().gid() < offered.begin().gid() || kept.begin().gid() > offered.end().gid())
      return Optional.empty();
    if (!kept.session().uuid().equals(offered.session().uuid()))
      return Optional.of(new DiffPresence.Conflict("%s belongs to another log".formatted(kept)));
    boolean contains =
        kept.begin().gid() <= offered.begin().gid() && kept.end().gid() >= offered.end().gid();
    for (Cut cut : List.of(offered.begin(), offered.end()))
      if ((contains || isEnd(kept, cut)) && contradicts(kept, cut))
        return Optional.of(
            new DiffPresence.Conflict(
                "gid %d of %s refers to a different cut on this archive"
                    .formatted(cut.gid(), kept)));
    boolean holds =
        contains
            && !kept.diff().compared()
            && kept.diff().isClean()
            && has(kept, offered.begin())
            && has(kept, offered.end());
    boolean same =
        kept.diff().from().equals(offered.from()) && kept.diff().to().equals(offered.to());
    return (holds || contains && same) && files.isIntact(kept)
        ? Optional.of(new DiffPresence.Had("the data is in " + kept))
        : Optional.empty();
  }

  private static boolean isEnd(KeptDiff kept, Cut cut) {
    return cut.gid() == kept.begin().gid() || cut.gid() == kept.end().gid();
  }

  /** Whether the diff has another cut with this cut's gid, which must lie within the diff. */
  private boolean contradicts(KeptDiff kept, Cut cut) throws IOException {
    return (isEnd(kept, cut) || kept.cuts() > 1 && !kept.diff().compared()) && !has(kept, cut);
  }

  private boolean has(KeptDiff kept, Cut cut) throws IOException {
    if (cut.gid() == kept.begin().gid()) return cut.hasMark(kept.begin().mark());
    if (cut.gid() == kept.end().gid()) return cut.hasMark(kept.end().mark());
    return kept.cuts() > 1
        && memory.merged.get(kept.identity(), () -> kept.sidecar(directory)).has(cut);
  }

  /** Whether the merged diff includes this part, making the part redundant. */
  boolean replaces(KeptDiff merged, KeptDiff part) throws IOException {
    boolean compared = merged.diff().compared();
    return part.diff().compared() == compared
        && (compared || part.session().equals(merged.session()))
        && part.diff().isClean()
        && merged.diff().isClean()
        && !part.isSame(merged)
        && has(merged, part.begin())
        && has(merged, part.end());
  }

  /** Whether the end of this diff was applied to an image, or is in another diff. */
  boolean isElsewhere(DiffSidecar sidecar) throws IOException {
    Cut end = sidecar.end();
    OptionalLong mark = applied.mark(end.session(), end.gid());
    if (mark.isPresent() && end.hasMark(mark.getAsLong())) return true;
    for (KeptDiff other : diffs.all().touching(end.gid(), end.gid()))
      if (other.begin().gid() <= sidecar.begin().gid() && has(other, end)) return true;
    return false;
  }
}
