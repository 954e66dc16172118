package io.backstay.cli.point;

import io.backstay.cli.command.RunPrinter;
import io.backstay.cli.command.VolumeCommand;
import io.backstay.workflow.replication.SynchronizeWorkflow;
import picocli.CommandLine.Command;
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
public final class SynchronizeCommand extends VolumeCommand {
  @Option(
      names = "--archive",
      required = true,
      paramLabel = "SERVER",
      description = "The other archive.")
  private String archive;

  @Option(names = "--stop", description = "Stop the continuous backup to this archive.")
  private boolean stop;

  @Option(
      names = "--rate-limit",
      paramLabel = "RATE",
      description =
          "Maximum rate of the replication: 100MiB/s, 20MB/s, or a number of bytes per second.")
  private String rateLimit;

  @Option(names = "--detach", description = "Start the run and return immediately.")
  private boolean detach;

  @Override
  public Integer call() throws Exception {
    var input = new SynchronizeWorkflow.Input(volume, archive, stop, rateLimit);
    return run(input, RunPrinter.Stay.of(detach));
  }
}
