package io.backstay.files;

import com.fasterxml.jackson.annotation.JsonInclude;
import java.util.Optional;

/**
 * A part of a disk that may have a file system.
 *
 * @param number the Linux partition number; 0 if the disk has no partitions
 * @param type name that {@code blkid} uses, such as ext4, ntfs, LVM2_member; empty if not known
 * @param label the file system's label
 */
public record Partition(
    int number,
    long offset,
    long sizeBytes,
    @JsonInclude(JsonInclude.Include.NON_ABSENT) Optional<String> type,
    @JsonInclude(JsonInclude.Include.NON_ABSENT) Optional<String> label) {
  public boolean isWholeDisk() {
    return number == 0;
  }
}
