package io.backstay.device;

import java.io.IOException;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;

/**
 * A snapshot of what uses this host's block devices. It comes from /proc and /sys only, so taking
 * it never blocks on a device. Not thread-safe.
 */
public final class DeviceUseScanner {
  private final List<Mount> mounts;

  /** The directories in /proc of the processes that use each path. Scanned when first needed. */
  private Optional<Map<String, Set<Path>>> openers = Optional.empty();

  public DeviceUseScanner() throws IOException {
    this.mounts = Mount.all();
  }

  /** Whether any file system is mounted at this directory. */
  public boolean isMountPoint(Path directory) {
    return mounts.stream().anyMatch(mount -> Path.of(mount.mountPoint()).equals(directory));
  }

  /** Where the disk or its partitions are mounted, oldest mount first. */
  public List<Path> mountPoints(KernelDisk disk) throws IOException {
    List<Path> points = new ArrayList<>();
    for (Path part : disk.sysfsDirectories()) points.addAll(mountPoints(part));
    return points;
  }

  /** Matches mounts by device number or by path, because Btrfs reports a synthetic number. */
  private List<Path> mountPoints(Path part) throws IOException {
    String number = DeviceStackResolver.readText(part.resolve("dev"));
    return mounts.stream()
        .filter(mount -> mount.device().equals(number) || mount.source().equals(node(part)))
        .map(mount -> Path.of(mount.mountPoint()))
        .toList();
  }

  /** Describes each use of the disk and its partitions, such as "mounted at /srv/db". */
  public List<String> describeUsesOf(KernelDisk disk) throws IOException {
    List<String> users = new ArrayList<>();
    for (Path part : disk.sysfsDirectories()) {
      List<Path> points = mountPoints(part);
      points.forEach(point -> users.add("mounted at " + point));
      if (points.isEmpty() && hasFileSystem(part))
        users.add("mounted in a container, or still busy after a lazy unmount");
      for (Path holder : DeviceStackResolver.listDirectory(part.resolve("holders")))
        users.add("used by " + DeviceStackResolver.deviceName(holder));
    }
    if (!users.isEmpty()) return users;
    for (Path part : disk.sysfsDirectories())
      for (String process : names(openers().getOrDefault(node(part), Set.of())))
        users.add("open in " + process);
    return users;
  }

  /** The processes with an open file or their working directory below this directory. */
  public List<String> processesUsingDirectory(Path directory) throws IOException {
    Set<Path> processes = new TreeSet<>();
    openers()
        .forEach((path, users) -> {
          if ((path + "/").startsWith(directory + "/")) processes.addAll(users);
        });
    return names(processes);
  }

  /** ext4, XFS and others list their devices in /sys/fs, whichever namespace has the mount. */
  private static boolean hasFileSystem(Path part) throws IOException {
    return DeviceStackResolver.listDirectory(Path.of("/sys/fs")).stream()
        .anyMatch(
            type -> !type.endsWith("cgroup") && Files.exists(type.resolve(part.getFileName())));
  }

  private static String node(Path part) {
    return "/dev/" + part.getFileName();
  }

  private Map<String, Set<Path>> openers() throws IOException {
    if (openers.isPresent()) return openers.get();
    Map<String, Set<Path>> found = new HashMap<>();
    for (Path process : DeviceStackResolver.listDirectory(Path.of("/proc")))
      if (Character.isDigit(process.getFileName().toString().charAt(0)))
        for (String path : openPaths(process))
          found.computeIfAbsent(path, _ -> new TreeSet<>()).add(process);
    openers = Optional.of(found);
    return found;
  }

  private static List<String> openPaths(Path process) {
    List<Path> links = new ArrayList<>(List.of(process.resolve("cwd")));
    try {
      links.addAll(DeviceStackResolver.listDirectory(process.resolve("fd")));
    } catch (IOException | DirectoryIteratorException e) {
      return List.of(); // The process has exited.
    }
    return links.stream().flatMap(link -> target(link).stream()).toList();
  }

  private static Optional<String> target(Path link) {
    try {
      return Optional.of(Files.readSymbolicLink(link).toString())
          .filter(path -> path.startsWith("/"));
    } catch (IOException e) {
      return Optional.empty(); // The file has been closed.
    }
  }

  /** Leaves out udev, which opens a device for a moment after each change. */
  private static List<String> names(Set<Path> processes) {
    List<String> names = new ArrayList<>();
    for (Path process : processes) {
      try {
        String name = DeviceStackResolver.readText(process.resolve("comm"));
        if (!Set.of("systemd-udevd", "(udev-worker)").contains(name))
          names.add("%s (pid %s)".formatted(name, process.getFileName()));
      } catch (IOException e) {
        // The process has exited.
      }
    }
    return names;
  }
}
