package io.backstay.archive;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.archive.images.ArchiveVolume;
import io.backstay.model.Hold;
import io.backstay.model.RefusedException;
import java.time.Instant;
import org.junit.jupiter.api.Test;

class HeldPointsTest {
  /** Rule U9: locks and replicas do not count, because retention and the record limit them. */
  @Test
  void aCompromisedWorkerCannotHoldAllPoints() throws Exception {
    ArchiveVolume volume =
        ArchiveVolume.unknown("vol0")
            .hold(Hold.lock(1000, Instant.MAX))
            .hold(new Hold(Hold.forReplicaAt("a1"), 1001, Instant.MAX));
    for (int gid = 0; gid < PointAnswers.HELD_POINTS_MAX; gid++) {
      PointAnswers.requireFew(volume, gid);
      volume = volume.hold(new Hold("run%d/restore".formatted(gid), gid, Instant.MAX));
    }
    PointAnswers.requireFew(volume, 0);
    ArchiveVolume full = volume;
    assertThatThrownBy(() -> PointAnswers.requireFew(full, 99))
        .isInstanceOf(RefusedException.class)
        .hasMessageContaining("too many of the volume's points");
  }
}
