package io.backstay.cli.command;

import picocli.CommandLine.Option;

/** The {@code --archive} option, for commands that also work on a bucket. */
public final class ArchiveOrBucketOption {
  @Option(
      names = "--archive",
      paramLabel = "SERVER",
      description = "Use this archive or bucket instead of the primary archive.")
  private String name;

  /** Null if the option was not given. */
  public String name() {
    return name;
  }
}
