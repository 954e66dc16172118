package io.backstay.cli.command;

import picocli.CommandLine.Option;

/** The {@code --dry-run} option. */
public final class DryRunOption {
  @Option(names = "--dry-run", description = "Show what the command would do. Changes nothing.")
  private boolean dryRun;

  public boolean isSet() {
    return dryRun;
  }
}
