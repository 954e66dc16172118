package io.backstay.workflow.backup;

import io.backstay.model.BackstayException;
import io.backstay.model.Names;
import io.backstay.model.VolumeRecord;
import io.backstay.policy.Plan;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;

/**
 * The volumes of a multi-volume snapshot.
 *
 * @param volume the names as given in the input
 * @param parts sorted by volume
 */
public record MultiVolumeSnapshotPlan(Head head, String volume, List<SnapshotPlan> parts)
    implements Plan {
  public MultiVolumeSnapshotPlan {
    parts = List.copyOf(parts);
  }

  /**
   * @throws BackstayException {@code needs-log}
   */
  public static MultiVolumeSnapshotPlan choose(
      Head head, String volumes, List<VolumeRecord> records) throws BackstayException {
    List<SnapshotPlan> parts = new ArrayList<>();
    for (VolumeRecord record : records) parts.add(SnapshotPlan.choose(head, record));
    parts.sort(Comparator.comparing(SnapshotPlan::volume));
    return new MultiVolumeSnapshotPlan(head, volumes, parts);
  }

  @Override
  public String server() {
    return parts.getFirst().storage();
  }

  @Override
  public String description() {
    return "hold the writes of %s, and take their snapshots at one instant"
        .formatted(
            Names.formatFirstFew(
                parts.stream().map(part -> part.volume() + " on " + part.storage()).toList()));
  }
}
