package io.backstay.platform;

import java.util.Objects;
import java.util.Set;

/**
 * The files and devices behind a path, by inode and device number. This lets Backstay detect that
 * two paths refer to the same bytes: for example through a symbolic link, or as a loop device and
 * its file, a partition and its disk, or a logical volume and its underlying disks.
 *
 * @param self the file, directory or device; for a missing file, its directory and name
 * @param overlapping {@code self}, and all devices that share its bytes
 * @param containers its parent directories, and the devices of their file system
 */
public record DeviceStack(String self, Set<String> overlapping, Set<String> containers) {
  /** In {@code containers}, stands for the directory of any pool on one of its disks. */
  public static final String POOL = "pool";

  /** In {@code overlapping} or {@code containers}, stands for the device of any attached volume. */
  public static final String ATTACHED = "attached volume";

  public DeviceStack {
    Objects.requireNonNull(self, "self");
    overlapping = Set.copyOf(overlapping);
    containers = Set.copyOf(containers);
  }

  /** Whether the two paths share bytes, so that writing to one changes the other. */
  public boolean overlaps(DeviceStack other) {
    return overlapping.contains(other.self) || other.overlapping.contains(self);
  }

  /** Whether the path is the device of an attached volume, or is stored on one. */
  public boolean isOnAttachedVolume() {
    return overlapping.contains(ATTACHED) || containers.contains(ATTACHED);
  }

  /** Whether this path is inside {@code outer}: a directory, or a device with a file system. */
  public boolean isInside(DeviceStack outer) {
    return containers.contains(outer.self);
  }
}
