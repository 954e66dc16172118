package io.backstay.vm;

import io.backstay.platform.ChangeStamp;
import io.backstay.platform.DeviceProvider;
import io.backstay.wire.Cbor;
import java.io.IOException;
import java.util.List;
import java.util.Set;

/**
 * Evidence that a stopped VM has not changed. It reveals a VM that was started and stopped again
 * while nobody was watching.
 *
 * @param hash of the definition and of the disks' change stamps
 * @param isComplete false if a disk has no change stamp, for example on a network file system
 */
record StoppedVmFingerprint(String hash, boolean isComplete) {
  static StoppedVmFingerprint read(
      Libvirt libvirt,
      DeviceProvider files,
      Libvirt.VmDescription described,
      Set<String> excluded) {
    List<ChangeStamp> stamps =
        described.vm().disks().stream()
            .filter(disk -> !excluded.contains(disk.target()))
            .map(disk ->
                libvirt
                    .diskPathIfKnown(disk)
                    .map(path -> stamp(files, path))
                    .orElse(ChangeStamp.UNKNOWN))
            .toList();
    return new StoppedVmFingerprint(
        Cbor.hash(List.of(described.definition().xml(), stamps)),
        stamps.stream().allMatch(ChangeStamp::isKnown));
  }

  private static ChangeStamp stamp(DeviceProvider files, String path) {
    try {
      return files.changeStamp(path);
    } catch (IOException e) {
      return ChangeStamp.UNKNOWN; // The disk's own backup reports the cause.
    }
  }
}
