package io.backstay.model;

import io.backstay.platform.DeviceProvider;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * A disk of a virtual machine. It is identified by the VM's UUID and its target name, because the
 * file behind it changes with each snapshot.
 *
 * @param target libvirt's name for the disk, such as "vda"
 */
public record VmDisk(String uuid, String target) {
  /** Takes the place of a target in the volume that holds the VM's definition. */
  public static final String DEFINITION = "definition";

  private static final Pattern PATH = Pattern.compile("/vm:([0-9a-f-]{36})/([\\w-]{1,32})");

  public VmDisk {
    Objects.requireNonNull(uuid, "uuid");
    Objects.requireNonNull(target, "target");
  }

  /** A pseudo path that stands in for a file path; no such file exists. */
  public String pseudoPath() {
    return "/vm:%s/%s".formatted(uuid, target);
  }

  /** Parses a pseudo path. Empty if it is the path of an ordinary file or device. */
  public static Optional<VmDisk> parsePseudoPath(String path) {
    Matcher disk = PATH.matcher(path);
    return disk.matches()
        ? Optional.of(new VmDisk(disk.group(1), disk.group(2)))
        : Optional.empty();
  }

  /** The targets of this VM's disks among the given paths, in the same order. */
  public List<String> diskNamesIn(Collection<String> paths) {
    return paths.stream()
        .flatMap(path -> parsePseudoPath(path).stream())
        .filter(disk -> disk.uuid.equals(uuid))
        .map(VmDisk::target)
        .distinct()
        .toList();
  }

  /** Whether this is the VM's definition, which is backed up like a disk. */
  public boolean isVmDefinition() {
    return target.equals(DEFINITION);
  }

  public String identity() {
    return "%s%s: %s".formatted(DeviceProvider.DISK_OF_VM, uuid, target);
  }
}
