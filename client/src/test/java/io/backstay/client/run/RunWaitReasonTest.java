package io.backstay.client.run;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import io.backstay.activity.ActivityRpcClient;
import io.backstay.activity.ApplicationFailures;
import io.backstay.client.connection.RunWaitReason;
import io.backstay.model.OperationKind;
import io.backstay.model.WaitReason;
import io.backstay.platform.Env;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.ServerRpc;
import io.backstay.wire.UnreachableException;
import io.backstay.worker.RunDescription;
import io.backstay.workflow.core.RunStatus;
import io.temporal.failure.ApplicationFailure;
import java.io.IOException;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** A run that makes no progress names the server, the time and the cause (rule K4). */
class RunWaitReasonTest {
  private static final Instant SINCE = Instant.parse("2026-11-21T02:13:07Z");

  @Test
  void anUnreachableServerIsNamedWithTimeAndCause() {
    assertThat(
            RunWaitReason.of(new WaitReason(Optional.of("a0"), SINCE, "connection refused")).text())
        .isEqualTo("a0 since 2026-11-21T02:13:07Z: connection refused");
    assertThat(
            RunWaitReason.unreachable(
                    "a0",
                    new UnreachableException(
                        "a0", "no route", new IOException("cannot connect to h:1")))
                .text())
        .isEqualTo("a0: no route");
  }

  @Test
  void anyOtherCauseIsShownOnOneLine() {
    assertThat(
            RunWaitReason.of(new WaitReason(Optional.empty(), SINCE, "no space\n  at a0")).text())
        .isEqualTo("the server since 2026-11-21T02:13:07Z: no space at a0");
    assertThat(
            RunWaitReason.of(
                    new RunDescription.RetryingActivity(
                        "Reserve", 2, SINCE, "no answer", Optional.empty()))
                .text())
        .isEqualTo("Reserve since 2026-11-21T02:13:07Z: no answer (attempt 2)");
  }

  @Test
  void aPlanThatWaitsForAFrozenArchiveNamesIt() {
    ApplicationFailure failure = failureOfFrozen("a0");
    var planning =
        new RunDescription.RetryingActivity(
            "PlanRestore",
            2,
            SINCE,
            failure.getOriginalMessage(),
            ApplicationFailures.unreachableServer(failure));
    var status =
        new RunStatus(
            OperationKind.RESTORE, "vol0", "planning", null, null, null, null, null, null, null);

    assertThat(RunFollower.waitReason(Optional.of(status), List.of(planning)))
        .map(RunWaitReason::text)
        .hasValue("a0 since 2026-11-21T02:13:07Z: it does not answer (attempt 2)");
    assertThat(RunFollower.waitReason(Optional.of(status), List.of())).isEmpty();
    assertThat(RunFollower.waitReason(Optional.empty(), List.of()))
        .map(RunWaitReason::text)
        .hasValue("a worker");
  }

  /** The failure of an activity that was interrupted while it waited for this server. */
  private static ApplicationFailure failureOfFrozen(String server) {
    ServerRpc frozen =
        new ServerRpc() {
          @Override
          public Reply call(String asked, Command command) throws InterruptedException {
            throw new InterruptedException();
          }

          @Override
          public CatalogView fetchCatalog() {
            throw new AssertionError("not needed");
          }
        };
    ApplicationFailure failure =
        catchThrowableOfType(
            ApplicationFailure.class,
            () ->
                new ActivityRpcClient(frozen, Env.system())
                    .callAllowingErrorReply(server, new Command.ListVolumes()));
    assertThat(Thread.interrupted()).isTrue();
    return failure;
  }
}
