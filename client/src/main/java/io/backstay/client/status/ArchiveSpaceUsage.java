package io.backstay.client.status;

import io.backstay.wire.Reply;
import io.backstay.wire.VolumeSpaceUsage;
import java.util.Optional;

/**
 * The data of all volumes at one archive, including deleted volumes that have not been purged.
 *
 * @param protectedBytes see {@link VolumeSpaceUsage#protectedBytes}
 * @param storedBytes the size of the files, without a pool's parity; always positive
 */
public record ArchiveSpaceUsage(long protectedBytes, long storedBytes) {

  /** Empty if nothing is stored, or if the size of some volume is unknown. */
  static Optional<ArchiveSpaceUsage> of(Reply.Volumes listed) {
    long protectedBytes = 0;
    long storedBytes = 0;
    for (Reply.VolumeInfo volume : listed.volumes()) {
      // Only the name of a deleted volume remains, without a record.
      if (volume.recordVersion() == 0) continue;
      Optional<VolumeSpaceUsage> space = volume.archive().flatMap(Reply.ArchiveVolumeInfo::space);
      Optional<Long> stored = volume.archive().flatMap(Reply.ArchiveVolumeInfo::storedBytes);
      if (space.isEmpty() || stored.isEmpty()) return Optional.empty();
      protectedBytes += space.get().protectedBytes();
      storedBytes += stored.get();
    }
    return storedBytes > 0
        ? Optional.of(new ArchiveSpaceUsage(protectedBytes, storedBytes))
        : Optional.empty();
  }

  public double ratio() {
    return (double) protectedBytes / storedBytes;
  }
}
