package io.backstay.device;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import org.junit.jupiter.api.Test;

class ToolsIT {
  private final Tools tools = new Tools(System.getenv("PATH"));

  /** The demo may be started in a directory that only root can enter, such as /root. */
  @Test
  void programsThatRunAsAnotherUserStartInTheRootDirectory() throws Exception {
    assertThat(tools.run("pwd")).isEqualTo("/");
    Process started = tools.start("pwd");
    assertThat(started.inputReader().readLine()).isEqualTo("/");
  }

  @Test
  void warningsAreNotPartOfTheOutput() throws Exception {
    assertThat(tools.run("sh", "-c", "echo beware >&2; echo 42")).isEqualTo("42");
  }

  @Test
  void theErrorIncludesTheProgramsFailureMessage() {
    assertThatThrownBy(() -> tools.run("sh", "-c", "echo no such disk >&2; exit 3"))
        .isInstanceOf(IOException.class)
        .hasMessageContaining("ended with 3: no such disk");
  }
}
