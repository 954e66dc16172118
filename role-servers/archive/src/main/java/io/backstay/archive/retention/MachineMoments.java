package io.backstay.archive.retention;

import io.backstay.archive.images.ArchiveVolume;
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
 * Ensures that a VM's backup moment is kept for all of its disks or for none (rule V1). Otherwise,
 * each disk could have points although the VM as a whole could not be restored.
 */
final class MachineMoments {
  private MachineMoments() {}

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
   * Returns a function that gives a reason to keep each point whose moment another disk keeps.
   *
   * @param other name of the other disk's volume
   * @param decisions the decision for each of that volume's points
   */
  static Function<Point, Optional<String>> keeping(
      String other, Iterable<RemovalDecision> decisions) {
    Set<Instant> kept = new HashSet<>();
    for (RemovalDecision fate : decisions) if (fate.stays()) kept.add(fate.time());
    Optional<String> reason = Optional.of("taken at the same time as a retained point of " + other);
    return point -> kept.contains(point.time()) ? reason : Optional.empty();
  }
}
