package io.backstay.device;

import io.backstay.platform.DeviceStack;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;

/**
 * Uses /sys and /proc to find the files and block devices underlying a path, and what is using
 * them.
 *
 * <pre>
 *   file --in--> directories, --on the file system of--> partition --part of--> disk
 *   loop device --is--> its file
 *   logical volume, RAID --made of--> its slaves
 * </pre>
 */
final class DeviceStackResolver {
  private static final Path DEVICES = Path.of("/sys/dev/block");
  private static final Path SWAPS = Path.of("/proc/swaps");

  /** Maximum depth of stacked devices, to detect a cycle. */
  private static final int LAYERS_MAX = 32;

  private DeviceStackResolver() {}

  static DeviceStack resolve(Path path) throws IOException {
    Path parent = path.getParent();
    if (!Files.exists(path) && parent != null) {
      // The file does not exist yet. Identify it by its future name, so that two planned uses of
      // the same name are detected.
      DeviceStack directory = resolve(parent);
      Set<String> containers = new HashSet<>(directory.containers());
      containers.add(directory.self());
      String self = directory.self() + "/" + path.getFileName();
      return new DeviceStack(self, Set.of(self), containers);
    }
    Path real = path.toRealPath();
    Set<String> bytes = new HashSet<>();
    Set<String> containers = new HashSet<>();
    String self = addTo(bytes, containers, real, 0);
    return new DeviceStack(self, bytes, containers);
  }

  /** Adds a file, directory or device and everything below it. */
  private static String addTo(Set<String> bytes, Set<String> containers, Path real, int layer)
      throws IOException {
    KernelFileId numbers = KernelFileId.of(real);
    if (numbers.isBlockDevice()) {
      addDevice(bytes, containers, numbers.blockDevice(), layer);
      return "block " + numbers.blockDevice();
    }
    bytes.add(numbers.inode());
    if (LinuxPoolMounts.isInPool(real)) containers.add(DeviceStack.POOL);
    for (Path above = real.getParent(); above != null; above = above.getParent())
      containers.add(KernelFileId.of(above).inode());
    addDevice(containers, containers, deviceOfFileSystem(real, numbers), layer);
    return numbers.inode();
  }

  private static void addDevice(Set<String> bytes, Set<String> containers, String device, int layer)
      throws IOException {
    if (layer > LAYERS_MAX || !bytes.add("block " + device)) return;
    Path sys = DEVICES.resolve(device);
    if (!Files.exists(sys)) return;
    Path real = sys.toRealPath();
    if (isAttachedVolume(real)) bytes.add(DeviceStack.ATTACHED);
    if (Files.exists(real.resolve("partition")))
      addDevice(bytes, containers, readText(real.resolveSibling("dev")), layer + 1);
    for (Path slave : listDirectory(real.resolve("slaves")))
      addDevice(bytes, containers, readText(slave.resolve("dev")), layer + 1);
    Optional<Path> file = backingFile(real);
    if (file.isPresent()) addTo(bytes, containers, file.get(), layer + 1);
  }

  /**
   * The names of the whole disks that a block device is on, such as "sda". A loop device counts as
   * a disk. Empty if the number is not that of a block device.
   */
  static Set<String> disksOf(String device) throws IOException {
    Set<String> disks = new TreeSet<>();
    Path sys = DEVICES.resolve(device);
    if (!Files.exists(sys)) return disks;
    Path real = sys.toRealPath();
    if (Files.exists(real.resolve("partition")))
      return disksOf(readText(real.resolveSibling("dev")));
    for (Path slave : listDirectory(real.resolve("slaves")))
      disks.addAll(disksOf(readText(slave.resolve("dev"))));
    if (disks.isEmpty()) disks.add(real.getFileName().toString());
    return disks;
  }

  private static boolean isAttachedVolume(Path sys) {
    return new KernelDisk(sys.getFileName().toString()).attachmentId().isPresent();
  }

  /** The {@link KernelDisk#backingFile} of the device with this directory in /sys. */
  static Optional<Path> backingFile(Path sys) throws IOException {
    return new KernelDisk(sys.getFileName().toString()).backingFile();
  }

