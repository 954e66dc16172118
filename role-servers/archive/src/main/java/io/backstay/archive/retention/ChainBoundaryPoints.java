package io.backstay.archive.retention;

import io.backstay.archive.images.ArchiveVolumeMetadata;
import io.backstay.archive.points.ImageChain;
import io.backstay.archive.points.RestorablePoints;
import io.backstay.model.Point;
import java.util.Collection;
import java.util.HashSet;
import java.util.Optional;
import java.util.Set;

/**
 * Points that cannot be removed even though the policy does not keep them: the start and end of a
 * hash backup, the last point before a gap in the log, and points whose images are needed by other
 * points. Each is removed as soon as it is older than the oldest kept point.
 */
final class ChainBoundaryPoints {
  /** The reason given for keeping a point that a policy or merge would otherwise remove. */
  static final String REASON = "marks the start or end of a log or image";

  private ChainBoundaryPoints() {}

  /**
   * @param hashBackupGids the gids at which hash backups start and end
   * @param wanted the points that the policy keeps
   */
  static Set<Long> of(
      ArchiveVolumeMetadata volume,
      RestorablePoints restorables,
      Collection<Long> hashBackupGids,
      RetainedGids wanted) {
    if (wanted.retainedCount() == 0) return Set.of();
    Optional<Long> oldest = restorables.newestAncestorUpTo(wanted.oldestRetained()).map(Point::gid);
    if (oldest.isEmpty()) return Set.of();
    Set<Long> all = new HashSet<>(hashBackupGids);
    if (volume.isLogged()) {
      all.add(oldest.get());
      for (ImageChain chain : restorables.chains()) chain.lastPointGid().ifPresent(all::add);
    }
    all.removeIf(gid -> gid < oldest.get());
    Set<Long> images = restorables.imageSerials(gid -> wanted.isRetained(gid) || all.contains(gid));
    volume.images().stream()
        .filter(image -> image.base().snap().isClean() && images.contains(image.serial()))
        .map(image -> image.point().gid())
        .filter(gid -> gid > oldest.get())
        .forEach(all::add);
    return all;
  }
}
