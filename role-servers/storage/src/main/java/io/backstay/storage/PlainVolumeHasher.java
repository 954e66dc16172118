package io.backstay.storage;

import io.backstay.model.BackstayException;
import io.backstay.model.VolumeRecord;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.BufferPool;
import io.backstay.platform.ChangeStamp;
import io.backstay.server.ServerContext;
import io.backstay.wire.ComputeSourceHashes;
import io.backstay.wire.SourceHashes;
import io.backstay.wire.SourceHashes.HashedRange;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

/**
 * Hashes the source of a plain volume for comparison with a point in an archive. The change stamp
 * identifies the moment being compared: as long as the stamp is unchanged, nothing has written to
 * the source.
 */
final class PlainVolumeHasher {
  private final ServerContext context;
  private final VolumePathRegistry paths;

  PlainVolumeHasher(ServerContext context, VolumePathRegistry paths) {
    this.context = context;
    this.paths = paths;
  }

  SourceHashes hash(StorageVolumeMetadata volume, ComputeSourceHashes wanted)
      throws BackstayException, IOException, InterruptedException {
    VolumeRecord record = volume.record().orElseThrow();
    paths.requireSource(record);
    ChangeStamp before = context.devices().changeStamp(record.device());
    List<HashedRange> hashes = new ArrayList<>();
    long zeroesUpTo;
    try (BlockDevice device = context.devices().openReadOnly(record.device());
        BufferPool.Lease lease = context.bufferPool().acquire()) {
      for (long range : wanted.ranges())
        hashes.add(LiveVolumeHasher.hashLive(device, range, record.sizeBytes(), lease.buffer()));
      zeroesUpTo = LiveVolumeHasher.nextHoleEnd(device, wanted.ranges(), record.sizeBytes());
    }
    ChangeStamp after = context.devices().changeStamp(record.device());
    boolean isSame =
        before.isKnown()
            && before.equals(after)
            && before.evidence().equals(wanted.moment().orElse(before.evidence()));
    return new SourceHashes(
        before.evidence(),
        volume
            .backup()
            .filter(backup -> backup.stamp().equals(before))
            .map(StorageVolumeMetadata.LastBackup::gid),
        record.sizeBytes(),
        isSame
            ? hashes
            : hashes.stream()
                .map(range -> new HashedRange(range.hash(), range.checksums(), true))
                .toList(),
        isSame ? zeroesUpTo : 0);
  }
}
