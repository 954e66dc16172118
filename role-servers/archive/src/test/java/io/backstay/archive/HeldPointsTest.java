package io.backstay.archive;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.archive.images.ArchiveVolumeMetadata;
import io.backstay.model.BackstayException;
import io.backstay.model.Hold;
import java.time.Instant;
import org.junit.jupiter.api.Test;

class HeldPointsTest {
  /** Rule U9: locks and replicas do not count, because retention and the record limit them. */
  @Test
  void aCompromisedWorkerCannotHoldAllPoints() throws Exception {
    ArchiveVolumeMetadata volume =
        ArchiveVolumeMetadata.empty("vol0")
            .withHold(Hold.forRetentionLock(1000, Instant.MAX))
            .withHold(new Hold(Hold.replicaHoldId("a1"), 1001, Instant.MAX));
    for (int gid = 0; gid < PointCommandHandler.HELD_POINTS_MAX; gid++) {
      PointCommandHandler.requireHoldQuota(volume, gid);
      volume = volume.withHold(new Hold("run%d/restore".formatted(gid), gid, Instant.MAX));
    }
    PointCommandHandler.requireHoldQuota(volume, 0);
    ArchiveVolumeMetadata full = volume;
    assertThatThrownBy(() -> PointCommandHandler.requireHoldQuota(full, 99))
        .isInstanceOf(BackstayException.class)
        .hasMessageContaining("too many of the volume's points");
  }
}
