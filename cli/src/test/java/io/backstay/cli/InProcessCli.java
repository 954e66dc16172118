package io.backstay.cli;

import io.backstay.cli.harness.CliResult;
import java.nio.file.Path;

/** Runs command lines in the process of the tests, with the same code as the executable. */
public final class InProcessCli {
  private InProcessCli() {}

  /**
   * Runs a command to completion, as in a shell without a terminal.
   *
   * @param group the directory that the command works in, unless it names another
   */
  public static CliResult run(Path group, String... arguments) {
    return new LiveGroup(group).run(arguments);
  }
}
