package io.backstay.cli.point;

import io.backstay.cli.command.CliCommand;
import io.backstay.cli.command.CliContext;
import io.backstay.cli.command.RunPrinter;
import io.backstay.workflow.batch.ForEachVolumeWorkflow;
import io.backstay.workflow.placement.ChangePrimaryWorkflow;
import java.util.List;
import java.util.Map;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code replica promote}. */
@Command(
    name = "replica",
    description =
        "Choose the primary archive of a volume. Restores and backups use that archive by default.",
    footer = "  backstay replica promote vol1 a1")
public final class ReplicaCommands {
  private ReplicaCommands() {}

  public static CommandLine createCommandLine(CliContext cliContext) {
    return new CommandLine(new ReplicaCommands())
        .addSubcommand(new Promote().bindContext(cliContext));
  }

  @Command(
      name = "promote",
      description =
          "Make another archive the primary, even if the current primary is down. Clients and"
              + " servers continue without a restart. The new primary must have an up-to-date copy"
              + " of the volume: see 'backstay synchronize' and 'backstay replicate'.",
      footer = {
        "  backstay replica promote vol1 a1",
        "  backstay replica promote --all a1                 each volume that has a copy there",
        "  backstay replica promote vol1 a1 --accept-gap     a1 lacks the newest points"
      })
  public static final class Promote extends CliCommand {
    @Parameters(
        arity = "1..2",
        paramLabel = "NAME ARCHIVE",
        description =
            "The volume name, followed by the new primary archive. With --all, specify only"
                + " the archive.")
    private List<String> names;

    @Option(
        names = "--all",
        description =
            "Switch all volumes with a copy on the new primary, a few at a time. If a volume"
                + " fails, the others continue.")
    private boolean all;

    @Option(
        names = "--accept-gap",
        description =
            "Switch even if the new primary lacks points that another archive has. No points"
                + " are deleted.")
    private boolean acceptGap;

    @Override
    public Integer call() throws Exception {
      if (names.size() != (all ? 1 : 2))
        throw new IllegalArgumentException(
            "specify a volume and an archive (backstay replica promote vol1 a1), or --all and an"
                + " archive (backstay replica promote --all a1)");
      String archive = names.getLast();
      if (!all) return run(new ChangePrimaryWorkflow.Input(names.getFirst(), archive, acceptGap));
      var input =
          new ForEachVolumeWorkflow.Input(
              "*", "ChangePrimary", Map.of("to", archive, "acceptGap", acceptGap));
      print(
          new RunPrinter(cliContext).follow(cliContext.client().runs().start(input)),
          run -> archive + " is the primary archive of " + String.join(", ", run.result().done()));
      return 0;
    }
  }
}
