package io.backstay.proxy;

import io.backstay.platform.Directory;
import io.backstay.space.FillForecast;
import io.backstay.wire.DiskSpaceInfo;
import java.io.IOException;
import java.util.Collection;
import java.util.Optional;

/** The disk that the spools of all volumes share. */
final class SpoolDiskUsage {
  /** A wdiff and its sidecar. */
  private static final int INODES_PER_DIFF = 2;

  private final Directory directory;
  private final Collection<VolumeDiffForwarder> volumes;

  /**
   * @param volumes a live view of all volumes
   */
  SpoolDiskUsage(Directory directory, Collection<VolumeDiffForwarder> volumes) {
    this.directory = directory;
    this.volumes = volumes;
  }

  /** Whether the spooled diffs use more space, or more inodes, than the disk has free. */
  boolean isHalfFull() {
    try {
      long spooled = volumes.stream().mapToLong(volume -> volume.spool().bytes()).sum();
      long diffs = volumes.stream().mapToLong(volume -> volume.spool().count()).sum();
      return spooled > directory.usableBytes()
          || directory
              .inodes()
              .filter(inodes -> diffs * INODES_PER_DIFF > inodes.free())
              .isPresent();
    } catch (IOException e) {
      return false;
    }
  }

  /** Time until the disk is full at the current rate. Empty if it is not filling up. */
  Optional<Long> secondsToFull() {
    try {
      long growth = volumes.stream().mapToLong(VolumeDiffForwarder::growthRate).sum();
      if (growth <= 0) return Optional.empty();
      long kept = DiskSpaceInfo.headroomBytes(directory.totalBytes());
      return FillForecast.secondsToFull(directory.usableBytes() - kept, growth);
    } catch (IOException e) {
      return Optional.empty();
    }
  }
}
