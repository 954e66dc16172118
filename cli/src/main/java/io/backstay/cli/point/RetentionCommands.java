package io.backstay.cli.point;

import io.backstay.cli.command.ArchiveOrBucketOption;
import io.backstay.cli.command.CliContext;
import io.backstay.cli.command.DryRunOption;
import io.backstay.cli.command.RunPrinter;
import io.backstay.cli.command.SingleVolumeCommand;
import io.backstay.client.schedule.RetentionClient;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code retention set | apply}. */
@Command(
    name = "retention",
    description = "Choose which points are kept, and remove the others.",
    footer = {
      "  backstay retention set vol0 --keep-last 10 --keep-daily 14 --keep-monthly 12",
      "  backstay retention apply vol0 --dry-run"
    })
public final class RetentionCommands {
  private RetentionCommands() {}

  public static CommandLine createCommandLine(CliContext cliContext) {
    return new CommandLine(new RetentionCommands())
        .addSubcommand(new SetRetentionCommand().bindContext(cliContext))
        .addSubcommand(new Apply().bindContext(cliContext));
  }

  @Command(
      name = "apply",
      description =
          "Remove the points that a volume's retention policy does not keep. With --dry-run,"
              + " list the points that would be removed and show why the others are kept, without"
              + " changing anything.",
      footer = {"  backstay retention apply vol0 --dry-run"})
  static final class Apply extends SingleVolumeCommand {
    private static final String NOTHING =
        "nothing to remove: the volume has no policy or no points on this archive; for"
            + " examples, see: backstay retention set --help";

    @Mixin private ArchiveOrBucketOption archive;

    @Mixin private DryRunOption dryRun;

    @Option(names = "--list-from", paramLabel = "G", description = RemovalFormatter.LIST_FROM)
    private long listFrom;

    @Override
    public Integer call() throws Exception {

      RetentionClient retention = cliContext.client().retention();
      if (!dryRun.isSet())
        return new RunPrinter(cliContext)
            .print(retention.startPruning(volume, archive.name()), RunPrinter.WaitMode.FOLLOW);
      print(
          retention.preview(volume, archive.name(), listFrom),
          preview ->
              preview.summary().evaluatedNoPoints()
                  ? NOTHING
                  : new RemovalFormatter(preview).table());
      return 0;
    }
  }
}
