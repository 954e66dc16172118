package io.backstay.activity;

import io.backstay.model.OperationKind;
import io.backstay.model.Reservation;
import io.backstay.model.SignedContent;
import io.backstay.model.VolumeRecord;
import io.temporal.activity.ActivityInterface;
import io.temporal.activity.ActivityMethod;

/** Commands that runs send to the catalog. All are idempotent. */
@ActivityInterface
public interface ReservationActivities {
  /**
   * @param originalRunId original run id of the requesting run
   */
  record ReservationRequest(
      String volume,
      OperationKind operation,
      String workflowId,
      String originalRunId,
      String inputHash) {}

  /**
   * Reserves the volume. If the current holder has finished, this run takes over with a higher
   * epoch. If the holder is still open, or its state is unknown, this run fails with {@code
   * already-running}.
   */
  @ActivityMethod(name = "Reserve")
  Reservation reserve(ReservationRequest request);

  @ActivityMethod(name = "Release")
  void release(String volume, long epoch);

  /**
   * Revokes the run's permission to destroy data. It stays revoked even if the run is later resumed
   * from an older copy of Temporal's database.
   */
  @ActivityMethod(name = "EndRun")
  void endRun(String originalRunId);

  @ActivityMethod(name = "WriteVolumeRecord")
  SignedContent writeVolumeRecord(long epoch, VolumeRecord record);

  /**
   * Recreates the record of a deleted volume, preserving the volume's identity.
   *
   * @param epoch the highest epoch that any server has seen for this name
   */
  @ActivityMethod(name = "AdoptVolume")
  SignedContent adopt(VolumeRecord record, long epoch);

  @ActivityMethod(name = "RemoveVolumeRecord")
  void removeVolumeRecord(long epoch, String volume);
}
