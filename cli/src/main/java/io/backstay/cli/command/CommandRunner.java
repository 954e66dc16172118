package io.backstay.cli.command;

/** Runs one command line in this process, as the executable would. */
public interface CommandRunner {
  /** Returns the exit code. */
  int run(CliContext cliContext, String... arguments);
}
