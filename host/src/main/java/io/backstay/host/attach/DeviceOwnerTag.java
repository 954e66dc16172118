package io.backstay.host.attach;

import io.backstay.device.KernelDisk;
import io.backstay.nbd.ContentId;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The label by which a server recognises its devices. Device numbers would not do: another program
 * may have taken the number since the last process used it.
 *
 * @param owner see {@link AttachmentStore#ownerId}
 * @param contentId the volume's content id when the device was created
 * @param serial random, to tell a device from a disconnected one that is still open
 */
record DeviceOwnerTag(String owner, String volume, String contentId, String serial) {
  private static final Pattern FORMAT =
      Pattern.compile(KernelDisk.BACKEND_PREFIX + "(\\w+):([\\w-]+):(\\w+):(\\w+)");

  static Optional<DeviceOwnerTag> parse(String text) {
    Matcher parts = FORMAT.matcher(text);
    return parts.matches()
        ? Optional.of(
            new DeviceOwnerTag(parts.group(1), parts.group(2), parts.group(3), parts.group(4)))
        : Optional.empty();
  }

  String exportName() {
    return new ContentId(contentId, Optional.empty()).exportName(volume);
  }

  String encode() {
    return KernelDisk.BACKEND_PREFIX + String.join(":", owner, volume, contentId, serial);
  }
}
