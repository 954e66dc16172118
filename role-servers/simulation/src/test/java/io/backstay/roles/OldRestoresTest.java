package io.backstay.roles;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.platform.Env;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

class OldRestoresTest {
  private final JumpingClockEnv time = new JumpingClockEnv(Env.system());
  @RegisterExtension final InMemoryGroup group = new InMemoryGroup(time);

  /** Rule G10. Regression test: the records were deleted only when the server started. */
  @Test
  void theRecordsOfOldRestoresAreDeletedWhileTheServerRuns() throws Exception {
    group.start();
    group.addVolume(4096, 1);
    long gid = group.backUp("run/full", 2).gid();
    for (int i = 0; i < 55; i++) group.restoreAndRead("restore/" + i, gid, "/restore/" + i);
    time.jump(Duration.ofDays(31));
    group.restoreAndRead("restore/last", gid, "/restore/last");
    assertThat(group.archive.disk.directory("/state/targets").list()).hasSize(50);
  }
}
