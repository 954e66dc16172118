package io.backstay.retention;

import io.backstay.images.ArchiveVolume;
import io.backstay.model.Point;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.RemovalDecision;
import io.backstay.seam.SourceIdentity;
import java.time.Instant;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;

/**
 * The points that the disks of a virtual machine have of the same moment stay for all disks, or for
 * none (rule V1). Otherwise, each disk would have points, and the machine none.
 */
final class MachineMoments {
  private MachineMoments() {}

  /** The volumes of the other disks. */
  static List<ArchiveVolume> others(ArchiveVolume volume, List<ArchiveVolume> all) {
    Optional<String> machine = machine(volume);
    if (machine.isEmpty()) return List.of();
    return all.stream()
        .filter(one -> !one.volume().equals(volume.volume()) && machine(one).equals(machine))
        .toList();
  }

  private static Optional<String> machine(ArchiveVolume volume) {
    return volume.record().map(ProtectionRecord::source).flatMap(SourceIdentity::machine);
  }

  /**
   * Gives the reason for a point whose moment stays for another disk.
   *
   * @param other name of another disk's volume
   * @param its the decision for each of its points
   */
  static Function<Point, Optional<String>> keeping(String other, Iterable<RemovalDecision> its) {
    Set<Instant> kept = new HashSet<>();
    for (RemovalDecision fate : its) if (fate.stays()) kept.add(fate.time());
    Optional<String> reason = Optional.of("together with that of " + other);
    return point -> kept.contains(point.time()) ? reason : Optional.empty();
  }
}
