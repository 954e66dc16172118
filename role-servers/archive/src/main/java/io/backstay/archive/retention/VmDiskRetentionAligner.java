package io.backstay.archive.retention;

import io.backstay.archive.images.ArchiveVolumeMetadata;
import io.backstay.model.Point;
import io.backstay.model.PointRemovalDecision;
import io.backstay.model.VolumeRecord;
import io.backstay.platform.SourceIdentity;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import java.util.stream.StreamSupport;

/**
 * Ensures that a VM's backup moment is kept for all of its disks or for none. Otherwise, each disk
 * could have points although the VM as a whole could not be restored.
 */
public final class VmDiskRetentionAligner {
  private VmDiskRetentionAligner() {}

  /** The other volumes of the same VM; empty if the volume does not belong to a VM. */
  public static List<ArchiveVolumeMetadata> siblingDisks(
      ArchiveVolumeMetadata volume, List<ArchiveVolumeMetadata> all) {
    Optional<String> vm = vm(volume);
    if (vm.isEmpty()) return List.of();
    return all.stream()
        .filter(archiveVolume ->
            !archiveVolume.volume().equals(volume.volume()) && vm(archiveVolume).equals(vm))
        .toList();
  }

  private static Optional<String> vm(ArchiveVolumeMetadata volume) {
    return volume.record().map(VolumeRecord::source).flatMap(SourceIdentity::vmId);
  }

  /**
   * Returns a function that gives a reason to keep each point whose moment another disk keeps.
   *
   * @param other name of the other disk's volume
   * @param decisions the decision for each of that volume's points
   */
  public static Function<Point, Optional<String>> keepReasons(
      String other, Iterable<PointRemovalDecision> decisions) {
    // Eight bytes for each retained point: 1 MB for a week of continuous backup.
    long[] retained =
        StreamSupport.stream(decisions.spliterator(), false)
            .filter(PointRemovalDecision::isRetained)
            .mapToLong(decision -> decision.time().toEpochMilli())
            .sorted()
            .toArray();
    Optional<String> reason = Optional.of("taken at the same time as a retained point of " + other);
    return point ->
        Arrays.binarySearch(retained, point.time().toEpochMilli()) >= 0 ? reason : Optional.empty();
  }
}
