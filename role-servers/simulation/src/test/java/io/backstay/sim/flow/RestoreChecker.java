package io.backstay.sim.flow;

import io.backstay.sim.InvariantViolation;
import io.backstay.sim.SimulatedHost;
import io.backstay.sim.log.VolumeHistory;
import java.io.IOException;
import java.nio.ByteBuffer;

/** Compares restored data with the volume's history. */
final class RestoreChecker {
  private long comparisons;

  long comparisons() {
    return comparisons;
  }

  /** Called when the restore was reported as complete. */
  void compare(FlowVolumeModel volume, long gid, SimulatedHost host, String path, String from)
      throws IOException {
    int size = (int) volume.record().sizeBytes();
    ByteBuffer found = ByteBuffer.wrap(host.readAll(path));
    if (found.remaining() != size)
      throw new InvariantViolation(
          "3", "%s has %d bytes, the volume %d".formatted(path, found.remaining(), size));
    long[] image = new long[size / VolumeHistory.SECTOR_BYTES];
    for (int s = 0; s < image.length; s++) image[s] = VolumeHistory.writeNumberIn(found, s, s);
    volume.issuerOf(gid).gidHistory().checkRestored(gid, image, "from " + from + " at " + path);
    comparisons++;
  }
}
