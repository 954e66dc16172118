package io.backstay.cli.command;

import io.backstay.policy.Turns;
import io.backstay.workflow.batch.ForEachVolumeWorkflow;
import java.util.Optional;
import picocli.CommandLine.Option;

/** The {@code --at-once} option, for commands that start runs on many volumes (rule G9). */
public final class AtOnce {
  @Option(
      names = "--at-once",
      paramLabel = "N",
      description =
          "Maximum number of volumes that each storage server processes at once. For runs"
              + " that do not involve a storage server, the limit applies to each archive. The"
              + " disks of a VM count as one volume. Waiting runs do not count. Default: "
              + Turns.AT_ONCE_DEFAULT
              + ".")
  private Integer number;

  /** Empty if the option was not given. */
  public Optional<Integer> number() {
    if (number != null && (number < 1 || number > ForEachVolumeWorkflow.Input.AT_ONCE_MAX))
      throw new IllegalArgumentException(
          "--at-once must be between 1 and %d; got %d"
              .formatted(ForEachVolumeWorkflow.Input.AT_ONCE_MAX, number));
    return Optional.ofNullable(number);
  }
}
