package io.backstay.cli.command;

import picocli.CommandLine.Option;

/** The {@code --archive} option. */
public final class ArchiveOption {
  @Option(
      names = "--archive",
      paramLabel = "SERVER",
      description = "Use this archive instead of the primary archive.")
  private String name;

  /** Null if the option was not given. */
  public String name() {
    return name;
  }
}