  /** Uses the mount table if the file system has a device number of its own, as btrfs does. */
  private static String deviceOfFileSystem(Path real, KernelFileId numbers) throws IOException {
    if (Files.exists(DEVICES.resolve(numbers.fileSystem()))) return numbers.fileSystem();
    Path source = Path.of("/").resolve(Files.getFileStore(real).name());
    if (!Files.exists(source)) return numbers.fileSystem();
    KernelFileId device = KernelFileId.of(source);
    return device.isBlockDevice() ? device.blockDevice() : numbers.fileSystem();
  }

  /**
   * Describes any use of the file or device that makes writing unsafe, such as "mounted at /srv".
   * Empty if the kernel reports no such use.
   */
  static Optional<String> userOf(Path path) throws IOException {
    Path real = path.toRealPath();
    if (isSwap(real)) return Optional.of("used as swap space");
    KernelFileId numbers = KernelFileId.of(real);
    return numbers.isBlockDevice() ? userOf(numbers.blockDevice()) : loopDeviceOf(numbers);
  }

  private static Optional<String> userOf(String device) throws IOException {
    Optional<String> mount = mountOf(device);
    if (mount.isPresent()) return mount;
    Path sys = DEVICES.resolve(device);
    if (!Files.exists(sys)) return Optional.empty();
    Path real = sys.toRealPath();
    List<Path> above = new ArrayList<>(listDirectory(real.resolve("holders")));
    for (Path path : listDirectory(real))
      if (Files.exists(path.resolve("partition"))) above.add(path);
    for (Path holder : above) {
      Optional<String> found = userOf(readText(holder.resolve("dev")));
      if (found.isPresent())
        return Optional.of("in use: its part " + deviceName(holder) + " is " + found.get());
      if (!Files.exists(holder.resolve("partition")))
        return Optional.of("used by " + deviceName(holder));
    }
    return Optional.empty();
  }

  private static boolean isSwap(Path real) throws IOException {
    if (!Files.isReadable(SWAPS)) return false;
    String name = real.toString().replace(" ", "\\040");
    return Files.readAllLines(SWAPS).stream().anyMatch(line -> line.startsWith(name + " "));
  }

  private static Optional<String> loopDeviceOf(KernelFileId file) throws IOException {
    for (Path device : listDirectory(Path.of("/sys/block"))) {
      if (!device.getFileName().toString().startsWith("loop")) continue;
      if (!isBackedBy(device, file)) continue;

      String user =
          userOf(readText(device.resolve("dev"))).map(value -> ", which is " + value).orElse("");
      return Optional.of("attached as /dev/" + device.getFileName() + user);
    }
    return Optional.empty();
  }

  private static boolean isBackedBy(Path loopDevice, KernelFileId file) throws IOException {
    Optional<Path> backing = backingFile(loopDevice);
    try {
      return backing.isPresent() && KernelFileId.of(backing.get()).inode().equals(file.inode());
    } catch (NoSuchFileException e) {
      return false; // Another program has just deleted its own loop device's file.
    }
  }

  private static Optional<String> mountOf(String device) throws IOException {
    return Mount.all().stream()
        .filter(mount -> mount.device().equals(device))
        .findFirst()
        .map(mount -> "mounted at " + mount.mountPoint());
  }

  /** The device-mapper name if there is one, such as "vg0-data" instead of "dm-3". */
  static String deviceName(Path sys) throws IOException {
    Path mapped = sys.resolve("dm/name");
    return Files.isReadable(mapped) ? readText(mapped) : sys.getFileName().toString();
  }

  static List<Path> listDirectory(Path directory) throws IOException {
    if (!Files.isDirectory(directory)) return List.of();
    try (DirectoryStream<Path> entries = Files.newDirectoryStream(directory)) {
      List<Path> all = new ArrayList<>();
      entries.forEach(all::add);
      all.sort(null);
      return all;
    }
  }

  static String readText(Path path) throws IOException {
    return Files.readString(path).strip();
  }
}
