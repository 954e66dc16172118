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
public record VmCapture(long intervalSeconds, Optional<CaptureStatus> status) {
  private static final long GRACE_SECONDS = 60;

  /**
   * Empty unless the VM is backed up continuously.
   *
   * @param replies by storage server
   */
  static Optional<VmCapture> of(VmVolumes vm, Map<String, Reply.Captures> replies) {
    return vm.definition()
        .captureInterval()
        .map(interval ->
            new VmCapture(
                interval.toSeconds(),
                Optional.ofNullable(replies.get(vm.storageServer()))
                    .map(reply -> reply.vms().get(vm.prefix()))));
  }

  /**
   * @param ageSeconds of the newest state that an archive can restore
   */
  StatusReport.ProtectionLevel protection(long ageSeconds) {
    if (status.isEmpty()) return StatusReport.ProtectionLevel.UNKNOWN;
    if (status.get().state() == CaptureStatus.State.INACTIVE)
      return StatusReport.ProtectionLevel.FULL_BACKUPS;
    return isLate(ageSeconds)
        ? StatusReport.ProtectionLevel.INTERRUPTED
        : StatusReport.ProtectionLevel.CONTINUOUS;
  }

  boolean isLate(long ageSeconds) {
    return ageSeconds > intervalSeconds + GRACE_SECONDS
        && status.filter(known -> known.state() == CaptureStatus.State.INACTIVE).isEmpty();
  }
}
