package io.backstay.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.host.group.ProcessLauncher;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/** If the output of a command is lost, a script must be able to notice it. */
class LostOutputIT {
  private record CommandResult(int exit, String err) {}

  /** Runs a command in a shell, which redirects the output. */
  private static CommandResult backstay(String arguments) throws Exception {
    List<String> line = new ArrayList<>(List.of("bash", "-c"));
    line.add("set -o pipefail; \"$@\" " + arguments);
    line.add("bash");
    line.addAll(ProcessLauncher.fromCurrentProcess().baseCommand());
    Process process =
        new ProcessBuilder(line).redirectOutput(ProcessBuilder.Redirect.DISCARD).start();
    String err = new String(process.getErrorStream().readAllBytes(), StandardCharsets.UTF_8);
    return new CommandResult(process.waitFor(), err);
  }

  @Test
  void aFullDiskIsAnError() throws Exception {
    for (String command : List.of("tool completion", "volume --help", "--version")) {
      CommandResult commandResult = backstay(command + " >/dev/full");
      assertThat(commandResult.exit()).as(command).isEqualTo(1);
      assertThat(commandResult.err())
          .contains("the output could not be written", "backstay " + command);
    }
  }

  @Test
  void aClosedPipeCausesNoErrorMessage() throws Exception {
    CommandResult commandResult = backstay("tool completion | head -c 1");
    assertThat(commandResult.exit()).isEqualTo(141);
    assertThat(commandResult.err()).isEmpty();
  }
}
