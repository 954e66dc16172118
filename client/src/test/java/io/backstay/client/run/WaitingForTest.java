package io.backstay.client.run;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import io.backstay.activity.RefusalFailure;
import io.backstay.activity.ServerCalls;
import io.backstay.client.connection.WaitingFor;
import io.backstay.model.OperationKind;
import io.backstay.model.Waiting;
import io.backstay.seam.Time;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.Servers;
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
class WaitingForTest {
  private static final Instant SINCE = Instant.parse("2026-11-21T02:13:07Z");

  @Test
  void anUnreachableServerIsNamedWithTimeAndCause() {
    assertThat(WaitingFor.of(new Waiting(Optional.of("a0"), SINCE, "connection refused")).text())
        .isEqualTo("a0 since 2026-11-21T02:13:07Z: connection refused");
    assertThat(
            WaitingFor.answerOf(
                    "a0",
                    new UnreachableException(
                        "a0", "no route", new IOException("cannot connect to h:1")))
                .text())
        .isEqualTo("a0: no route");
  }

  @Test
  void anyOtherCauseIsShownOnOneLine() {
    assertThat(WaitingFor.of(new Waiting(Optional.empty(), SINCE, "no space\n  at a0")).text())
        .isEqualTo("the server since 2026-11-21T02:13:07Z: no space at a0");
    assertThat(
            WaitingFor.of(
                    new RunDescription.Waiting("Reserve", 2, SINCE, "no answer", Optional.empty()))
                .text())
        .isEqualTo("Reserve since 2026-11-21T02:13:07Z: no answer (attempt 2)");
  }

  @Test
  void aPlanThatWaitsForAFrozenArchiveNamesIt() {
    ApplicationFailure failure = failureOfFrozen("a0");
    var planning =
        new RunDescription.Waiting(
            "PlanRestore",
            2,
            SINCE,
            failure.getOriginalMessage(),
            RefusalFailure.unanswered(failure));
    var status =
        new RunStatus(
            OperationKind.RESTORE, "vol0", "planning", null, null, null, null, null, null, null);

    assertThat(RunFollower.trouble(Optional.of(status), List.of(planning)))
        .map(WaitingFor::text)
        .hasValue("a0 since 2026-11-21T02:13:07Z: it does not answer (attempt 2)");
    assertThat(RunFollower.trouble(Optional.of(status), List.of())).isEmpty();
    assertThat(RunFollower.trouble(Optional.empty(), List.of()))
        .map(WaitingFor::text)
        .hasValue("a worker");
  }

  /** The failure of an activity that was interrupted while it waited for this server. */
  private static ApplicationFailure failureOfFrozen(String server) {
    Servers frozen =
        new Servers() {
          @Override
          public Reply call(String asked, Command command) throws InterruptedException {
            throw new InterruptedException();
          }

          @Override
          public CatalogView catalog() {
            throw new AssertionError("not needed");
          }
        };
    ApplicationFailure failure =
        catchThrowableOfType(
            ApplicationFailure.class,
            () -> new ServerCalls(frozen, Time.system()).asked(server, new Command.ListVolumes()));
    assertThat(Thread.interrupted()).isTrue();
    return failure;
  }
}
