package io.backstay.cli.volume;

import io.backstay.cli.command.CliCommand;
import io.backstay.cli.command.CliContext;
import io.backstay.cli.command.ServerPathConverter;
import io.backstay.cli.command.SingleVolumeCommand;
import io.backstay.workflow.standby.ChangeStandbyWorkflow;
import io.backstay.workflow.standby.SwitchTargetWorkflow;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code volume standby add | remove | promote}. */
@Command(
    name = "standby",
    description =
        "Manage a second storage server for a logged volume. Your software RAID 1 writes to"
            + " both servers. One of them, called the target, sends its log to the archives. See"
            + " 'backstay volume standby promote'.",
    footer = "  backstay volume standby add vol0 --server s1")
public final class StandbyServerCommands {
  private StandbyServerCommands() {}

  static CommandLine of(CliContext cliContext) {
    return new CommandLine(new StandbyServerCommands())
        .addSubcommand(new Add().bindContext(cliContext))
        .addSubcommand(new Remove().bindContext(cliContext))
        .addSubcommand(new Promote().bindContext(cliContext));
  }

  private abstract static class StandbyChangeCommand extends SingleVolumeCommand {
    @Option(
        names = "--server",
        required = true,
        paramLabel = "SERVER",
        description = "The second storage server.")
    String storage;

    abstract ChangeStandbyWorkflow.Input input();

    @Override
    public Integer call() throws Exception {
      return run(input());
    }
  }

  @Command(
      name = "add",
      description =
          "Serve a volume from a second storage server as well. The new copy starts empty:"
              + " add it to your RAID 1, and the resync will fill it.",
      footer = {
        "  backstay volume standby add vol0 --server s1",
        "  backstay volume standby add vol0 --server s1 --device /dev/sdb"
      })
  static final class Add extends StandbyChangeCommand {
    @Option(
        names = "--device",
        paramLabel = "PATH",
        converter = ServerPathConverter.class,
        description =
            "File or block device for the data, on the second storage server's host. Default:"
                + " Backstay creates a file.")
    private String device;

    @Override
    ChangeStandbyWorkflow.Input input() {
      return new ChangeStandbyWorkflow.Input(volume, storage, device, null, null);
    }
  }

  @Command(
      name = "remove",
      description =
          "Stop serving a volume from its second storage server. The data on that server is"
              + " kept, but the log is deleted. Disconnect that server's clients first.",
      footer = {
        "  backstay volume standby remove vol0 --server s1",
        "  backstay volume standby remove vol0 --server s1 --gone     s1 will never come back"
      })
  static final class Remove extends StandbyChangeCommand {
    @Option(
        names = "--gone",
        description = "Remove a permanently lost server without contacting it.")
    private boolean gone;

    @Override
    ChangeStandbyWorkflow.Input input() {
      return new ChangeStandbyWorkflow.Input(volume, storage, null, true, gone ? true : null);
    }
  }

  @Command(
      name = "promote",
      description =
          "Make a volume's standby the new target. Clients can keep writing to both storage"
              + " servers. The two copies are compared first. Then the standby sends the archive"
              + " whatever differs from the newest point. Until that transfer is complete, the old"
              + " target protects the volume. All points are kept.",
      footer = {
        "  backstay volume standby promote vol0 s1",
        "  backstay volume standby promote vol0 s1 --yes     the old target is down"
      })
  static final class Promote extends CliCommand {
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
