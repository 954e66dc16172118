package io.backstay.cli.point;

import io.backstay.cli.command.RunPrinter;
import io.backstay.cli.command.VolumeCommand;
import io.backstay.workflow.recovery.HealWorkflow;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code heal}: replaces damaged data of an archive. */
@Command(
    name = "heal",
    description =
        "Find damaged data in an archive's copy of a volume, and repair it from another"
            + " archive's intact copy. All points are kept. Exit code 9: some data is still"
            + " damaged.",
    footer = "  backstay heal vol0 --archive a0")
public final class HealCommand extends VolumeCommand {
  @Option(
      names = "--archive",
      paramLabel = "SERVER",
      description = "The archive with the damaged data. Default: the primary archive.")
  private String archive;

  @Option(
      names = "--from",
      paramLabel = "SERVER",
      description =
          "The archive with the intact data. Default: any other archive that stores the volume.")
  private String from;

  @Option(names = "--detach", description = "Start the run and return immediately.")
  private boolean detach;

  @Override
  public Integer call() throws Exception {
    return run(new HealWorkflow.Input(volume, archive, from), RunPrinter.Stay.of(detach));
  }
}
