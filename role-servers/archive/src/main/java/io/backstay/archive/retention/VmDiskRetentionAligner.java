package io.backstay.archive.retention;

import io.backstay.archive.images.ArchiveVolumeMetadata;
import io.backstay.model.Point;
import io.backstay.model.PointRemovalDecision;
import io.backstay.model.RetentionPolicy;
import io.backstay.model.VolumeRecord;
import io.backstay.platform.SourceIdentity;
import java.util.AbstractList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.IntStream;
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

  /**
   * Returns a function that gives a reason to keep the points that the policy chooses among the
   * moments that all volumes have. If different disks missed a period's last two backups, no
   * volume's own choice would restore the VM.
   *
   * @param points the volume's points, oldest first
   * @param siblings the points of each other volume. A volume is not needed before its first point
   */
  public static Function<Point, Optional<String>> completeMomentReasons(
      RetentionPolicy policy, List<Point> points, List<List<Point>> siblings) {
    if (siblings.isEmpty()) return _ -> Optional.empty();
    List<long[]> siblingTimes =
        siblings.stream()
            .filter(sibling -> !sibling.isEmpty())
            .map(sibling ->
                sibling.stream().mapToLong(point -> point.time().toEpochMilli()).sorted().toArray())
            .toList();
    Predicate<Point> isComplete =
        point -> {
          long time = point.time().toEpochMilli();
          return siblingTimes.stream()
              .allMatch(times -> time < times[0] || Arrays.binarySearch(times, time) >= 0);
        };
    if (points.stream().allMatch(isComplete)) return _ -> Optional.empty();
    // A view, because a week of continuous points is too large to copy.
    int[] indexes =
        IntStream.range(0, points.size()).filter(i -> isComplete.test(points.get(i))).toArray();
    List<Point> complete =
        new AbstractList<>() {
          @Override
          public Point get(int i) {
            return points.get(indexes[i]);
          }

          @Override
          public int size() {
            return indexes.length;
          }
        };
    return keepReasons("the whole VM", RetentionEvaluator.decide(policy, complete, _ -> false));
  }
}
