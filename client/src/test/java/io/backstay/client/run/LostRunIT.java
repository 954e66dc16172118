package io.backstay.client.run;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.activity.FastForwardEnv;
import io.backstay.activity.MemoryServers;
import io.backstay.authority.Signer;
import io.backstay.client.connection.ClientConnection;
import io.backstay.fake.FreePorts;
import io.backstay.model.BackstayException;
import io.backstay.model.OpenRun;
import io.backstay.platform.Env;
import io.backstay.wire.Command;
import io.backstay.wire.ServerRpc;
import io.backstay.wire.UnreachableException;
import io.backstay.worker.BackstayWorker;
import io.backstay.worker.StartResult;
import io.backstay.worker.TemporalClientConfig;
import io.backstay.worker.TemporalRunClient;
import io.backstay.worker.WorkerSettings;
import io.backstay.workflow.backup.FullBackupWorkflow;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import io.temporal.testserver.TestServer;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** What a command sees of a run that Temporal has lost (rule C1). */
@Timeout(120)
class LostRunIT {
  private static final FullBackupWorkflow.Input INPUT =
      new FullBackupWorkflow.Input("vol0", null, null);
  private static final String EMPTY = "empty";

  private final FastForwardEnv time = new FastForwardEnv();
  private final MemoryServers servers = new MemoryServers(time);
  private TestServer.PortBoundTestServer temporal;
  private TemporalClientConfig access;
  private EmptyTemporalConnection connection;
  private StartResult lost;

  /** A connection whose Temporal does not know the run. */
  private record EmptyTemporalConnection(
      ServerRpc serverRpc, TemporalRunClient temporalRunClient, Env env)
      implements ClientConnection {
    @Override
    public String groupId() {
      return "g";
    }

    @Override
    public String firstCatalogNodeName() {
      return "c0";
    }

    @Override
    public Signer signer() throws UnreachableException {
      throw new UnreachableException("no key", null);
    }
  }

  @BeforeEach
  void aRunIsStartedAndLost() throws Exception {
    int port = FreePorts.next();
    temporal = TestServer.createPortBoundServer(port);
    access = TemporalClientConfig.unauthenticated("127.0.0.1:" + port);
    servers.protect("vol0", 1);
    try (TemporalRunClient first = TemporalRunClient.create(access, "first", "g", Env.system())) {
      lost = first.start(INPUT);
      first.recordInCatalog(lost.run(), servers);
    }
    connection =
        new EmptyTemporalConnection(
            servers, TemporalRunClient.create(access, EMPTY, "g", Env.system()), time);
  }

  @AfterEach
  void close() {
    connection.temporalRunClient().close();
    temporal.close();
  }

  private RunHandle<FullBackupWorkflow.Result> waiting() {
    return new RunHandle<>(connection, lost, FullBackupWorkflow.Result.class);
  }

  @Test
  void aWaitingCommandFollowsTheRestartedRun() throws Exception {
    var settings =
        new WorkerSettings(
            access,
            EMPTY,
            "g",
            TemporalRunClient.TASK_QUEUE,
            WorkerSettings.TemporalKind.TEST_SERVER);
    try (var _ =
        BackstayWorker.start(settings, servers, List::of, new SimpleMeterRegistry(), time)) {
      assertThat(waiting().await().runId()).isNotEqualTo(lost.run().runId());
    }
    assertThat(servers.points("vol0")).hasSize(2);
  }

  @Test
  void theCatalogRecordsACancellationAndAWaitingCommandReportsIt() throws Exception {
    assertThat(new RunClient(connection).cancel(INPUT.workflowId(), _ -> {}).runId()).isEmpty();

    assertThat(servers.openRuns()).singleElement().matches(OpenRun::cancelled);
    assertThatThrownBy(waiting()::await).hasMessageContaining("the run was cancelled");
  }

  @Test
  void aRunThatTheCatalogDoesNotListEitherIsOver() throws Exception {
    servers.callExpectingSuccess(ServerRpc.CATALOG, new Command.RemoveRun(lost.run().runId()));

    assertThatThrownBy(waiting()::await).hasMessageContaining("its outcome is unknown");
    assertThatThrownBy(() -> new RunClient(connection).cancel(INPUT.workflowId(), _ -> {}))
        .isInstanceOf(BackstayException.class);
  }
}
