package io.backstay.activity;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.InstanceOfAssertFactories.type;

import io.backstay.activity.OperationActivities.OperationRequest;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.wire.Cbor;
import io.backstay.wire.Command;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import io.temporal.activity.ActivityOptions;
import io.temporal.client.WorkflowClientOptions;
import io.temporal.common.RetryOptions;
import io.temporal.common.converter.DefaultDataConverter;
import io.temporal.common.converter.JacksonJsonPayloadConverter;
import io.temporal.failure.ActivityFailure;
import io.temporal.failure.ApplicationFailure;
import io.temporal.testing.TestActivityEnvironment;
import io.temporal.testing.TestEnvironmentOptions;
import java.time.Duration;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests one attempt to watch an operation (rules K3, K4). */
class OperationActivitiesIT {
  private static final OperationRequest BACKUP =
      new OperationRequest(
          "s0",
          "run1/full-backup",
          "vol0",
          1,
          new Work.FullBackup("a0", "h:3", 0),
          Optional.empty());
  private static final OperationRequest VERIFY =
      new OperationRequest("a0", "run1/verify", "vol0", 0, new Work.Verify(1, 0), Optional.of(1L));

  private final FastForwardEnv time = new FastForwardEnv();
  private final MemoryServers servers = new MemoryServers(time);
  private final SimpleMeterRegistry metrics = new SimpleMeterRegistry();
  private final Queue<OperationProgress> beats = new ConcurrentLinkedQueue<>();
  private final TestActivityEnvironment temporal =
      TestActivityEnvironment.newInstance(
          TestEnvironmentOptions.newBuilder()
              .setWorkflowClientOptions(
                  WorkflowClientOptions.newBuilder()
                      .setDataConverter(
                          DefaultDataConverter.newDefaultInstance()
                              .withPayloadConverterOverrides(
                                  new JacksonJsonPayloadConverter(Cbor.jsonMapper())))
                      .build())
              .build());
  private OperationActivities operations;

  @BeforeEach
  void register() {
    servers.protect("vol0", 2);
    temporal.registerActivitiesImplementations(
        new OperationActivitiesImpl(
            new ActivityRpcClient(servers, time),
            time,
            new StallReporter(metrics, time),
            (_, _) -> true));
    temporal.setActivityHeartbeatListener(OperationProgress.class, beats::add);
    operations =
        temporal.newActivityStub(
            OperationActivities.class,
            ActivityOptions.newBuilder()
                .setStartToCloseTimeout(Duration.ofMinutes(1))
                .setHeartbeatTimeout(Duration.ofSeconds(10))
                .setRetryOptions(RetryOptions.newBuilder().setMaximumAttempts(1).build())
                .build());
  }

  @AfterEach
  void close() {
    temporal.close();
  }

  private static ApplicationFailure failureOf(Throwable thrown) {
    assertThat(thrown).isInstanceOf(ActivityFailure.class);
    return (ApplicationFailure) thrown.getCause();
  }

  private ApplicationFailure failure(OperationRequest request) {
    try {
      operations.execute(request);
      throw new AssertionError("it did not fail");
    } catch (ActivityFailure e) {
      return failureOf(e);
    }
  }

  /** The operation sent changes relative to a damaged point (rule P19). */
  @Test
  void aBackupWithADamagedBaseFails() {
    servers.damage("vol0", "a0: point 1 is damaged");
    assertThatThrownBy(() -> operations.execute(BACKUP))
        .satisfies(thrown -> assertThat(failureOf(thrown).getType()).isEqualTo("corrupt"));
  }

  @Test
  void shortWorkIsPolledOftenAndLongWorkEverySecond() {
    assertThat(OperationActivitiesImpl.pollDelay(Duration.ZERO)).isEqualTo(Duration.ofMillis(50));
    assertThat(OperationActivitiesImpl.pollDelay(Duration.ofSeconds(20)))
        .isEqualTo(Duration.ofMillis(200));
    assertThat(OperationActivitiesImpl.pollDelay(Duration.ofHours(3)))
        .isEqualTo(Duration.ofSeconds(1));
  }

  /** Rule K3: if a server has lost its ledger entry, the operation is started again. */
  @Test
  void anOperationUnknownToItsServerIsRestarted() {
    servers.setCallHooks(
        (call, _, _) -> {
          if (call == 3) servers.forgetOperations("s0");
        },
        (_, _, _) -> {});
    assertThat(operations.execute(BACKUP)).isInstanceOf(WorkResult.BackedUp.class);
    assertThat(servers.journal()).filteredOn("s0 StartOperation"::equals).hasSize(2);
  }

  /** Rule K2. */
  @Test
  void everyFencedErrorIsReportedAsSuperseded() {
    servers.refuse(
        (_, command) -> command instanceof Command.StartOperation,
        ErrorInfo.of(ErrorCode.FENCED, "epoch 1 is below 2"));
    ApplicationFailure failure = failure(BACKUP);
    assertThat(failure.getType()).isEqualTo("superseded");
    assertThat(ApplicationFailures.extractErrorInfo(failure).orElseThrow().found())
        .startsWith("fenced: epoch 1 is below 2");
  }

  @Test
  void anOperationThatSomebodyElseCancelledEndsTheRun() throws Exception {
    servers.setCallHooks(
        (call, server, _) -> {
          if (call == 2) {
            servers.call(server, new Command.CancelOperation(BACKUP.operation(), "vol0"));
          }
        },
        (_, _, _) -> {});
    assertThat(failure(BACKUP).getType()).isEqualTo("cancelled");
  }

  @Test
  void aHoldIsRenewedWhileItsOperationRuns() {
    servers.setCallHooks(
        (_, _, command) -> {
          if (command instanceof Command.WatchOperation) time.advance(Duration.ofMinutes(11));
        },
        (_, _, _) -> {});
    assertThat(operations.execute(VERIFY)).isInstanceOf(WorkResult.Verified.class);
    assertThat(servers.journal()).filteredOn("a0 TakeHold"::equals).hasSizeGreaterThan(2);
  }

  @Test
  void aRefusedCancelIsAFailure() {
    servers.refuse((_, _) -> true, ErrorInfo.of(ErrorCode.NOT_AUTHORISED, "not you"));
    assertThatThrownBy(() -> operations.cancel(BACKUP))
        .asInstanceOf(type(ActivityFailure.class))
        .satisfies(e -> assertThat(failureOf(e).getType()).isEqualTo("not-authorised"));
  }

  /**
   * Rule K4: the time without progress carries over between attempts, because it is stored in the
   * heartbeat details.
   */
  @Test
  void anAlarmIsRaisedOnceAcrossAllAttempts() {
    OperationProgress stalled =
        OperationProgress.initial(BACKUP, time.now().minus(Duration.ofMinutes(16)))
            .withAlarm(false);
    temporal.setHeartbeatDetails(stalled);
    servers.stop("s0");
    failure(BACKUP);
    assertThat(metrics.get("backstay.operation.stalls").counter().count()).isEqualTo(1);
    assertThat(beats).last().satisfies(beat -> assertThat(beat.alarmed()).isTrue());
    temporal.setHeartbeatDetails(stalled.withAlarm(true));
    failure(BACKUP);
    assertThat(metrics.get("backstay.operation.stalls").counter().count()).isEqualTo(1);
  }
}
