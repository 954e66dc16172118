package io.backstay.cli.point;

import io.backstay.cli.command.DetachOption;
import io.backstay.cli.command.RateLimitOption;
import io.backstay.cli.command.SingleVolumeCommand;
import io.backstay.workflow.replication.SynchronizeWorkflow;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code synchronize}: sends a volume's log to an additional archive. */
@Command(
    name = "synchronize",
    description =
        "Back up a logged volume continuously to an additional archive. Missing points are"
            + " replicated first. With --stop, the archive keeps its points, and receives new ones"
            + " only through 'backstay replicate'.",
    footer = {
      "  backstay synchronize vol1 --archive a1",
      "  backstay synchronize vol1 --archive a1 --stop"
    })
public final class ShipLogToArchiveCommand extends SingleVolumeCommand {
  @Option(
      names = "--archive",
      required = true,
      paramLabel = "SERVER",
      description = "The other archive.")
  private String archive;

  @Option(names = "--stop", description = "Stop the continuous backup to this archive.")
  private boolean stop;

  @Mixin private RateLimitOption rateLimit;

  @Mixin private DetachOption detach;

  @Override
  public Integer call() throws Exception {
    var input = new SynchronizeWorkflow.Input(volume, archive, stop, rateLimit.rateText());
    return run(input, detach.waitMode());
  }
}
