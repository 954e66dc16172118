package io.backstay.cli.volume;

import io.backstay.cli.command.Shell;
import io.backstay.cli.command.ShellCommand;
import io.backstay.workflow.standby.SwitchTargetWorkflow;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code target set}. */
@Command(
    name = "target",
    description =
        "Choose which of a volume's two storage servers is backed up. See also 'backstay"
            + " volume standby'.",
    footer = "  backstay target set vol0 s1")
public final class TargetCommands {
  private TargetCommands() {}

  public static CommandLine of(Shell shell) {
    return new CommandLine(new TargetCommands()).addSubcommand(new Set().in(shell));
  }

  @Command(
      name = "set",
      description =
          "Make a volume's standby the new target. Clients can keep writing to both storage"
              + " servers. The two copies are compared first. Then the standby sends the archive"
              + " whatever differs from the newest point. Until that transfer is complete, the old"
              + " target protects the volume. All points are kept.",
      footer = {
        "  backstay target set vol0 s1",
        "  backstay target set vol0 s1 --yes     the old target is down"
      })
  public static final class Set extends ShellCommand {
    @Parameters(index = "0", paramLabel = "NAME", description = "Name of the volume.")
    private String volume;

    @Parameters(index = "1", paramLabel = "STORAGE", description = "The new target.")
    private String storage;

    @Option(
        names = "--yes",
        description =
            "Skip the comparison: assume that the new target has the correct data, even if"
                + " the old target differs or does not answer.")
    private boolean yes;

    @Override
    public Integer call() throws Exception {
      var input = new SwitchTargetWorkflow.Input(volume, storage, yes);
      return run(input);
    }
  }
}
