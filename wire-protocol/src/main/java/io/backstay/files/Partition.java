package io.backstay.files;

import com.fasterxml.jackson.annotation.JsonInclude;
import java.util.Optional;

/**
 * A part of a disk that may have a file system: a partition, a logical volume or a Btrfs subvolume.
 *
 * @param name such as "2" for a partition, "0" for a disk without partitions, "vg/root" for a
 *     logical volume, and "2:@home" for a subvolume
 * @param type name that {@code blkid} uses, such as ext4, ntfs, LVM2_member; "incomplete" for a
 *     logical volume that is partly on another disk; empty if not known
 * @param label the file system's label
 */
public record Partition(
    String name,
    long sizeBytes,
    @JsonInclude(JsonInclude.Include.NON_ABSENT) Optional<String> type,
    @JsonInclude(JsonInclude.Include.NON_ABSENT) Optional<String> label) {
  public static final String WHOLE_DISK = "0";

  /** How messages call it. */
  public String description() {
    return name.equals(WHOLE_DISK) ? "the whole disk" : "partition " + name;
  }
}
