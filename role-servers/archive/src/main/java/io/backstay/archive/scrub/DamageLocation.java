package io.backstay.archive.scrub;

import io.backstay.archive.diffs.StoredDiff;
import io.backstay.archive.points.ImageChain;
import io.backstay.archive.points.RestorablePoints;
import io.backstay.model.Point;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/**
 * Damage that the scrub has found.
 *
 * @param number the serial of an image, or the last gid of a diff
 * @param file the name of the image, or the gids of the diff
 */
record DamageLocation(Kind kind, long number, String file, long offset, Instant found) {
  enum Kind {
    /** A range of an image does not match its checksums. */
    IMAGE,
    /** The disk cannot read a range of an image. */
    UNREADABLE_IMAGE,
    DIFF,
    /** The whole file is unusable, so its points are no longer listed. */
    LOST_IMAGE,
    LOST_DIFF
  }

  boolean isSame(DamageLocation other) {
    return kind == other.kind && file.equals(other.file) && offset == other.offset;
  }

  boolean isLost() {
    return kind == Kind.LOST_IMAGE || kind == Kind.LOST_DIFF;
  }

  /**
   * The points that may need this place, oldest first.
   *
   * @param isPrimary whether hash backups compare with this copy. Other archives only receive them
   */
  List<Point> affectedPoints(RestorablePoints all, boolean isPrimary) {
    long first = Long.MAX_VALUE;
    long last = -1;
    for (ImageChain chain : all.chains()) {
      Optional<Long> from = firstGid(chain);
      if (from.isEmpty()) continue;
      long to = lastGid(all, chain);
      if (isPrimary) to = beforeHashBackup(chain, from.get(), to);
      if (to < from.get()) continue;
      first = Math.min(first, from.get());
      last = Math.max(last, to);
    }
    return last < 0 ? List.of() : all.betweenGids(first, last);
  }

  private Optional<Long> firstGid(ImageChain chain) {
    boolean isUsed =
        switch (kind) {
          case IMAGE, UNREADABLE_IMAGE -> chain.image().serial() == number;
          case DIFF ->
              chain.diffs().endingBetween(number - 1, number).stream()
                  .anyMatch(storedDiff -> storedDiff.diff().formatGids().equals(file));
          case LOST_IMAGE, LOST_DIFF -> false;
        };
    if (!isUsed) return Optional.empty();
    return Optional.of(kind == Kind.DIFF ? number : chain.image().point().gid());
  }

  /** Later points use the next image. */
  private static long lastGid(RestorablePoints all, ImageChain chain) {
    long last = chain.lastPointGid().orElse(-1L);
    for (ImageChain other : all.chains()) {
      long gid = other.image().point().gid();
      if (gid > chain.image().point().gid()) last = Math.min(last, gid - 1);
    }
    return last;
  }

  /** A hash backup that knew about the damage has replaced it, and may have been applied since. */
  private long beforeHashBackup(ImageChain chain, long firstGid, long last) {
    if (kind != Kind.DIFF && chain.image().sourceRead().filter(found::isBefore).isPresent())
      return -1;
    for (StoredDiff compared : chain.diffs().endingBetween(firstGid, last).hashBackupDiffs())
      if (compared.end().time().isAfter(found)) return compared.fromGid();
    return last;
  }

  /**
   * @param places number of damaged places in this file
   */
  String describe(int places, List<Point> points) {
    return switch (kind) {
      case IMAGE, UNREADABLE_IMAGE -> damaged(file, places, points);
      case DIFF -> damaged("diff " + file, places, points);
      case LOST_IMAGE -> file + " is unusable; its points cannot be restored";
      case LOST_DIFF ->
          "diff %s is unusable; the points from gid %d up to the next backup cannot be restored"
              .formatted(file, number);
    };
  }

  private String damaged(String name, int places, List<Point> points) {
    return "%s is damaged near byte %d%s; this affects %s"
        .formatted(
            name,
            offset,
            places == 1 ? "" : " (%d places in all)".formatted(places),
            points.size() == 1
                ? "point " + points.getFirst().gid()
                : "points %d to %d".formatted(points.getFirst().gid(), points.getLast().gid()));
  }
}
