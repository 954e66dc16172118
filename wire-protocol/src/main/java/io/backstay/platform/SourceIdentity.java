package io.backstay.platform;

import com.fasterxml.jackson.annotation.JsonIgnore;
import java.io.IOException;
import java.time.Instant;
import java.util.Objects;
import java.util.Optional;
import java.util.regex.Pattern;

/**
 * Identifies the source of a volume independently of its path, to detect a different disk at the
 * same path.
 *
 * @param device identity of the file or device itself, from {@link DeviceProvider#deviceIdentity}:
 *     inode, serial number or uuid; empty if it has none
 * @param content uuid of the file system, partition table or container on the device, from {@link
 *     ContentUuidReader}; empty if there is none
 */
public record SourceIdentity(String device, String content) {
  public static final SourceIdentity UNKNOWN = new SourceIdentity("", "");

  /** The creation time is in nanoseconds since 1970, to match existing records. */
  private static final Pattern FILE = Pattern.compile("file (\\d+) made at (\\d{1,19})");

  public SourceIdentity {
    Objects.requireNonNull(device, "device");
    Objects.requireNonNull(content, "content");
  }

  /** Reads the identity of the file or device at the path. */
  public static SourceIdentity read(DeviceProvider devices, String path) throws IOException {
    return of(devices, path, devices.deviceIdentity(path));
  }

  private static SourceIdentity of(DeviceProvider devices, String path, String device)
      throws IOException {
    boolean isKnown = device.startsWith(DeviceProvider.DISK_OF_VM);
    return new SourceIdentity(device, isKnown ? "" : readContentId(devices, path));
  }

  /**
   * Whether the path refers to this source. True for the same device, even with a new file system.
   * Also true for the same file system on another device, which must be a copy of the source, such
   * as a nightly snapshot. A source without any identity cannot be recognised.
   */
  public boolean matchesDeviceOrCopyAt(DeviceProvider devices, String path) throws IOException {
    String found = devices.deviceIdentity(path);

    if (!device.isEmpty() && device.equals(found)) return true;
    return matchesDeviceOrCopy(of(devices, path, found));
  }

  /** Like {@link #matchesDeviceOrCopyAt}, with an identity that was already read. */
  public boolean matchesDeviceOrCopy(SourceIdentity found) {
    if (!device.isEmpty() && device.equals(found.device)) return true;
    if (!content.isEmpty() && !found.content.isEmpty()) return content.equals(found.content);
    return device.isEmpty() || found.device.isEmpty();
  }

  /** Whether the path refers to this exact device. A copy is not acceptable as a write target. */
  public boolean matchesDeviceAt(DeviceProvider devices, String path) throws IOException {
    String found = devices.deviceIdentity(path);
    if (!device.isEmpty() && !found.isEmpty()) return device.equals(found);
    return matchesDeviceOrCopyAt(devices, path);
  }

  /** Like {@link #matchesDeviceAt}, with an identity that was already read. */
  public boolean matchesDevice(SourceIdentity found) {
    return device.isEmpty() || found.device.isEmpty()
        ? matchesDeviceOrCopy(found)
        : device.equals(found.device);
  }

  private static String readContentId(DeviceProvider devices, String path) throws IOException {
    try (BlockDevice source = devices.openReadOnly(path)) {
      return ContentUuidReader.read(source);
    }
  }

  /** Whether the source is known to be a file rather than a block device. */
  @JsonIgnore
  public boolean isFile() {
    return device.startsWith("file ") || device.startsWith(DeviceProvider.INODE_ONLY);
  }

  /** Whether the volume grows automatically when its source grows. */
  public boolean canAutoGrow() {
    return isFile() || vmId().isPresent();
  }

  /** Identifies the VM that owns this disk; empty if the source is not a VM disk. */
  public Optional<String> vmId() {
    return device.startsWith(DeviceProvider.DISK_OF_VM)
        ? Optional.of(device.substring(0, device.lastIndexOf(':')))
        : Optional.empty();
  }

  /** Human-readable text. */
  @Override
  public String toString() {
    if (device.isEmpty() && content.isEmpty()) return "no identifying information";
    if (content.isEmpty()) return deviceDescription();
    return device.isEmpty() ? content : deviceDescription() + ", " + content;
  }

  private String deviceDescription() {
    return FILE.matcher(device)
        .replaceAll(file ->
            "the file with inode %s, created at %s"
                .formatted(file.group(1), Instant.EPOCH.plusNanos(Long.parseLong(file.group(2)))));
  }
}
