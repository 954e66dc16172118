package io.backstay.cli.point;

import io.backstay.cli.command.RunPrinter;
import io.backstay.cli.command.Shell;
import io.backstay.cli.command.ShellCommand;
import io.backstay.client.schedule.RetentionClient;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code retain NAME} and {@code retain set NAME}. */
@Command(
    name = "retain",
    description =
        "Remove the points that a volume's retention policy does not keep. With --dry-run,"
            + " list the points that would be removed and show why the others are kept, without"
            + " changing anything.",
    footer = {
      "  backstay retain set vol0 --keep-last 10 --keep-daily 14 --keep-monthly 12",
      "  backstay retain vol0 --dry-run"
    })
public final class RetentionCommands extends ShellCommand {
  private static final String NOTHING =
      "nothing to remove: the volume has no policy or no points on this archive; for"
          + " examples, see: backstay retain set --help";

  @Parameters(paramLabel = "NAME", arity = "0..1", description = "Name of the volume.")
  private String volume;

  @Option(names = "--archive", paramLabel = "SERVER", description = PointOptions.COPY)
  private String archive;

  @Option(
      names = "--dry-run",
      description =
          "Show which points would be removed, and why the others are kept. Changes" + " nothing.")
  private boolean dryRun;

  @Option(names = "--list-from", paramLabel = "G", description = RemovalText.LIST_FROM)
  private long listFrom;

  public static CommandLine of(Shell shell) {
    return new CommandLine(new RetentionCommands().in(shell))
        .addSubcommand(new SetRetentionCommand().in(shell));
  }

  @Override
  public Integer call() throws Exception {
    if (volume == null)
      throw new IllegalArgumentException(
          "specify a volume, for example: backstay retain vol0 --dry-run");
    RetentionClient retention = shell.client().retention();
    if (!dryRun)
      return new RunPrinter(shell).print(retention.apply(volume, archive), RunPrinter.Stay.FOLLOW);
    print(
        retention.preview(volume, archive, listFrom),
        preview -> preview.summary().hasNoPoints() ? NOTHING : new RemovalText(preview).table());
    return 0;
  }
}
