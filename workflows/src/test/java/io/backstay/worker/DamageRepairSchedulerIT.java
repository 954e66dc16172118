package io.backstay.worker;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.OperationKind;
import io.backstay.wire.Command;
import io.backstay.workflow.recovery.RepairDamageWorkflow;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Rule Q2: what the scrub has found is repaired without a command, but not forever. */
class DamageRepairSchedulerIT {
  private final TestGroup group = TestGroup.start();
  private final Instant found = group.time.now();
  private final String id = new RepairDamageWorkflow.Input("vol0", "a0", found).workflowId();
  private final List<OperationKind> started = new CopyOnWriteArrayList<>();

  @BeforeEach
  void damage() {
    group.servers.addArchive("a1");
    group.servers.protect(group.servers.recordAt("c0", "vol0").orElseThrow().withReplica("a1"));
    group.servers.scrubFindsDamage("vol0", found);
  }

  @AfterEach
  void close() {
    group.close();
  }

  /** Each check is made by a new object, as after a restart of the worker. */
  private void check() throws Exception {
    new DamageRepairScheduler(group.servers, group.runs, group.time).startDue();
  }

  /** All other operations fail. */
  private void repairOnlyBy(OperationKind... helpful) {
    group.servers.refuse(
        (_, command) -> {
          if (!(command instanceof Command.StartOperation start)) return false;
          OperationKind kind = start.work().kind();
          if (kind != OperationKind.HEAL && kind != OperationKind.HASH_BACKUP) return false;
          started.add(kind);
          if (!List.of(helpful).contains(kind)) return true;
          group.servers.repairDamage("vol0");
          return false;
        },
        ErrorInfo.of(ErrorCode.CORRUPT, "the data is damaged"));
  }

  @Test
  void nothingFollowsAHealThatSucceeds() throws Exception {
    repairOnlyBy(OperationKind.HEAL);
    check();

    assertThat(group.awaitOutcome(id)).isInstanceOf(RunOutcome.Completed.class);
    assertThat(started).containsOnly(OperationKind.HEAL);
  }

  @Test
  void nothingIsRepeatedOnceNewPointsAreIntact() throws Exception {
    repairOnlyBy(OperationKind.HASH_BACKUP);
    check();

    assertThat(group.awaitOutcome(id)).isInstanceOf(RunOutcome.Completed.class);
    assertThat(started).containsExactly(OperationKind.HEAL, OperationKind.HASH_BACKUP);
  }

  @Test
  void failedRepairsAreTriedOnThreeDaysAndThenLeftToAnOperator() throws Exception {
    repairOnlyBy();
    check();

    RunOutcome outcome = group.awaitOutcome(id);
    RunKey run = group.runs.requireLatestRun(id);
    check();

    assertThat(((RunOutcome.Failed) outcome).error().message())
        .contains("still damaged on a0 after 3 daily attempts");
    assertThat(started)
        .hasSize(6)
        .containsSequence(OperationKind.HEAL, OperationKind.HASH_BACKUP, OperationKind.HEAL);
    assertThat(group.duration(id).toDays()).isEqualTo(2);
    assertThat(group.runs.requireLatestRun(id)).as("it is not started again").isEqualTo(run);
  }

  @Test
  void noHealWaitsForAnUnreachableArchive() throws Exception {
    group.servers.stop("a1");
    repairOnlyBy(OperationKind.HASH_BACKUP);
    check();

    group.awaitOutcome(id);

    assertThat(started).containsOnly(OperationKind.HASH_BACKUP);
  }

  @Test
  void oldDamageIsLeftToAnOperator() throws Exception {
    Instant old = found.minus(Duration.ofDays(4));
    group.servers.scrubFindsDamage("vol0", old);
    check();

    assertThat(
            group.runs.findLatestEntry(
                new RepairDamageWorkflow.Input("vol0", "a0", old).workflowId()))
        .isEmpty();
  }
}
