package io.backstay.worker;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.wire.Command;
import io.backstay.workflow.core.RunStatus;
import io.backstay.workflow.verification.VerifyAllWorkflow;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;

/** A scrub on request (rule Q1). */
class VerifyAllTest {
  @AutoClose private final TestGroup group = TestGroup.start();

  @Test
  void theStatusGivesEachCopyItsShareOfTheWholeRun() throws Exception {
    group.servers.protectLogged("log0", 4);
    group.servers.store("log0", 300);
    group.servers.store("vol0", 100);
    group.servers.setCallHooks(
        (_, _, command) -> {
          if (command instanceof Command.StartOperation start && start.volume().equals("vol0"))
            group.servers.pauseOperations();
        },
        (_, _, _) -> {});

    StartResult started = group.startRun(new VerifyAllWorkflow.Input(null, null));
    group.until(() -> group.status(started).step().endsWith("(2 of 2)"));

    assertThat(group.status(started).share()).isEqualTo(new RunStatus.ProgressSlice(300, 100, 400));
  }
}
