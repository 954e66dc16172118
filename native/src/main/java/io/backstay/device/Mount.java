package io.backstay.device;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * One line of the kernel's mount table.
 *
 * @param device major:minor of the file system; the same for all its bind mounts
 * @param source such as "/dev/sda1"
 */
record Mount(String device, String mountPoint, String type, String source) {
  private static final Path TABLE = Path.of("/proc/self/mountinfo");
  private static final Pattern ESCAPE = Pattern.compile("\\\\([0-7]{3})");

  /** Oldest first, so a mount hides earlier ones at the same point. */
  static List<Mount> all() throws IOException {
    return new String(Files.readAllBytes(TABLE), StandardCharsets.UTF_8)
        .lines()
        .map(Mount::parse)
        .toList();
  }

  private static Mount parse(String line) {
    List<String> fields = List.of(line.split(" "));
    int dash = fields.indexOf("-");
    return new Mount(
        fields.get(2),
        unescape(fields.get(4)),
        fields.get(dash + 1),
        unescape(fields.get(dash + 2)));
  }

  private static String unescape(String field) {
    return ESCAPE
        .matcher(field)
        .replaceAll(octal ->
            Matcher.quoteReplacement(Character.toString(Integer.parseInt(octal.group(1), 8))));
  }

  /** The names of the whole disks below the file system, such as "sda". */
  Set<String> disks() throws IOException {
    Set<String> disks = DeviceStackResolver.disksOf(device);
    // btrfs has a device number of its own.
    if (!disks.isEmpty() || !source.startsWith("/dev/") || !Files.exists(Path.of(source)))
      return disks;
    return DeviceStackResolver.disksOf(KernelFileId.of(Path.of(source)).blockDevice());
  }

  /** Names for the storage whose failure would take the file system with it. */
  Set<String> failureDomains() throws IOException {
    if (type.equals("zfs")) return Set.of("the ZFS pool " + source.split("/", 2)[0]);
    Set<String> disks = disks();
    return disks.isEmpty() ? Set.of("the file system " + device) : disks;
  }
}
