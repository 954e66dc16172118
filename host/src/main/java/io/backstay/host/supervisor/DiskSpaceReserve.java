package io.backstay.host.supervisor;

import io.backstay.device.FileDirectory;
import io.backstay.host.group.GroupLayout;
import io.backstay.platform.Directory;
import io.backstay.space.SpaceReserve;
import io.backstay.wire.DiskSpaceInfo;
import java.io.IOException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps disk space free for programs that cannot reserve it themselves, mainly the Temporal server:
 * if its database cannot be written, no run can delete anything. The supervisor holds a reserve
 * file and shrinks it as the disk fills.
 */
final class DiskSpaceReserve {
  private static final long FREE_BYTES_MIN = 2 * DiskSpaceInfo.TEMPORAL_BYTES_MIN;

  private static final Logger LOG = LoggerFactory.getLogger(DiskSpaceReserve.class);

  private final Directory directory;
  private final SpaceReserve reserve;

  private DiskSpaceReserve(Directory directory, SpaceReserve reserve) {
    this.directory = directory;
    this.reserve = reserve;
  }

  static DiskSpaceReserve open(GroupLayout layout) throws IOException {
    Directory directory = FileDirectory.openOrCreate(layout.temporalDirectory());
    return new DiskSpaceReserve(directory, SpaceReserve.open(directory, SpaceReserve.BYTES_MAX));
  }

  /** Resizes the reserve. Call it several times a second, to react before the disk is full. */
  void resize() {
    try {
      long least = Math.min(FREE_BYTES_MIN, DiskSpaceInfo.headroomBytes(directory.totalBytes()));
      while (directory.usableBytes() < least && reserve.releasePiece(0)) {}
      reserve.refill();
    } catch (IOException e) {
      LOG.debug("{}: {}", directory.description(), e.getMessage());
    }
  }
}
