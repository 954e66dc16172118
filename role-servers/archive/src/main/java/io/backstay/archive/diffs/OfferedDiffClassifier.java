package io.backstay.archive.diffs;

import io.backstay.model.Cut;
import io.backstay.wdiff.DiffSidecar;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.stream.Stream;

/**
 * Decides whether an offered diff is already stored, is part of a stored diff, or conflicts with
 * one.
 */
public final class OfferedDiffClassifier {
  private final DiffFiles sidecars;
  private final DiffSet diffs;
  private final AppliedCutLog applied;
  private final ChainReadCache chainCache;
  private final FilesIntactCheck files;

  /** Checks that the files of a listed diff exist and agree with the list. */
  interface FilesIntactCheck {
    boolean isIntact(StoredDiff stored) throws IOException;
  }

  /**
   * @param files checks the files before a diff is reported as stored, because the sender will then
   *     delete its own copy
   */
  OfferedDiffClassifier(
      DiffFiles sidecars,
      DiffSet diffs,
      AppliedCutLog applied,
      ChainReadCache chainCache,
      FilesIntactCheck files) {
    this.sidecars = sidecars;
    this.diffs = diffs;
    this.applied = applied;
    this.chainCache = chainCache;
    this.files = files;
  }

  /**
   * Whether the diff is already stored: on its own, in a merged diff, or in a base image.
   *
   * @param images the cuts of the archive's images
   */
  public DiffOfferVerdict checkPresence(DiffSidecar offered, List<Cut> images) throws IOException {
    if (offered.compared()) return matchHashBackup(offered, images);
    int session = offered.session().number();
    for (StoredDiff stored :
        diffs.touching(session, offered.begin().gid(), offered.endCut().gid())) {
      Optional<DiffOfferVerdict> seen = compare(stored, offered);
      if (seen.isPresent()) return seen.get();
    }
    Optional<DiffOfferVerdict> seen = applied.compare(offered);
    if (seen.isPresent()) return seen.get();
    for (Cut image : images)
      if (differs(image, offered.begin()))
        return new DiffOfferVerdict.Conflict(
            "gid %d refers to a different cut on this archive".formatted(image.gid()));
    Cut end = offered.endCut();
    if (reached(offered, images).gid() == end.gid())
      return new DiffOfferVerdict.AlreadyStored("all its parts are already stored");
    if (isLogDiverged(end, images))
      return new DiffOfferVerdict.Conflict(
          "gid %d arrived with time %s, but this archive's data from that gid onward belongs to another log"
              .formatted(end.gid(), end.time()));
    return isInAllImages(images, session, offered.to().end())
        ? new DiffOfferVerdict.AlreadyStored(
            "every image from the same log already contains this diff")
        : new DiffOfferVerdict.Wanted();
  }

  /**
   * If the start of an offered diff is already stored, returns the part that is still needed. The
   * sender may have merged away points that this archive still has. This archive keeps those
   * points, and stores the diff as if it started at the last such point. This works because the
   * diff holds the newest data of each block.
   */
  public DiffSidecar unstoredRemainder(DiffSidecar offered, List<Cut> images) throws IOException {
    Cut reached = reached(offered, images);
    if (reached.equals(offered.begin())) return offered;
    DiffSidecar rest = offered.sliceAfterCut(reached);
    // If a hash backup's diff already has the remainder's gids, the two file names would clash.
    return diffs.hasGids(rest.toDiff(true)) ? offered : rest;
  }

  /** The last of the diff's cuts that can be reached with the stored images and diffs. */
  private Cut reached(DiffSidecar offered, List<Cut> images) throws IOException {
    if (offered.compared() || offered.cuts().size() < 2) return offered.begin();
    Cut reached = offered.begin();
    for (Cut image : images)
      if (image.gid() > reached.gid() && offered.containsCut(image)) reached = image;
    int session = offered.session().number();
    for (StoredDiff stored : diffs.touching(session, reached.gid(), offered.endCut().gid())) {
      boolean continues =
          stored.begin().gid() <= reached.gid() && stored.end().gid() > reached.gid();
      if (continues
          && stored.diff().isClean()
          && offered.containsCut(stored.end())
          && files.isIntact(stored)) reached = stored.end();
    }
    return reached;
  }

  /** A hash backup's diff is stored whole or not at all: merging and applying never split it. */
  private DiffOfferVerdict matchHashBackup(DiffSidecar offered, List<Cut> images)
      throws IOException {
    for (Cut cut : List.of(offered.endCut(), offered.begin())) {
      Stream<Cut> ends =
          diffs.all().comparedDiffs().touchingGidRange(cut.gid(), cut.gid()).stream()
              .map(StoredDiff::end);
      if (Stream.concat(images.stream(), ends).anyMatch(here -> differs(here, cut)))
        return new DiffOfferVerdict.Conflict(
            "gid %d refers to a different point on this archive".formatted(cut.gid()));
    }
    Optional<StoredDiff> stored = diffs.find(StoredDiff.of(offered, offered.toDiff(false)));
    return stored.isPresent() && files.isIntact(stored.get())
        ? new DiffOfferVerdict.AlreadyStored("it is here")
        : new DiffOfferVerdict.Wanted();
  }

