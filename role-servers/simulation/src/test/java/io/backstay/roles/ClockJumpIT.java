package io.backstay.roles;

import static io.backstay.roles.InMemoryGroup.MIB;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.OperationReport;
import io.backstay.model.OperationReport.State;
import io.backstay.model.Work;
import io.backstay.wire.Command;
import java.time.Duration;
import java.util.Optional;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The clock of an archive's host is changed (rule X10). */
@Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class ClockJumpIT {
  private static final String RUN = "export-of-somebody";

  private final JumpingClockEnv time = new JumpingClockEnv(AcceleratedEnv.withFactor(2));
  private final InMemoryGroup group = new InMemoryGroup(time);
  private long first;
  private int tries;

  @BeforeEach
  void begin() throws Exception {
    group.start();
    group.addVolume(MIB, 1);
    first = group.backUp("run/first", 2).gid();
    group.backUp("run/second", 2);
    group.archive.service.handle(
        InMemoryGroup.WORKER, new Command.TakeHold(RUN, "vol0", first, Duration.ofHours(24)));
  }

  @AfterEach
  void stop() {
    group.killAll();
  }

  private OperationReport delete() throws Exception {
    String nonce = "delete" + ++tries;
    group.archive.start(
        nonce,
        3,
        new Work.DeletePoint(
            first, Optional.of(InMemoryGroup.grant("delete-point", Long.toString(first), nonce))));
    return group.archive.await(nonce);
  }

  private void assertHeld() {
    assertThatThrownBy(this::delete)
        .isInstanceOfSatisfying(
            BackstayException.class, e -> assertThat(e.error().code()).isEqualTo(ErrorCode.HELD));
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 4000, -4000})
  void dataInUseIsKept(int days) throws Exception {
    time.jump(Duration.ofDays(days));
    assertHeld();
    group.archive.killAndRestart();
    assertHeld();
    group.archive.service.handle(InMemoryGroup.WORKER, new Command.ReleaseHold(RUN, "vol0"));
    assertThat(delete().state()).isEqualTo(State.DONE);
  }

  /** Rule T1. Regression test: a lock expired 15 minutes after the restart. */
  @Test
  void noHoldExpiresBecauseOfAClockJumpAndARestart() throws Exception {
    time.jump(Duration.ofDays(4000));
    group.archive.killAndRestart();
    time.advance(Duration.ofHours(1));
    assertHeld();
    time.advance(Duration.ofHours(24));
    assertThat(delete().state()).isEqualTo(State.DONE);
  }

  /** The run has ended without releasing its hold. */
  @Test
  void aHoldExpiresEvenIfTheClockWasSetBack() throws Exception {
    time.jump(Duration.ofDays(-4000));
    time.advance(Duration.ofHours(25));
    assertThat(delete().state()).isEqualTo(State.DONE);
  }
}
