package io.backstay.command;

import io.backstay.policy.Turns;
import io.backstay.workflow.ForEachVolume;
import java.util.Optional;
import picocli.CommandLine.Option;

/** The option {@code --at-once} of commands that start runs for many volumes (rule G9). */
public final class AtOnce {
  @Option(
      names = "--at-once",
      paramLabel = "N",
      description =
          "How many volumes each storage works on at the same time; each archive, for runs that"
              + " need no storage. The disks of a VM count as one. Runs that are waiting do not"
              + " count. Default: "
              + Turns.AT_ONCE_DEFAULT
              + ".")
  private Integer number;

  /** Empty for the default. */
  public Optional<Integer> number() {
    if (number != null && (number < 1 || number > ForEachVolume.Input.AT_ONCE_MAX))
      throw new IllegalArgumentException(
          "--at-once is a number from 1 to %d, not %d"
              .formatted(ForEachVolume.Input.AT_ONCE_MAX, number));
    return Optional.ofNullable(number);
  }
}
