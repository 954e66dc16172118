package io.backstay.worker;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.workflow.core.RunInput;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Rule AT8: a converted disk that other programs could write to is verified without a command. */
class SourceVerifySchedulerTest {
  @Test
  void anExposedDiskIsVerifiedOnce() throws Exception {
    try (TestGroup group = TestGroup.start()) {
      group.servers.protectLogged("log0", 4);
      group.servers.exposeDisk("log0", Instant.EPOCH);
      List<RunInput<?>> started = new ArrayList<>();
      var verifier = new SourceVerifyScheduler(group.servers, started::add);

      verifier.startDue();
      verifier.startDue();

      assertThat(started).extracting(RunInput::summary).containsExactly("VerifySource for log0");
    }
  }
}
