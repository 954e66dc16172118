package io.backstay.platform;

import java.io.IOException;

/**
 * The file or block device is already in use: it is mounted, part of a volume group, attached as a
 * loop device, or opened exclusively by another process.
 */
public final class DeviceInUseException extends IOException {
  private static final long serialVersionUID = 1;

  public DeviceInUseException(String message) {
    super(message);
  }
}
