package io.backstay.point;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.backstay.command.GroupConnection;
import io.backstay.command.RunStarter;
import io.backstay.command.Shell;
import io.backstay.command.VolumeRecords;
import io.backstay.group.GroupFile;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.RetentionPolicy;
import io.backstay.model.ScheduleRecord;
import io.backstay.terminal.ResultText;
import io.backstay.wire.Command.PlanRetention;
import io.backstay.wire.Servers;
import io.backstay.worker.CatalogSchedules;
import io.backstay.workflow.Retain;
import io.backstay.workflow.SharedRetentions;
import java.util.List;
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
    return new CommandLine(new RetainCommand(shell))
        .addSubcommand(new SetRetentionCommand().in(shell));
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
      List<ScheduleRecord> schedules = new CatalogSchedules(servers).all();
      Optional<String> shared = SharedRetentions.grant(schedules, record, at);
      if (!dryRun)
        return new RunStarter(shell, connection, group)
            .run(
                new Retain.Input(volume, archive, shared.orElse(null)),
                RunStarter.Stay.FOLLOW,
                RetainCommand::text);
      Optional<RetentionPolicy> policy = SharedRetentions.policy(schedules, record, at);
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
}
