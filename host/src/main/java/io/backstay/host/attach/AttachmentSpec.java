package io.backstay.host.attach;

import io.backstay.model.Names;
import java.nio.file.Path;
import java.util.Optional;

/**
 * The administrator's wish that a volume be a block device on this host.
 *
 * @param mountPoint absolute and without links; empty if Backstay does not mount the device
 * @param mountOptions as for mount(8); may be empty
 */
public record AttachmentSpec(String volume, Optional<String> mountPoint, String mountOptions) {
  public AttachmentSpec {
    Names.requireValidUnquarantined("volume", volume);
    // Both values end up in a systemd unit, where these characters have a meaning.
    if (mountPoint
        .filter(path -> !path.matches("/[^\\p{Cntrl}%\\\\]*[^\\p{Cntrl}%\\\\ ]"))
        .isPresent())
      throw new IllegalArgumentException(
          "'%s' cannot be a mount point: choose a directory other than /, without '%%', backslashes or control characters"
              .formatted(mountPoint.get()));
    if (!mountOptions.matches("[^\\s\\p{Cntrl}%\\\\]*"))
      throw new IllegalArgumentException(
          "'%s' are not valid mount options: separate them with commas, as in noatime,discard"
              .formatted(mountOptions));
  }

  public static AttachmentSpec forDeviceOnly(String volume) {
    return new AttachmentSpec(volume, Optional.empty(), "");
  }

  /** The stable name of a volume's device. */
  public static Path deviceLink(String volume) {
    return Path.of("/dev/backstay", volume);
  }
}
