package io.backstay.activity;

import io.backstay.model.Cut;
import io.temporal.activity.ActivityInterface;
import io.temporal.activity.ActivityMethod;
import java.util.Map;
import java.util.Optional;

/** Takes one snapshot of several volumes. */
@ActivityInterface
public interface MultiVolumeSnapshotActivities {
  /**
   * @param storages the storage server of each volume
   */
  record SnapshotRequest(Map<String, String> storages, Optional<String> label) {}

  /**
   * @param cuts the snapshots by volume; empty if the attempt missed
   * @param missed why the attempt took no multi-volume snapshot
   */
  record AttemptResult(Map<String, Cut> cuts, Optional<String> missed) {}

  /**
   * Makes one attempt. All steps are in one activity, because a round trip through Temporal would
   * lengthen the hold. Fails if a volume cannot take part.
   */
  @ActivityMethod(name = "TakeMultiVolumeSnapshot")
  AttemptResult takeMultiVolumeSnapshot(SnapshotRequest request);
}
