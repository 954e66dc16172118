package io.backstay.cli.command;

import picocli.CommandLine.Option;

/** The {@code --yes} option. */
public final class YesOption {
  @Option(names = "--yes", description = "Do not ask for confirmation.")
  private boolean yes;

  public boolean isSet() {
    return yes;
  }
}
