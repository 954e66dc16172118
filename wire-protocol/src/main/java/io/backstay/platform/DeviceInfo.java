package io.backstay.platform;

import java.util.Objects;

/**
 * Describes what exists at a path on a host: nothing, a file or a block device, with size and
 * identity.
 *
 * @param path absolute path as specified by the user
 * @param kind file, block device, or nothing
 * @param sizeBytes 0 if nothing is there
 * @param identity device and inode number (major:minor for a block device), unchanged by renames;
 *     empty if nothing is there. A restore resumes only if the identity is the same as before its
 *     first write
 * @param empty true for an absent path, a file of length 0, or a block device that has no known
 *     signature and is zero in its first and last MiB
 */
public record DeviceInfo(String path, Kind kind, long sizeBytes, String identity, boolean empty) {
  public enum Kind {
    ABSENT,
    FILE,
    BLOCK_DEVICE
  }

  public DeviceInfo {
    Objects.requireNonNull(path, "path");
    Objects.requireNonNull(kind, "kind");
    Objects.requireNonNull(identity, "identity");
    if (sizeBytes < 0)
      throw new IllegalArgumentException("size of " + path + " is negative: " + sizeBytes);
    if (kind == Kind.ABSENT && (sizeBytes != 0 || !identity.isEmpty() || !empty)) {
      throw new IllegalArgumentException(
          "nothing exists at "
              + path
              + " but it has size "
              + sizeBytes
              + " or identity "
              + identity);
    }
  }

  /** A description such as "a file of 512 bytes". */
  public String description() {
    return switch (kind) {
      case ABSENT -> "nothing";
      case FILE -> "a file of %d bytes".formatted(sizeBytes);
      case BLOCK_DEVICE -> "a block device of %d bytes".formatted(sizeBytes);
    };
  }

  public DeviceInfo withEmpty(boolean isEmpty) {
    return new DeviceInfo(path, kind, sizeBytes, identity, isEmpty);
  }

  public static DeviceInfo absent(String path) {
    return new DeviceInfo(path, Kind.ABSENT, 0, "", true);
  }
}
