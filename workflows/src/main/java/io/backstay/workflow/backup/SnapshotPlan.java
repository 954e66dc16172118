package io.backstay.workflow.backup;

import io.backstay.activity.PointActivities;
import io.backstay.model.BackstayException;
import io.backstay.model.Cut;
import io.backstay.model.VolumeRecord;
import io.backstay.policy.ArchiveSelector;
import io.backstay.policy.Plan;
import java.util.List;
import java.util.Optional;

/**
 * The storage server that takes a snapshot, and the archives that should get it.
 *
 * @param archives the candidates; it is enough if one of them receives the snapshot
 */
public record SnapshotPlan(Head head, String volume, String storage, List<String> archives)
    implements Plan {
  public SnapshotPlan {
    archives = List.copyOf(archives);
  }

  /**
   * @throws BackstayException {@code needs-log}
   */
  public static SnapshotPlan choose(Head head, VolumeRecord record) throws BackstayException {
    ArchiveSelector.requireLoggedVolume(record, "take a snapshot of");
    return new SnapshotPlan(head, record.volume(), record.storage(), record.archives());
  }

  @Override
  public String server() {
    return storage;
  }

  @Override
  public String description() {
    return "take a snapshot of %s on %s; it becomes restorable from %s once the log arrives there"
        .formatted(volume, storage, String.join(" or ", archives));
  }

  /** The restore point that a snapshot with this cut becomes. */
  PointActivities.AwaitedPoint awaitedPoint(Cut cut) {
    return new PointActivities.AwaitedPoint(
        volume, cut.gid(), archives, Optional.of(storage), Optional.of(cut.time()));
  }
}
