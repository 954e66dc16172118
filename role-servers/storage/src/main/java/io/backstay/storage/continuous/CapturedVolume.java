package io.backstay.storage.continuous;

import io.backstay.model.SignedContent;
import io.backstay.model.VolumeRecord;
import io.backstay.platform.ChangeStamp;
import java.time.Instant;
import java.util.Optional;

/**
 * What the storage server knows about one volume of a VM.
 *
 * @param backup its newest full or hash backup
 */
public record CapturedVolume(
    VolumeRecord record,
    SignedContent signed,
    Optional<StampedPoint> backup,
    boolean isBackupRunning) {

  /** A point, with the change stamp that the source had at its time. */
  public record StampedPoint(long gid, Instant time, ChangeStamp stamp) {}

  String name() {
    return record.volume();
  }
}
