package io.backstay.roles;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.seam.Env;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

class OldRestoresTest {
  private final JumpingTime time = new JumpingTime(Env.system());
  @RegisterExtension final TwinGroup group = new TwinGroup(time);

  /** Rule G10. Regression test: the records were deleted only when the server started. */
  @Test
  void theRecordsOfOldRestoresAreDeletedWhileTheServerRuns() throws Exception {
    group.start();
    group.addVolume(4096, 1);
    long gid = group.backUp("run/full", 2).gid();
    for (int i = 0; i < 55; i++) group.restored("restore/" + i, gid, "/restore/" + i);
    time.jump(Duration.ofDays(31));
    group.restored("restore/last", gid, "/restore/last");
    assertThat(group.archive.disk.directory("/state/targets").list()).hasSize(50);
  }
}
