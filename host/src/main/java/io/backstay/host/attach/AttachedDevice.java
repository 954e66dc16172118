package io.backstay.host.attach;

import io.backstay.device.KernelDisk;

/** The block device of an attached volume. */
record AttachedDevice(KernelDisk disk, DeviceOwnerTag id) {
  /** False once the disk has been freed, after which another program may use it. */
  boolean exists() {
    return disk.attachmentId().filter(id.encode()::equals).isPresent();
  }
}
