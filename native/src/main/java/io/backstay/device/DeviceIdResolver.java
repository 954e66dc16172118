package io.backstay.device;

import io.backstay.platform.DeviceProvider;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

/** Gives a file or block device an identity that survives reboots, unlike device numbers. */
final class DeviceIdResolver {
  private static final Path DEVICES = Path.of("/sys/dev/block");

  /** Sysfs files in which drivers publish a device's id. The first one with a value is used. */
  private static final List<String> OWN =
      List.of(
          "dm/uuid", "md/uuid", "uuid", "nguid", "wwid", "device/wwid", "serial", "device/serial");

  private DeviceIdResolver() {}

  static String resolve(Path path) throws IOException {
    Path real = path.toRealPath();
    KernelFileId numbers = KernelFileId.of(real);
    return numbers.isBlockDevice() ? ofDevice(numbers.blockDevice()) : ofFile(real);
  }

  /** A file system's device number may change at a reboot, but the inode number does not. */
  private static String ofFile(Path real) throws IOException {
    long inode = (long) Files.getAttribute(real, "unix:ino");
    long birth = Syscalls.creationTimeNanos(real.toString());
    return birth > 0
        ? "file %d made at %d".formatted(inode, birth)
        : DeviceProvider.INODE_ONLY + inode;
  }

  private static String ofDevice(String device) throws IOException {
    Path sys = DEVICES.resolve(device);
    if (!Files.exists(sys)) return "";
    Path real = sys.toRealPath();
    Optional<Path> file = DeviceStackResolver.backingFile(real);
    if (file.isPresent()) {
      String offset = DeviceStackResolver.readText(real.resolve("loop/offset"));
      return "loop device over %s from byte %s".formatted(ofFile(file.get()), offset);
    }
    if (Files.exists(real.resolve("partition"))) {
      String disk = ofDevice(DeviceStackResolver.readText(real.resolveSibling("dev")));
      String start = DeviceStackResolver.readText(real.resolve("start"));
      return disk.isEmpty() ? "" : "partition from sector %s of %s".formatted(start, disk);
    }
    return hardwareId(real).map(id -> "disk " + id.value()).orElse("");
  }

  /**
   * @param attribute the sysfs file with the value, such as "device/wwid"
   */
  record HardwareId(String attribute, String value) {}

  /**
   * @param disk the sysfs directory of a whole disk
   */
  static Optional<HardwareId> hardwareId(Path disk) throws IOException {
    for (String attribute : OWN) {
      Path file = disk.resolve(attribute);
      String value = Files.isReadable(file) ? DeviceStackResolver.readText(file) : "";
      if (!value.isEmpty()) return Optional.of(new HardwareId(attribute, value));
    }
    return Optional.empty();
  }
}
