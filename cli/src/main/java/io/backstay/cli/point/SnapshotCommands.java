package io.backstay.cli.point;

import io.backstay.cli.command.CliCommand;
import io.backstay.cli.command.CliContext;
import io.backstay.cli.command.SingleVolumeCommand;
import io.backstay.cli.terminal.PartialResultWarning;
import io.backstay.client.point.PointClient;
import io.backstay.platform.Env;
import io.backstay.workflow.backup.MultiVolumeSnapshotWorkflow;
import io.backstay.workflow.backup.SnapshotWorkflow;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.List;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code snapshot take | enable | disable}. */
@Command(
    name = "snapshot",
    description = "Take and manage snapshots of logged volumes.",
    footer = "  backstay snapshot take vol0 --label before-upgrade")
public final class SnapshotCommands {
  private SnapshotCommands() {}

  public static CommandLine createCommandLine(CliContext cliContext) {
    return new CommandLine(new SnapshotCommands())
        .addSubcommand(new Take().bindContext(cliContext))
        .addSubcommand(new ProtectFromMerge().bindContext(cliContext))
        .addSubcommand(new AllowMerge().bindContext(cliContext));
  }

  @Command(
      name = "take",
      description =
          "Take a snapshot of logged volumes. The snapshot contains all previously"
              + " acknowledged writes. Several volumes are captured at the same instant; their"
              + " writes wait meanwhile, for at most a second. The command returns when an archive"
              + " can restore the snapshot. Merges keep snapshots.",
      footer = {
        "  backstay snapshot take vol0 --label before-upgrade",
        "  backstay snapshot take db-data db-wal --label before-upgrade"
      })
  public static final class Take extends CliCommand {
    private static final DateTimeFormatter MOMENT =
        DateTimeFormatter.ofPattern("uuuuMMdd'T'HHmmss'Z'").withZone(ZoneOffset.UTC);

    @Parameters(paramLabel = "NAME", arity = "1..*", description = "Names of the volumes.")
    private List<String> volumes;

    @Option(
        names = "--label",
        paramLabel = "L",
        description = "Label of the snapshot. Several snapshots may have the same label.")
    private String label;

    @Option(
        names = "--no-wait",
        description =
            "Return as soon as the snapshot is taken, without waiting for it to reach an archive.")
    private boolean noWait;

    @Override
    public Integer call() throws Exception {
      String names = String.join(",", volumes);
      String request = newRequestId(cliContext.env());
      return run(
          names.contains(",")
              ? new MultiVolumeSnapshotWorkflow.Input(names, label, !noWait, request)
              : new SnapshotWorkflow.Input(names, label, !noWait, request));
    }

    /** A unique id, because attaching to an earlier run would yield an older snapshot. */
    static String newRequestId(Env env) {
      return "%s-%08x".formatted(MOMENT.format(env.now()), env.random().nextInt());
    }
  }

  /** Base class of the commands that protect a point from merges or remove that protection. */
  private abstract static sealed class MergeProtectionCommand extends SingleVolumeCommand {

    @Option(
        names = "--gid",
        required = true,
        paramLabel = "G",
        description = "Generation id of the point.")
    private long gid;

    @Option(
        names = "--archive",
        paramLabel = "SERVER",
        description =
            "Apply only to this archive. Default: all archives that store the" + " volume.")
    private String archive;

    abstract boolean isExplicit();

    @Override
    public Integer call() throws Exception {
      PointClient.MergeProtectionResult keepResult =
          print(
              cliContext.client().points().setMergeProtection(volume, gid, isExplicit(), archive),
              MergeProtectionCommand::text);
      String attempted =
          "%s snapshot %d of %s".formatted(isExplicit() ? "enable" : "disable", gid, volume);
      return PartialResultWarning.reportFailedServers(
          cliContext.output(), keepResult.notDone(), attempted);
    }

    private static String text(PointClient.MergeProtectionResult keepResult) {
      return "%s: point %d on %s is %s by merges"
          .formatted(
              keepResult.volume(),
              keepResult.gid(),
              String.join(", ", keepResult.archives()),
              keepResult.kept() ? "kept" : "not kept");
    }
  }

  @Command(
      name = "enable",
      description = "Treat a point as a snapshot, so that merges keep it.",
      footer = "  backstay snapshot enable vol0 --gid 7")
  static final class ProtectFromMerge extends MergeProtectionCommand {

    @Override
    boolean isExplicit() {
      return true;
    }
  }

  @Command(
      name = "disable",
      description =
          "Allow merges to remove a snapshot. The snapshot remains until the next" + " merge.",
      footer = "  backstay snapshot disable vol0 --gid 7")
  static final class AllowMerge extends MergeProtectionCommand {

    @Override
    boolean isExplicit() {
      return false;
    }
  }
}
