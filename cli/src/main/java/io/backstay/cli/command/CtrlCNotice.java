package io.backstay.cli.command;

import io.backstay.cli.terminal.Output;
import io.backstay.client.connection.CommandError;

/** Prints a message on Ctrl-C while a command follows a run. The JVM then exits with code 130. */
final class CtrlCNotice {
  private CtrlCNotice() {}

  /** The run continues; the message explains how to reattach to it. */
  static ShutdownHook onInterrupt(Output output, String workflowId) {
    return new ShutdownHook("detach", () -> print(output, workflowId));
  }

  private static void print(Output output, String workflowId) {
    CommandError detached =
        new CommandError(
            "detached",
            CommandError.EXIT_DETACHED,
            "detached; the run continues",
            "follow " + workflowId,
            "interrupted",
            "backstay run wait " + workflowId);
    if (output.format().isMachineReadable())
      output.printMessage(Output.compactJson(new CommandError.JsonEnvelope(detached)));
    else
      output.printMessage(
          "\nbackstay: detached; %s continues; to follow it: %s"
              .formatted(workflowId, detached.next()));
  }
}
