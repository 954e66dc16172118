package io.backstay.activity;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.InstanceOfAssertFactories.type;

import io.backstay.activity.PointActivities.AwaitedPoint;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.platform.Env;
import io.backstay.wire.Cbor;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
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
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Tests one attempt to wait for a point (rule K4). */
class PointActivitiesIT {
  private static final Optional<String> STORAGE = Optional.of("s0");
  private static final Instant FULL = Instant.parse("2026-11-21T07:59:00Z");
  private static final AwaitedPoint NEWEST =
      new AwaitedPoint("log0", 3, List.of("a1", "a0"), STORAGE);
  private static final AwaitedPoint COMING = new AwaitedPoint("log0", 4, List.of("a0"), STORAGE);

  private final FastForwardEnv time = new FastForwardEnv();
  private final MemoryServers servers = new MemoryServers(time);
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
  private PointActivities points;

  @BeforeEach
  void register() {
    servers.protectLogged("log0", 4);
    temporal.registerActivitiesImplementations(
        new PointActivitiesImpl(new ActivityRpcClient(servers, Env.system()), time));
    temporal.setActivityHeartbeatListener(OperationProgress.class, beats::add);
    points =
        temporal.newActivityStub(
            PointActivities.class,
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

  private ApplicationFailure failure(AwaitedPoint point) {
    try {
      throw new AssertionError("it did not fail: " + points.awaitPoint(point));
    } catch (ActivityFailure e) {
      return (ApplicationFailure) e.getCause();
    }
  }

  @Test
  void anExistingPointIsFoundImmediately() {
    servers.stop("a1");
    assertThat(points.awaitPoint(NEWEST)).isEqualTo("a0");
    assertThat(servers.journal()).containsExactly("a0 ListPoints", "a0 ListVolumes");
  }

  /** A snapshot that cannot be restored is a failure (rule P19). */
  @Test
  void aPointThatNeedsDamagedDataIsAFailure() {
    servers.damage("log0", "a0: point 0 is damaged");
    assertThat(failure(new AwaitedPoint("log0", 3, List.of("a0"), STORAGE)).getType())
        .isEqualTo("corrupt");
  }

  /** For example a snapshot while the only image is lost. */
  @Test
  void waitingForAPointFailsIfItsImageIsLost() {
    servers.setChainInfo("log0", false);
    servers.damage("log0", "a0 cannot read image 0");
    assertThat(failure(COMING).getType()).isEqualTo("corrupt");
  }

  /** As long as one archive answers, the attempt does not fail. */
  @Test
  void anUnreachableArchiveDoesNotEndTheAttemptWhileAnotherAnswers() {
    servers.stop("a1");
    servers.setCallHooks(
        (call, _, _) -> {
          if (call == 6) servers.protectLogged("log0", 1); // gid 4
        },
        (_, _, _) -> {});
    assertThat(points.awaitPoint(new AwaitedPoint("log0", 4, List.of("a1", "a0"), STORAGE)))
        .isEqualTo("a0");
    assertThat(beats)
        .isNotEmpty()
        .allSatisfy(
            beat -> assertThat(beat.waiting()).isEqualTo("a1 or a0 to receive gid 4 of log0"));
  }

  @Test
  void theAttemptFailsForRetryWhenAllArchivesAreUnreachable() {
    servers.stop("a0");
    ApplicationFailure failure = failure(COMING);
    assertThat(failure.isNonRetryable()).isFalse();
    assertThat(failure.getType()).isEqualTo("unreachable");
    assertThat(beats).last().satisfies(beat -> assertThat(beat.failingSince()).isNotNull());
  }

  @Test
  void anErrorFromTheOnlyArchiveIsFinalUnlessItIsTransient() {
    servers.refuse((_, _) -> true, ErrorInfo.of(ErrorCode.UNKNOWN_VOLUME, "no log0 here"));
    assertThat(failure(COMING).isNonRetryable()).isTrue();
    servers.refuse((_, _) -> true, ErrorInfo.of(ErrorCode.STARTING, "not yet"));
    assertThat(failure(COMING))
        .asInstanceOf(type(ApplicationFailure.class))
        .satisfies(failure -> assertThat(failure.isNonRetryable()).isFalse());
  }

  /** An archive that does not know the volume does not affect the other one. */
  @Test
  void theTransientOneOfSeveralFailuresIsReported() {
    servers.stop("a0");
    servers.refuse(
        (server, command) -> server.equals("a1") && command instanceof Command.ListPoints,
        ErrorInfo.of(ErrorCode.UNKNOWN_VOLUME, "no log0 here"));
    assertThat(failure(new AwaitedPoint("log0", 4, List.of("a1", "a0"), STORAGE)).getType())
        .isEqualTo("unreachable");
  }

  private static Reply.SpoolInfo spool(int diffs, Optional<Integer> taking) {
    var delivery =
        new Reply.DiffDeliveryInfo(
            "a0", diffs, 10, Optional.of(FULL), Optional.empty(), Optional.empty());
    return new Reply.SpoolInfo(
        diffs, 10, Optional.of(3L), 0, List.of(delivery), taking, Optional.empty());
  }

  /** Rule L6. */
  @Test
  void theWaitEndsWhenThePointsLogIsDiscarded() {
    servers.discardLog("log0", 700, FULL);
    ApplicationFailure failure = failure(COMING);
    assertThat(failure.isNonRetryable()).isTrue();
    assertThat(failure.getType()).isEqualTo("never-restorable");
    assertThat(ApplicationFailures.extractErrorInfo(failure))
        .contains(
            ErrorInfo.of(ErrorCode.NEVER_RESTORABLE, "gid 4 of log0 can never become restorable")
                .attempted("wait until a0 can restore the point")
                .found(
                    "the log from lsid 700 on filled up and was discarded at 2026-11-21T07:59:00Z, and no proxy has a copy")
                .next("backstay backup full log0"));
  }

  /** Rule M2. */
  @Test
  void theWaitEndsWhenThePointsSessionHasEnded() {
    servers.beginSession("log0", 2, 9);
    assertThat(failure(COMING).getMessage())
        .contains("the log of the point's session was discarded, and session 2 began with gid 9");
  }

  /** Rule X1: the proxy's disk with the only copy of that log was lost. */
  @Test
  void theWaitEndsWhenThePointsLogIsLostWithAProxy() {
    servers.releaseLog("log0", 4);
    servers.spool("log0", spool(0, Optional.of(1)));
    assertThat(failure(COMING).getMessage())
        .contains("the log up to gid 4 was sent and then discarded, and no proxy has a copy");
  }

  /** Any of these servers may still send the point. The last check finds it. */
  @ParameterizedTest
  @MethodSource("stillComing")
  void theWaitContinuesWhileThePointMayStillArrive(Consumer<MemoryServers> how) {
    how.accept(servers);
    AtomicInteger asked = new AtomicInteger();
    servers.setCallHooks(
        (_, server, command) -> {
          boolean storage = server.equals("s0") && command instanceof Command.ListVolumes;
          if (storage && asked.incrementAndGet() == 3) servers.protectLogged("log0", 1); // gid 4
        },
        (_, _, _) -> {});
    assertThat(points.awaitPoint(COMING)).isEqualTo("a0");
  }

  static List<Consumer<MemoryServers>> stillComing() {
    Consumer<MemoryServers> discardLog = servers -> servers.discardLog("log0", 700, FULL);
    Consumer<MemoryServers> release = servers -> servers.releaseLog("log0", 4);
    return List.of(
        servers -> servers.releaseLog("log0", 3),
        release.andThen(servers -> servers.setChainInfo("log0", true)),
        release.andThen(servers -> servers.spool("log0", spool(1, Optional.of(1)))),
        release.andThen(servers -> servers.stop("p0")),
        servers -> servers.beginSession("log0", 1, 4),
        discardLog.andThen(servers -> servers.spool("log0", spool(1, Optional.empty()))),
        discardLog.andThen(servers -> servers.spool("log0", spool(0, Optional.of(1)))),
        discardLog.andThen(servers -> servers.stop("p0")));
  }

  /**
   * Data that arrives while the proxies are queried is found, because the archives are queried
   * last.
   */
  @Test
  void aPointThatArrivesDuringTheSearchForItsLogIsFound() {
    servers.discardLog("log0", 700, FULL);
    servers.setCallHooks(
        (_, _, _) -> {},
        (_, server, command) -> {
          if (server.equals("p0") && command instanceof Command.ListVolumes)
            servers.protectLogged("log0", 1); // gid 4
        });
    assertThat(points.awaitPoint(COMING)).isEqualTo("a0");
  }
}