  private static boolean isInAllImages(List<Cut> images, int session, long gid) {
    List<Cut> cuts = images.stream().filter(image -> image.session() == session).toList();
    return !cuts.isEmpty() && cuts.stream().allMatch(image -> gid <= image.gid());
  }

  private static boolean differs(Cut here, Cut offered) {
    return here.session() == offered.session()
        && here.gid() == offered.gid()
        && !offered.hasFingerprint(here.fingerprint());
  }

  /**
   * Whether this new cut shows that the storage server's log has diverged from the session's stored
   * diffs and images. If so, the storage server was rolled back.
   *
   * @param images the cuts of the archive's images
   */
  public boolean isLogDiverged(Cut cut, List<Cut> images) throws IOException {
    // In the same log, a later gid never has an earlier time.
    for (Cut image : images) {
      boolean later = image.session() == cut.session() && image.gid() > cut.gid();
      if (differs(image, cut)
          || later && cut.removeClockCorrections().isAfter(image.removeClockCorrections()))
        return true;
    }
    for (DiffListSpan later : diffs.touching(cut.session(), cut.gid() + 1, Long.MAX_VALUE).spans())
      if (cut.removeClockCorrections().isAfter(later.getFirst().end().removeClockCorrections()))
        return true;
    for (StoredDiff stored : diffs.touching(cut.session(), cut.gid(), cut.gid()))
      if (contradicts(stored, cut)) return true;
    OptionalLong mark = applied.markOf(cut.session(), cut.gid());
    return mark.isPresent() && !cut.hasFingerprint(mark.getAsLong());
  }

  /** Empty if the two diffs do not overlap. */
  Optional<DiffOfferVerdict> compare(StoredDiff stored, DiffSidecar offered) throws IOException {
    if (stored.end().gid() < offered.begin().gid() || stored.begin().gid() > offered.endCut().gid())
      return Optional.empty();
    if (!stored.session().uuid().equals(offered.session().uuid()))
      return Optional.of(
          new DiffOfferVerdict.Conflict("%s belongs to another log".formatted(stored)));
    boolean contains =
        stored.begin().gid() <= offered.begin().gid()
            && stored.end().gid() >= offered.endCut().gid();
    for (Cut cut : List.of(offered.begin(), offered.endCut()))
      if ((contains || isEnd(stored, cut)) && contradicts(stored, cut))
        return Optional.of(
            new DiffOfferVerdict.Conflict(
                "gid %d of %s refers to a different cut on this archive"
                    .formatted(cut.gid(), stored)));
    boolean holds =
        contains
            && !stored.diff().compared()
            && stored.diff().isClean()
            && has(stored, offered.begin())
            && has(stored, offered.endCut());
    boolean same =
        stored.diff().from().equals(offered.from()) && stored.diff().to().equals(offered.to());
    return (holds || contains && same) && files.isIntact(stored)
        ? Optional.of(new DiffOfferVerdict.AlreadyStored("the data is in " + stored))
        : Optional.empty();
  }

  private static boolean isEnd(StoredDiff stored, Cut cut) {
    return cut.gid() == stored.begin().gid() || cut.gid() == stored.end().gid();
  }

  /** Whether the diff has another cut with this cut's gid, which must lie within the diff. */
  private boolean contradicts(StoredDiff stored, Cut cut) throws IOException {
    return (isEnd(stored, cut) || stored.cuts() > 1 && !stored.diff().compared())
        && !has(stored, cut);
  }

  private boolean has(StoredDiff stored, Cut cut) throws IOException {
    if (cut.gid() == stored.begin().gid()) return cut.hasFingerprint(stored.begin().fingerprint());
    if (cut.gid() == stored.end().gid()) return cut.hasFingerprint(stored.end().fingerprint());
    return stored.cuts() > 1
        && chainCache
            .merged
            .get(stored.fingerprint(), () -> stored.readSidecar(sidecars))
            .containsCut(cut);
  }

  /** Whether the merged diff includes this part, making the part redundant. */
  boolean replaces(StoredDiff merged, StoredDiff part) throws IOException {
    boolean compared = merged.diff().compared();
    return part.diff().compared() == compared
        && (compared || part.session().equals(merged.session()))
        && part.diff().isClean()
        && merged.diff().isClean()
        && !part.hasSameFiles(merged)
        && has(merged, part.begin())
        && has(merged, part.end());
  }

  /** Whether the end of this diff was applied to an image, or is in another diff. */
  boolean isEndAlreadyStored(DiffSidecar sidecar) throws IOException {
    Cut end = sidecar.endCut();
    OptionalLong mark = applied.markOf(end.session(), end.gid());
    if (mark.isPresent() && end.hasFingerprint(mark.getAsLong())) return true;
    for (StoredDiff other : diffs.all().touchingGidRange(end.gid(), end.gid()))
      if (other.begin().gid() <= sidecar.begin().gid() && has(other, end)) return true;
    return false;
  }
}
