package io.backstay.point;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.backstay.command.GroupConnection;
import io.backstay.command.RetentionSurvey;
import io.backstay.command.RunStarter;
import io.backstay.command.VolumeCommand;
import io.backstay.command.VolumeRecords;
import io.backstay.group.GroupFile;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.RetentionPolicy;
import io.backstay.model.ScheduleRecord;
import io.backstay.policy.RetentionSchedules;
import io.backstay.terminal.DailyTime;
import io.backstay.terminal.ResultText;
import io.backstay.wire.Cbor;
import io.backstay.wire.Command.PlanRetention;
import io.backstay.wire.Servers;
import io.backstay.worker.CatalogSchedules;
import io.backstay.workflow.SetRetention;
import io.backstay.workflow.Span;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code retain set NAME}: stores a policy and makes sure that a schedule applies it (rule G4). */
@Command(
    name = "set",
    description = {
      "Set the retention policy of a volume: which of its points an archive keeps. Shows what the"
          + " policy would remove, and adds a daily schedule that removes it, starting a day later.",
      "A point stays if at least one option keeps it. Labelled snapshots, points in use, the newest"
          + " point and the first one of each of the last 7 days always stay. If the policy replaces"
          + " another one, the points that the old one keeps stay for 7 more days."
    },
    footer = {
      "  backstay retain set vol0 --keep-within 2d --keep-hourly 48 --keep-daily 14"
          + " --keep-monthly 12",
      "  backstay retain set vol0 --keep-daily 14 --lock 30d --dry-run",
      "  backstay retain set vol0 --keep-all"
    })
public final class SetRetentionCommand extends VolumeCommand {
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
      description = "All points that are at most this much older than the newest one, such as 2d.")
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

  @Option(
      names = "--keep-all",
      description =
          "Remove the volume's own policy: all points stay, unless a policy of 'policy add' covers the volume.")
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

  @Option(
      names = "--dry-run",
      description = "List the points that this policy would remove and keep. Changes nothing.")
  private boolean dryRun;

  @Option(names = "--list-from", paramLabel = "G", description = RemovalPreview.LIST_FROM)
  private long listFrom;

  @Override
  public Integer call() throws Exception {
    Optional<RetentionPolicy> policy = policy();
    GroupFile group = shell.group();
    try (GroupConnection connection = new GroupConnection(shell.layout(), shell.time())) {
      Servers servers = connection.servers(group);
      ProtectionRecord record = VolumeRecords.find(servers, volume);
      String at = ArchivePoints.of(servers, record, archive).archive();
      Optional<RemovalPreview> preview = Optional.empty();
      if (policy.isPresent()) {
        var plan = new PlanRetention(volume, policy, Optional.empty(), listFrom);
        preview = Optional.of(RemovalPreview.ask(servers, volume, at, plan));
      }
      if (dryRun) {
        shell.output().object(preview.orElseThrow(), preview.get()::table);
        return 0;
      }
      // The schedule comes first, so that an interrupted command leaves no policy without one.
      if (policy.isPresent() && addSchedule(new CatalogSchedules(servers), record, at))
        connection.runs(group).schedules(servers).reconcile();
      ObjectNode answer =
          new RunStarter(shell, connection, group)
              .complete(new SetRetention.Input(volume, at, policy.orElse(null)));
      RetentionOutcome outcome =
          RetentionOutcome.of(
              RetentionSurvey.of(servers, shell.time(), List.of(record)),
              record,
              at,
              preview,
              shell.time().now());
      answer.setAll(Cbor.json().<ObjectNode>valueToTree(outcome));
      shell.output().object(answer, () -> outcome.text(volume, at));
      return 0;
    }
  }

  /** Empty for {@code --keep-all}. */
  private Optional<RetentionPolicy> policy() {
    if (all) {
      boolean hasCounts =
          IntStream.of(last, hourly, daily, weekly, monthly, yearly).anyMatch(n -> n != 0);
      if (hasCounts || within != null || lock != null || dryRun)
        throw new IllegalArgumentException(
            "--keep-all cannot be combined with other --keep options, --lock or --dry-run");
      return Optional.empty();
    }
    return Optional.of(
        new RetentionPolicy(
            last,
            within == null ? Duration.ZERO : Span.parse(within),
            hourly,
            daily,
            weekly,
            monthly,
            yearly,
            DailyTime.zone(zone),
            lock == null ? Duration.ZERO : Span.parse(lock)));
  }

  /** Returns false if the copy has a schedule already. */
  private boolean addSchedule(CatalogSchedules catalog, ProtectionRecord record, String at)
      throws RefusedException, IOException, InterruptedException {
    List<ScheduleRecord> schedules = catalog.all();
    if (new RetentionSchedules(schedules).forNewPolicy(record, at).isPresent()) return false;
    try {
      catalog.write(RetentionSchedules.newAutomatic(at, schedules, shell.time().now()));
      return true;
    } catch (RefusedException e) {
      // Another 'retain set' has just added it.
      if (e.refusal().code() == RefusalCode.VERSION_CONFLICT) return false;
      throw e;
    }
  }

  /** The text for the result of the run alone, as {@code run wait} shows it. */
  public static String text(ObjectNode result) {
    return ResultText.of(
        result,
        "{volume}: {archive} has the new policy; 'backstay retain {volume} --archive {archive}"
            + " --dry-run' shows what it removes");
  }
}
