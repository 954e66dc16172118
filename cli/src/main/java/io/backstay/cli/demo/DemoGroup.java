package io.backstay.cli.demo;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.cli.harness.ScratchGroup;
import io.backstay.client.GroupClient;
import io.backstay.device.Tools;
import io.backstay.host.group.GroupFile;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.seam.Time;

/** The running group of the demo. All parts of the demo send their commands through it. */
record DemoGroup(
    ScratchGroup group,
    DemoDirectory place,
    Narration narration,
    Tools tools,
    GroupClient client,
    GroupFile file) {
  /** The archive for backups. The other archive receives copies. */
  static final String ARCHIVE = "a0";

  Time time() {
    return group.time();
  }

  void show(String... arguments) {
    narration.step("$ backstay " + String.join(" ", arguments));
  }

  /**
   * Prints a command, runs it in this process, and returns its JSON output.
   *
   * @throws RefusedException if its exit code is not 0
   */
  JsonNode command(String... arguments) throws RefusedException {
    show(arguments);
    return answer(arguments);
  }

  /** Like {@link #command}, but prints nothing. For commands that are repeated. */
  JsonNode answer(String... arguments) throws RefusedException {
    return group.succeed(arguments);
  }

  static RefusedException differs(String message, String expected, String found) {
    return new RefusedException(
        Refusal.of(RefusalCode.VERIFICATION_FAILED, message)
            .attempted("the demo")
            .found("expected %s, found %s".formatted(expected, found)));
  }
}
