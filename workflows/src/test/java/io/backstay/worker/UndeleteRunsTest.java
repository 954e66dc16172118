package io.backstay.worker;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.wire.Command;
import io.backstay.workflow.volume.UndeleteWorkflow;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;

/** An unreachable archive does not prove that a deleted volume is gone (rules U13 and K4). */
class UndeleteRunsTest {
  private static final UndeleteWorkflow.Input INPUT = new UndeleteWorkflow.Input("gone", null);

  @AutoClose private final TestGroup group = TestGroup.start();

  @Test
  void aRunWaitsForAnUnreachableArchive() throws Exception {
    group.servers.stop("a0");
    assertWaitsUntil(() -> group.servers.restart("a0"));
  }

  @Test
  void aRunWaitsForAnArchiveThatIsStarting() throws Exception {
    group.servers.refuse(
        (_, command) -> command instanceof Command.FindVolumeRecord,
        ErrorInfo.of(ErrorCode.STARTING, "a0 is starting"));
    assertWaitsUntil(() -> group.servers.refuse((_, _) -> false, null));
  }

  private void assertWaitsUntil(Runnable archiveAnswers) throws Exception {
    group.servers.protectDeleted("gone");
    StartResult started = group.startRun(INPUT);
    group.until(this::isWaiting);
    archiveAnswers.run();
    assertThat(group.expectResult(started, UndeleteWorkflow.Result.class).archives())
        .containsExactly("a0");
  }

  private boolean isWaiting() {
    try {
      return !group.runs.describe(INPUT.workflowId()).waiting().isEmpty();
    } catch (Exception e) {
      throw new AssertionError(e);
    }
  }
}
