package io.backstay.cli.command;

import picocli.CommandLine.Option;

/** The {@code --rate-limit} option. */
public final class RateLimitOption {
  @Option(
      names = "--rate-limit",
      paramLabel = "RATE",
      description = "Maximum rate: 100MiB/s, 20MB/s, or a number of bytes per second.")
  private String rateText;

  /** Null if the option was not given. */
  public String rateText() {
    return rateText;
  }
}
