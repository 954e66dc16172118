package io.backstay.wire;

import java.util.List;
import java.util.Optional;

/**
 * The block device through which a storage server's host uses a logged volume.
 *
 * @param path the stable name, such as /dev/backstay/db
 * @param device the kernel's name, such as /dev/nbd0; empty if the device does not exist
 * @param driver present whenever {@code device} is
 * @param mountPoint where Backstay mounts the device
 * @param users for people, such as "mounted at /srv/db"
 * @param waitSeconds how long requests have been waiting without progress; 0 if none are
 * @param problem for people; present unless the state is READY
 */
public record AttachmentStatus(
    String path,
    State state,
    Optional<String> device,
    Optional<Driver> driver,
    Optional<String> mountPoint,
    List<String> users,
    long waitSeconds,
    Optional<String> problem) {
  public enum State {
    READY,
    /** The device should exist, but does not. */
    MISSING,
    /** The device works, but is not mounted at its mount point. */
    NOT_MOUNTED,
    /** Requests have been waiting for a minute or more. */
    STALLED
  }

  public enum Driver {
    /** The kernel's NBD driver. */
    NBD,
    /** A loop device on a FUSE export of qemu-storage-daemon, which is slower. */
    FUSE
  }

  public AttachmentStatus {
    users = List.copyOf(users);
  }

  /** Such as "/dev/backstay/db is mounted at /srv/db"; empty if nothing uses the device. */
  public Optional<String> describeUse() {
    return users.isEmpty()
        ? Optional.empty()
        : Optional.of("%s is %s".formatted(path, String.join(" and ", users)));
  }
}
