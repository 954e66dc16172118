package io.backstay.cli.point;

import io.backstay.cli.command.RunPrinter;
import picocli.CommandLine.Option;

final class BackupOptions {
  @Option(names = "--detach", description = "Start the run and return immediately.")
  private boolean detach;

  @Option(
      names = "--rate-limit",
      paramLabel = "RATE",
      description = "Maximum rate: 100MiB/s, 20MB/s, or a number of bytes per second.")
  String rateLimit;

  @Option(names = "--archive", paramLabel = "SERVER", description = PointOptions.ARCHIVE)
  String archive;

  RunPrinter.Stay stay() {
    return RunPrinter.Stay.of(detach);
  }
}
