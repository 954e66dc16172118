package io.backstay.activity;

import io.backstay.model.Names;
import io.temporal.activity.ActivityInterface;
import io.temporal.activity.ActivityMethod;
import java.util.Objects;

/** Compares a volume's data on its two storage servers. */
@ActivityInterface
public interface StandbyComparisonActivities {
  /**
   * Two storages that serve the same volume.
   *
   * @param target the storage that sends its log to the archives
   */
  record StoragePair(String volume, String target, String standby, long sizeBytes) {
    public StoragePair {
      Names.requireValid("volume", volume);
      Objects.requireNonNull(target, "target");
      Objects.requireNonNull(standby, "standby");
    }
  }

  /**
   * @param ranges number of 1 MiB ranges that differ although they were not written during the
   *     comparison
   * @param firstOffset offset of the first such range; 0 if there is none
   */
  record ComparisonResult(int ranges, long firstOffset) {}

  /** Compares both storages while clients write, skipping ranges being written. */
  @ActivityMethod(name = "CompareStorages")
  ComparisonResult compare(StoragePair pair);
}
