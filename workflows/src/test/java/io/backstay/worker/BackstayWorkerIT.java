package io.backstay.worker;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.activity.FastForwardEnv;
import io.backstay.activity.MemoryServers;
import io.backstay.activity.TemporalRunLiveness;
import io.backstay.fake.FreePorts;
import io.backstay.platform.Env;
import io.backstay.workflow.backup.FullBackupWorkflow;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import io.temporal.serviceclient.WorkflowServiceStubs;
import io.temporal.testserver.TestServer;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** The worker with the Java test server, which a demo may use instead (rule F3). */
class BackstayWorkerIT {
  private static final FullBackupWorkflow.Input INPUT =
      new FullBackupWorkflow.Input("vol0", null, null);

  private final FastForwardEnv time = new FastForwardEnv();
  private final MemoryServers servers = new MemoryServers(time);
  private final int port = FreePorts.next();
  private final TemporalClientConfig access =
      TemporalClientConfig.unauthenticated("127.0.0.1:" + port);
  private final TestServer.PortBoundTestServer temporal = TestServer.createPortBoundServer(port);
  private final TemporalRunClient runs =
      TemporalRunClient.create(access, "demo", "g0", Env.system());

  @BeforeEach
  void protect() {
    servers.protect("vol0", 1);
  }

  @AfterEach
  void close() {
    runs.close();
    temporal.close();
  }

  private BackstayWorker start() {
    return BackstayWorker.start(
        new WorkerSettings(
            access,
            "demo",
            "g0",
            TemporalRunClient.TASK_QUEUE,
            WorkerSettings.TemporalKind.TEST_SERVER),
        servers,
        List::of,
        new SimpleMeterRegistry(),
        time);
  }

  @Test
  void runsWorkWithoutSearchAttributesAndAreListed() throws Exception {
    try (BackstayWorker worker = start()) {
      StartResult started = runs.start(INPUT);
      assertThat(runs.await(started, Duration.ofSeconds(60)))
          .containsInstanceOf(RunOutcome.Completed.class);
      assertThat(worker.hasSearchAttributes()).isFalse();
      assertThat(worker.notPollingReason()).isEmpty();
    }
    assertThat(runs.list(Optional.of("vol0"), TemporalRunClient.ListFilter.ALL, 5))
        .extracting(RunListEntry::state)
        .containsExactly(RunListEntry.State.COMPLETED);
  }

  /** Rule K3: closing a worker stops no operation; the next worker attaches to it. */
  @Test
  void theNextWorkerResumesWatchingForAClosedOne() throws Exception {
    servers.pauseOperations();
    StartResult started;
    try (BackstayWorker worker = start()) {
      started = runs.start(INPUT);
      while (servers.operations("s0").isEmpty()) Thread.onSpinWait();
      assertThat(worker.notPollingReason()).isEmpty();
    }
    servers.resumeOperations();
    try (BackstayWorker next = start()) {
      assertThat(runs.await(started, Duration.ofSeconds(60)))
          .containsInstanceOf(RunOutcome.Completed.class);
      assertThat(next.notPollingReason()).isEmpty();
    }
    assertThat(servers.operations("s0")).hasSize(1);
    assertThat(servers.journal()).doesNotContain("s0 CancelOperation");
  }

  /**
   * Rule K2: a holder counts as open if the latest run is open and has the holder's original run
   * id.
   */
  @Test
  void aHolderIsOpenWhenItsLatestRunIsItsOwnOrTemporalCannotTell() throws Exception {
    StartResult started = runs.start(INPUT);
    WorkflowServiceStubs stubs = stubs(access);
    TemporalRunLiveness holders = new TemporalRunLiveness(stubs, "demo");
    assertThat(holders.isOpen("full-backup/vol0", started.run().runId())).isTrue();
    assertThat(holders.isOpen("full-backup/vol0", "another-run")).isFalse();
    assertThat(holders.isOpen("full-backup/vol9", started.run().runId())).isFalse();
    stubs.shutdownNow();
    WorkflowServiceStubs unreachable =
        stubs(TemporalClientConfig.unauthenticated("127.0.0.1:" + FreePorts.next()));
    assertThat(new TemporalRunLiveness(unreachable, "demo").isOpen("x", "y")).isTrue();
    unreachable.shutdownNow();
  }

  private static WorkflowServiceStubs stubs(TemporalClientConfig access) {
    return WorkflowServiceStubs.newServiceStubs(
        access.stubOptions().setRpcTimeout(Duration.ofSeconds(5)).build());
  }
}
