package io.backstay.device;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import org.junit.jupiter.api.Test;

class ProgramRunnerIT {
  private final ProgramRunner programRunner = new ProgramRunner(System.getenv("PATH"));

  /** The demo may be started in a directory that only root can enter, such as /root. */
  @Test
  void programsThatRunAsAnotherUserStartInTheRootDirectory() throws Exception {
    assertThat(programRunner.run("pwd")).isEqualTo("/");
    Process started = programRunner.start("pwd");
    assertThat(started.inputReader().readLine()).isEqualTo("/");
  }

  @Test
  void warningsAreNotPartOfTheOutput() throws Exception {
    assertThat(programRunner.run("sh", "-c", "echo beware >&2; echo 42")).isEqualTo("42");
  }

  @Test
  void theErrorIncludesTheProgramsFailureMessage() {
    assertThatThrownBy(() -> programRunner.run("sh", "-c", "echo no such disk >&2; exit 3"))
        .isInstanceOf(IOException.class)
        .hasMessageContaining("ended with 3: no such disk");
  }
}
