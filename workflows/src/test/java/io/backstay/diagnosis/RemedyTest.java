package io.backstay.diagnosis;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.Test;

/** Commands for another host (rule N7). */
class RemedyTest {
  @Test
  void aCommandThatMustRunOnTheFirstHostIsShownWithSsh() {
    Remedy kick =
        Remedy.lossless(
            RemedyKind.RESTART,
            new RemedyStep.Kick("vol0"),
            new RemedyStep.StartServers(List.of()));
    assertThat(kick.forRemoteHost("h1").command())
        .isEqualTo("ssh h1 backstay kick vol0 && backstay up");
  }

  @Test
  void quotedArgumentsReachTheOtherHostAsOneWord() {
    RemedyStep ended = new RemedyStep.TerminateRun("full-backup/my vol");
    assertThat(new RemedyStep.OnOtherHost("h1", ended).command())
        .isEqualTo("ssh h1 \"%s\"".formatted(ended.command()))
        .contains("'full-backup/my vol'");
  }

  /** An interactive shell expands "!" even between double quotes. */
  @Test
  void aCommandForAnotherHostIsSafeFromHistoryExpansion() {
    assertThat(new RemedyStep.TerminateRun("a!!").onHost("h2").command())
        .isEqualTo("ssh h2 'backstay temporal workflow terminate --workflow-id '\\''a!!'\\'''");
  }
}
