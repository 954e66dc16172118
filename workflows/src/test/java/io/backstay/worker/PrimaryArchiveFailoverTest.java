package io.backstay.worker;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.fake.ManualEnv;
import io.backstay.model.VolumeRecord;
import io.backstay.workflow.backup.HashBackupWorkflow;
import io.backstay.workflow.placement.ChangePrimaryWorkflow;
import io.backstay.workflow.replication.ReplicateWorkflow;
import java.time.Duration;
import java.time.Instant;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Rule R6: backups continue while the primary archive is down. */
class PrimaryArchiveFailoverTest {
  private final TestGroup group = TestGroup.start();
  private final ManualEnv clock = new ManualEnv(Instant.EPOCH, 1);
  private final PrimaryArchiveFailover failover =
      new PrimaryArchiveFailover(
          group.servers, PrimaryArchiveFailover.workflowAccess(group.runs), clock);
  private final HashBackupWorkflow.Input backup = new HashBackupWorkflow.Input("vol0", null, null);

  @BeforeEach
  void replicate() throws Exception {
    group.servers.addArchive("a1");
    group.expectResult(
        new ReplicateWorkflow.Input("vol0", "a1", null, null, null),
        ReplicateWorkflow.Result.class);
    failover.check();
    group.servers.stop("a0");
  }

  @AfterEach
  void close() {
    group.close();
  }

  private VolumeRecord record() {
    return group.servers.recordAt("c0", "vol0").orElseThrow();
  }

  private void checkAfter(Duration duration) throws Exception {
    clock.advance(duration);
    failover.check();
  }

  @Test
  void aWaitingBackupMovesToTheOtherCopyAfterTwoMinutes() throws Exception {
    StartResult waiting = group.runs.start(backup);
    group.until(() -> !group.servers.reservations().isEmpty());

    checkAfter(PrimaryArchiveFailover.FAILOVER_AFTER.minusSeconds(1));
    assertThat(
            group.runs.findLatestEntry(
                new ChangePrimaryWorkflow.Input("vol0", "a1", true).workflowId()))
        .isEmpty();
    checkAfter(Duration.ofSeconds(1));

    assertThat(group.await(waiting)).isInstanceOf(RunOutcome.Terminated.class);
    group.until(() -> record().primary().equals("a1"));
    assertThat(record().allArchives()).containsExactly("a1", "a0");
    assertThat(record().preferredPrimary()).contains("a0");
  }

  @Test
  void theFormerPrimaryTakesOverAgainOnceItHasTheNewestPoint() throws Exception {
    group.runs.start(backup);
    group.until(() -> !group.servers.reservations().isEmpty());
    checkAfter(PrimaryArchiveFailover.FAILOVER_AFTER);
    group.awaitOutcome(new ChangePrimaryWorkflow.Input("vol0", "a1", true).workflowId());
    assertThat(group.awaitOutcome(backup.workflowId())).isInstanceOf(RunOutcome.Completed.class);
    group.servers.restart("a0");
    assertThat(group.awaitOutcome("replicate/vol0/a0")).isInstanceOf(RunOutcome.Completed.class);
    checkAfter(PrimaryArchiveFailover.RETRY_AFTER.plusSeconds(1));

    group.until(() -> record().primary().equals("a0"));
    assertThat(record().preferredPrimary()).isEmpty();
  }

  @Test
  void aVolumeThatNeedsNoBackupKeepsItsPrimary() throws Exception {
    checkAfter(Duration.ofDays(1));

    assertThat(
            group.runs.findLatestEntry(
                new ChangePrimaryWorkflow.Input("vol0", "a1", true).workflowId()))
        .isEmpty();
  }
}
