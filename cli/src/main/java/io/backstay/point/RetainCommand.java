package io.backstay.point;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.backstay.command.GroupConnection;
import io.backstay.command.RunStarter;
import io.backstay.command.SharedRetentions;
import io.backstay.command.Shell;
import io.backstay.command.VolumeCommand;
import io.backstay.command.VolumeRecords;
import io.backstay.group.GroupFile;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.RetentionPolicy;
import io.backstay.terminal.DailyTime;
import io.backstay.terminal.ResultText;
import io.backstay.wire.Command.PlanRetention;
import io.backstay.wire.Servers;
import io.backstay.worker.CatalogSchedules;
import io.backstay.workflow.Grants;
import io.backstay.workflow.Retain;
import io.backstay.workflow.SetRetention;
import io.backstay.workflow.Span;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code retain NAME} and {@code retain set NAME}. */
@Command(
    name = "retain",
    description =
        "Remove the points of a volume that its retention policy does not keep. With "
            + "--dry-run, list the points that would go and why the others stay, and change "
            + "nothing.",
    footer = {
      "  backstay retain set vol0 --keep-last 10 --keep-daily 14 --keep-monthly 12",
      "  backstay retain vol0 --dry-run"
    })
public final class RetainCommand implements Callable<Integer> {
  private static final String NOTHING =
      "nothing to remove: the volume has no policy or no points at this archive; backstay retain set --help shows examples";

  private final Shell shell;

  @Parameters(paramLabel = "NAME", arity = "0..1", description = "Name of the volume.")
  private String volume;

  @Option(
      names = "--archive",
      paramLabel = "SERVER",
      description = "Use this archive instead of the primary one.")
  private String archive;

  @Option(
      names = "--dry-run",
      description = "Show which points would be removed, and why the others stay. Changes nothing.")
  private boolean dryRun;

  @Option(names = "--list-from", paramLabel = "G", description = RemovalPreview.LIST_FROM)
  private long listFrom;

  private RetainCommand(Shell shell) {
    this.shell = shell;
  }

  public static CommandLine of(Shell shell) {
    return new CommandLine(new RetainCommand(shell)).addSubcommand(new Set().in(shell));
  }

  @Override
  public Integer call() throws Exception {
    if (volume == null)
      throw new IllegalArgumentException("name a volume: backstay retain vol0 --dry-run");
    GroupFile group = shell.group();
    try (GroupConnection connection = new GroupConnection(shell.layout(), shell.time())) {
      Servers servers = connection.servers(group);
      ProtectionRecord record = VolumeRecords.find(servers, volume);
      String at = ArchivePoints.of(servers, record, archive).archive();
      Optional<String> shared =
          SharedRetentions.grant(new CatalogSchedules(servers).all(), record, at);
      if (!dryRun)
        return new RunStarter(shell, connection, group)
            .run(
                new Retain.Input(volume, archive, shared.orElse(null)),
                RunStarter.Stay.FOLLOW,
                RetainCommand::text);
      Optional<RetentionPolicy> policy =
          shared.flatMap(Grants::decode).map(signed -> SharedRetentions.read(signed).policy());
      PlanRetention plan = new PlanRetention(volume, Optional.empty(), policy, listFrom);
      RemovalPreview preview = RemovalPreview.ask(servers, volume, at, plan);
      shell
          .output()
          .object(preview, () -> preview.summary().hasNoPoints() ? NOTHING : preview.table());
      return 0;
    }
  }

  public static String text(ObjectNode result) {
    return ResultText.of(
        result, "{volume}: {removed} points removed at {archive}, {kept} are left");
  }

  @Command(
      name = "set",
      description =
          "Set the retention policy of a volume: which of its points an archive keeps. A "
              + "point stays if at least one option keeps it. Labelled snapshots, points in use, "
              + "the newest point and the first one of each of the last 7 days always stay.",
      footer = {
        "  backstay retain set vol0 --keep-within 2d --keep-hourly 48 --keep-daily 14"
            + " --keep-monthly 12",
        "  backstay retain set vol0 --keep-daily 14 --lock 30d",
        "  backstay retain set vol0 --keep-all"
      })
  public static final class Set extends VolumeCommand {
    @Option(
        names = "--archive",
        paramLabel = "SERVER",
        description = "Use this archive instead of the primary one.")
    private String archive;

    @Option(names = "--keep-last", paramLabel = "N", description = "The newest N points.")
    private int last;

    @Option(
        names = "--keep-within",
        paramLabel = "TIME",
        description =
            "All points that are at most this much older than the newest one, such as 2d.")
    private String within;

    @Option(
        names = "--keep-hourly",
        paramLabel = "N",
        description = "The newest point of each of the last N hours that have points.")
    private int hourly;

    @Option(
        names = "--keep-daily",
        paramLabel = "N",
        description = "The newest point of each of the last N days that have points.")
    private int daily;

    @Option(
        names = "--keep-weekly",
        paramLabel = "N",
        description = "The newest point of each of the last N weeks that have points.")
    private int weekly;

    @Option(
        names = "--keep-monthly",
        paramLabel = "N",
        description = "The newest point of each of the last N months that have points.")
    private int monthly;

    @Option(
        names = "--keep-yearly",
        paramLabel = "N",
        description = "The newest point of each of the last N years that have points.")
    private int yearly;

    @Option(names = "--keep-all", description = "All points, as without a policy.")
    private boolean all;

    @Option(
        names = "--lock",
        paramLabel = "TIME",
        description =
            "Protect points for this long, such as 30d: labelled snapshots, and points that "
                + "--keep-hourly to --keep-yearly keep. Nobody can remove them earlier, or end the "
                + "protection of existing points.")
    private String lock;

    @Option(
        names = "--time-zone",
        paramLabel = "ZONE",
        description =
            "Time zone in which days begin, such as Europe/Berlin. Default: that of this "
                + "machine.")
    private String zone;

    @Override
    public Integer call() throws Exception {
      RetentionPolicy policy = all ? null : policy();
      return RunStarter.start(
          shell,
          new SetRetention.Input(volume, archive, policy),
          RunStarter.Stay.FOLLOW,
          Set::text);
    }

    private RetentionPolicy policy() {
      return new RetentionPolicy(
          last,
          within == null ? Duration.ZERO : Span.parse(within),
          hourly,
          daily,
          weekly,
          monthly,
          yearly,
          DailyTime.zone(zone),
          lock == null ? Duration.ZERO : Span.parse(lock));
    }

    public static String text(ObjectNode result) {
      return ResultText.of(
          result,
          "{volume}: {archive} has the new policy; what a policy before it keeps stays for 7 more"
              + " days; 'backstay retain {volume} --archive {archive} --dry-run' shows it");
    }
  }
}
