package io.backstay.device;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;

/** The udev condition that selects a partition, or a disk with its partitions. */
public record UdevMatch(String condition, boolean isPartition) {
  /**
   * Empty for a file, or for a disk without a unique hardware id. A condition on the device's name
   * could select a different disk after a reboot.
   */
  public static Optional<UdevMatch> findForDevice(Path device) throws IOException {
    KernelFileId numbers = KernelFileId.of(device.toRealPath());
    if (!numbers.isBlockDevice()) return Optional.empty();
    Path sys = Path.of("/sys/dev/block", numbers.blockDevice()).toRealPath();
    boolean isPartition = Files.exists(sys.resolve("partition"));
    Optional<DeviceIdResolver.HardwareId> id =
        DeviceIdResolver.hardwareId(isPartition ? sys.getParent() : sys);
    if (id.isEmpty() || !isUnique(id.get())) return Optional.empty();
    // The id may contain quotes and wildcards, and has lost its leading blanks.
    String pattern = id.get().value().replaceAll("[^\\w .:-]", "?");
    Path attribute = (isPartition ? sys.getParent() : sys).resolve(id.get().attribute());
    int blanks = Files.readString(attribute).indexOf(id.get().value());
    String disk =
        "ATTRS{%s}==\"%s%s\"".formatted(id.get().attribute(), "?".repeat(blanks), pattern);
    if (!isPartition) return Optional.of(new UdevMatch(disk, false));
    String start = DeviceStackResolver.readText(sys.resolve("start"));
    return Optional.of(new UdevMatch("ATTR{start}==\"%s\", %s".formatted(start, disk), true));
  }

  public static boolean isUdevRunning() {
    return Files.exists(Path.of("/run/udev/control"));
  }

  private static boolean isUnique(DeviceIdResolver.HardwareId id) throws IOException {
    int disks = 0;
    for (Path disk : DeviceStackResolver.listDirectory(Path.of("/sys/block"))) {
      try {
        if (DeviceIdResolver.hardwareId(disk).equals(Optional.of(id))) disks++;
      } catch (IOException e) {
        // Some drivers have the attribute, but no value for it.
      }
    }
    return disks == 1;
  }
}
