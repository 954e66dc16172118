package io.backstay.storage;

import io.backstay.model.ProtectionRecord;
import io.backstay.model.RefusedException;
import io.backstay.seam.BlockDevice;
import io.backstay.seam.BufferPool;
import io.backstay.seam.ChangeStamp;
import io.backstay.server.RoleParts;
import io.backstay.wire.HashSource;
import io.backstay.wire.SourceHashes;
import io.backstay.wire.SourceHashes.Hashed;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

/**
 * Hashes the source of a plain volume for comparison with a point in an archive (rule P13). The
 * change stamp identifies the moment being compared (rule L10): as long as the stamp is unchanged,
 * nothing has written to the source.
 */
record ComparedSource(RoleParts parts, VolumePaths paths) {
  SourceHashes hash(StorageVolume volume, HashSource wanted)
      throws RefusedException, IOException, InterruptedException {
    ProtectionRecord record = volume.record().orElseThrow();
    paths.requireSource(record);
    ChangeStamp before = parts.devices().changeStamp(record.device());
    List<Hashed> hashes = new ArrayList<>();
    long zeroesUpTo;
    try (BlockDevice device = parts.devices().openReadOnly(record.device());
        BufferPool.Lease lease = parts.pool().take()) {
      for (long range : wanted.ranges())
        hashes.add(ComparedVolume.live(device, range, record.sizeBytes(), lease.buffer()));
      zeroesUpTo = ComparedVolume.zeroesUpTo(device, wanted.ranges(), record.sizeBytes());
    }
    ChangeStamp after = parts.devices().changeStamp(record.device());
    boolean isSame =
        before.known()
            && before.equals(after)
            && before.evidence().equals(wanted.moment().orElse(before.evidence()));
    return new SourceHashes(
        before.evidence(),
        volume
            .backup()
            .filter(backup -> backup.stamp().equals(before))
            .map(StorageVolume.Backup::gid),
        record.sizeBytes(),
        isSame
            ? hashes
            : hashes.stream().map(one -> new Hashed(one.hash(), one.checksums(), true)).toList(),
        isSame ? zeroesUpTo : 0);
  }
}
