package io.backstay.cli.command;

import picocli.CommandLine.Option;

/** The {@code --detach} option. */
public final class DetachOption {
  @Option(
      names = "--detach",
      description = "Return immediately, without waiting for the run to end.")
  private boolean detach;

  public boolean isSet() {
    return detach;
  }

  public RunPrinter.WaitMode waitMode() {
    return detach ? RunPrinter.WaitMode.DETACH : RunPrinter.WaitMode.FOLLOW;
  }
}
