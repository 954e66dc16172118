package io.backstay.device;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Instant;
import java.util.Map;

/**
 * The result of stat for a file or block device.
 *
 * @param device major:minor of the file system
 * @param blockDevice major:minor of the block device itself; "0:0" for a file
 * @param modified when the data last changed
 * @param changed when the data or attributes last changed; programs cannot set this time
 */
record FileStatus(
    VolumeBackingKind kind,
    long sizeBytes,
    String device,
    long inode,
    String blockDevice,
    Instant modified,
    Instant changed) {

  static FileStatus of(Path path) throws IOException {
    Map<String, Object> stat =
        Files.readAttributes(path, "unix:mode,size,dev,ino,rdev,lastModifiedTime,ctime");
    return new FileStatus(
        VolumeBackingKind.ofMode(path.toString(), (int) stat.get("mode")),
        (long) stat.get("size"),
        majorMinor((long) stat.get("dev")),
        (long) stat.get("ino"),
        majorMinor((long) stat.get("rdev")),
        ((FileTime) stat.get("lastModifiedTime")).toInstant(),
        ((FileTime) stat.get("ctime")).toInstant());
  }

  /** As in {@link io.backstay.platform.DeviceInfo}. */
  String identity() {
    return kind == VolumeBackingKind.FILE ? device + ":" + inode : blockDevice;
  }

  /** Formats a C dev_t. */
  static String majorMinor(long device) {
    long major = (device >>> 8 & 0xfff) | (device >>> 32 & ~0xfffL);
    long minor = (device & 0xff) | (device >>> 12 & ~0xffL & 0xffffffffL);
    return major + ":" + minor;
  }
}
