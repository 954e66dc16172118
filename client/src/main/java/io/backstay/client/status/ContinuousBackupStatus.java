package io.backstay.client.status;

import io.backstay.model.CaptureStatus;
import io.backstay.model.VmVolumes;
import io.backstay.wire.Reply;
import java.util.Map;
import java.util.Optional;

/**
 * The continuous backup of a virtual machine.
 *
 * @param intervalSeconds the configured time between points
 * @param status empty if the storage server has not reported it
 */
public record ContinuousBackupStatus(long intervalSeconds, Optional<CaptureStatus> status) {
  private static final long GRACE_SECONDS = 60;

  /**
   * Empty unless the VM is backed up continuously.
   *
   * @param replies by storage server
   */
  static Optional<ContinuousBackupStatus> of(VmVolumes vm, Map<String, Reply.Captures> replies) {
    return vm.definition()
        .captureInterval()
        .map(interval ->
            new ContinuousBackupStatus(
                interval.toSeconds(),
                Optional.ofNullable(replies.get(vm.storageServer()))
                    .map(reply -> reply.vms().get(vm.prefix()))));
  }

  /**
   * @param ageSeconds of the newest state that an archive can restore
   */
  StatusReport.ProtectionLevel protection(long ageSeconds) {
    // Only the storage server can tell whether the points are late or the VM is just off.
    if (status.isEmpty()) return StatusReport.ProtectionLevel.UNKNOWN;
    if (isLate(ageSeconds)) return StatusReport.ProtectionLevel.INTERRUPTED;
    return status.get().state().expectsPoints()
        ? StatusReport.ProtectionLevel.CONTINUOUS
        : StatusReport.ProtectionLevel.FULL_BACKUPS;
  }

  boolean isLate(long ageSeconds) {
    return ageSeconds > intervalSeconds + GRACE_SECONDS
        && status.map(known -> known.state().expectsPoints()).orElse(true);
  }
}
