package io.backstay.diagnosis;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.Test;

/** Commands for another host (rule N7). */
class RemedyTest {
  @Test
  void aCommandThatMustRunOnTheFirstHostIsShownWithSsh() {
    Remedy kick = Remedy.harmless(Way.RESTART, new Step.Kick("vol0"), new Step.Up(List.of()));
    assertThat(kick.givenAt("h1").command()).isEqualTo("ssh h1 backstay kick vol0 && backstay up");
  }

  @Test
  void quotedArgumentsReachTheOtherHostAsOneWord() {
    Step ended = new Step.EndRun("full-backup/my vol");
    assertThat(new Step.OnHost("h1", ended).command())
        .isEqualTo("ssh h1 \"%s\"".formatted(ended.command()))
        .contains("'full-backup/my vol'");
  }

  /** An interactive shell expands "!" even between double quotes. */
  @Test
  void aCommandForAnotherHostIsSafeFromHistoryExpansion() {
    assertThat(new Step.EndRun("a!!").on("h2").command())
        .isEqualTo("ssh h2 'backstay temporal workflow terminate --workflow-id '\\''a!!'\\'''");
  }
}
