package io.backstay.cli.command;

import io.backstay.client.schedule.ScheduleSpec;
import io.backstay.policy.PerServerRunLimiter;
import java.util.Optional;
import picocli.CommandLine.Option;

/** The {@code --at-once} option, for commands that start runs on many volumes. */
public final class ConcurrencyOption {
  @Option(
      names = "--at-once",
      paramLabel = "N",
      description =
          "Maximum number of volumes that each storage server processes at once. For runs"
              + " that do not involve a storage server, the limit applies to each archive. The"
              + " disks of a VM count as one volume. Waiting runs do not count. Default: "
              + PerServerRunLimiter.CONCURRENCY_DEFAULT
              + ".")
  private Integer limit;

  /** Empty if the option was not given. */
  public Optional<Integer> limit() {
    ScheduleSpec.requireValidConcurrency(limit);
    return Optional.ofNullable(limit);
  }
}
