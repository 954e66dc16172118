package io.backstay.archive.retention;

import io.backstay.archive.images.ArchiveVolumeMetadata;
import io.backstay.model.Point;
import io.backstay.model.PointRemovalDecision;
import io.backstay.model.RetentionPolicy;
import io.backstay.model.VolumeRecord;
import io.backstay.platform.SourceIdentity;
import java.util.AbstractList;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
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

  /**
   * Returns a function that gives a reason to keep the points that the policy chooses among the
   * moments that several volumes share. If different disks missed a period's last two backups, no
   * volume's own choice would restore the VM.
   *
   * <p>A missed backup cannot be told from a detached disk here. The policy is therefore applied
   * once for each combination of volumes that occurs, to the moments that all of them have.
   *
   * @param points the volume's points, oldest first
   * @param siblings the points of each other volume
   */
  public static Function<Point, Optional<String>> completeMomentReasons(
      RetentionPolicy policy, List<Point> points, List<List<Point>> siblings) {
    if (siblings.isEmpty()) return _ -> Optional.empty();
    Map<BitSet, BitSet> indexesBySiblings = groupBySiblings(points, siblings);
    List<Function<Point, Optional<String>>> reasons = new ArrayList<>();
    for (BitSet required : indexesBySiblings.keySet()) {
      BitSet shared = new BitSet();
      indexesBySiblings.forEach((present, indexes) -> {
        if (required.stream().allMatch(present::get)) shared.or(indexes);
      });
      // The volume's own evaluation covers the list of all points.
      if (shared.cardinality() < points.size())
        reasons.add(
            keepReasons(
                "the whole VM",
                RetentionEvaluator.decide(policy, select(points, shared), _ -> false)));
    }
    return point -> reasons.stream().flatMap(reason -> reason.apply(point).stream()).findFirst();
  }

  /** Maps each set of siblings to the indexes of the points that exactly these siblings share. */
  private static Map<BitSet, BitSet> groupBySiblings(
      List<Point> points, List<List<Point>> siblings) {
    List<long[]> siblingTimes =
        siblings.stream()
            .map(sibling ->
                sibling.stream().mapToLong(point -> point.time().toEpochMilli()).sorted().toArray())
            .toList();
    Map<BitSet, BitSet> groups = new HashMap<>();
    int index = 0;
    for (Point point : points) {
      BitSet present = new BitSet();
      for (int i = 0; i < siblingTimes.size(); i++)
        present.set(i, Arrays.binarySearch(siblingTimes.get(i), point.time().toEpochMilli()) >= 0);
      groups.computeIfAbsent(present, _ -> new BitSet()).set(index++);
    }
    return groups;
  }

  /** Does not copy the points, which would take too much memory for a week of continuous backup. */
  private static List<Point> select(List<Point> points, BitSet selected) {
    int[] indexes = selected.stream().toArray();
    return new AbstractList<>() {
      @Override
      public Point get(int i) {
        return points.get(indexes[i]);
      }

      @Override
      public int size() {
        return indexes.length;
      }
    };
  }
}
