package io.backstay.cli.command;

import io.backstay.cli.terminal.Output;
import io.backstay.client.connection.Failure;

/** Prints a message on Ctrl-C while a command follows a run. The JVM then exits with code 130. */
final class Detach {
  private Detach() {}

  /** The run continues; the message explains how to reattach to it. */
  static AtExit onInterrupt(Output output, String workflowId) {
    return new AtExit("detach", () -> say(output, workflowId));
  }

  private static void say(Output output, String workflowId) {
    Failure detached =
        new Failure(
            "detached",
            Failure.EXIT_DETACHED,
            "detached; the run continues",
            "follow " + workflowId,
            "interrupted",
            "backstay run wait " + workflowId);
    if (output.format().forMachines()) output.say(Output.line(new Failure.Report(detached)));
    else
      output.say(
          "\nbackstay: detached; %s continues; to follow it: %s"
              .formatted(workflowId, detached.next()));
  }
}
