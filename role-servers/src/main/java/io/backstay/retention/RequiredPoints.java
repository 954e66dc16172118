package io.backstay.retention;

import io.backstay.images.ArchiveVolume;
import io.backstay.model.Point;
import io.backstay.points.ImageChain;
import io.backstay.points.RestorablePoints;
import java.util.Collection;
import java.util.HashSet;
import java.util.Optional;
import java.util.Set;

/**
 * Points that a policy does not keep, but that no merge or apply can remove: the begin and end of a
 * bridge, the end of a log with a gap, and points whose images other points need. Each is removed
 * as soon as it is older than the oldest point that stays.
 */
final class RequiredPoints {
  /** The reason why a point stays that a policy or a merge would remove. */
  static final String REASON = "a log or an image begins or ends here";

  private RequiredPoints() {}

  /**
   * @param bridged the gids at which bridges begin and end
   * @param wanted the points that the policy keeps
   */
  static Set<Long> of(
      ArchiveVolume volume,
      RestorablePoints restorables,
      Collection<Long> bridged,
      Verdicts wanted) {
    if (wanted.staying() == 0) return Set.of();
    Optional<Long> oldest = restorables.leadingOnUpTo(wanted.oldestStaying()).map(Point::gid);
    if (oldest.isEmpty()) return Set.of();
    Set<Long> all = new HashSet<>(bridged);
    if (volume.isLogged()) {
      all.add(oldest.get());
      for (ImageChain chain : restorables.chains()) chain.lastPointGid().ifPresent(all::add);
    }
    all.removeIf(gid -> gid < oldest.get());
    Set<Long> images = restorables.images(gid -> wanted.stays(gid) || all.contains(gid));
    volume.images().stream()
        .filter(image -> image.base().snap().isClean() && images.contains(image.serial()))
        .map(image -> image.point().gid())
        .filter(gid -> gid > oldest.get())
        .forEach(all::add);
    return all;
  }
}
