package io.backstay.storage;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.fake.RecordFixtures;
import io.backstay.model.Cut;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class UnarchivedCutsTest {
  private final UnarchivedCuts cuts = new UnarchivedCuts();

  private void add(long gid) {
    cuts.add(
        RecordFixtures.cut(1, gid, gid, Instant.EPOCH, Optional.empty(), false, Optional.empty()));
  }

  /** Rules G1 and X1. */
  @Test
  void aThreeDayBacklogIsReleasedInSmallStepsAndNeverEarly() {
    for (long gid = 1; gid <= 52_001; gid++) add(gid);
    List<Long> released = new ArrayList<>(List.of(0L));
    for (long gid = 1; gid <= 52_001; gid++) {
      Optional<Cut> cut = cuts.removeUpTo(gid);
      if (cut.isEmpty()) continue;
      assertThat(cut.get().gid()).isEqualTo(gid).isLessThanOrEqualTo(released.getLast() + 256);
      released.add(gid);
    }
    assertThat(released).hasSizeLessThanOrEqualTo(UnarchivedCuts.MAX).endsWith(52_001L);
    add(52_003);
    add(52_004);
    assertThat(cuts.removeUpTo(52_003).map(Cut::gid)).contains(52_003L);
  }
}
