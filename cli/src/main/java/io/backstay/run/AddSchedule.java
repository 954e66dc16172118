package io.backstay.run;

import io.backstay.command.AtOnce;
import io.backstay.command.ShellCommand;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.ScheduleRecord;
import io.backstay.model.ScheduleRecord.When;
import io.backstay.policy.IdleSchedule;
import io.backstay.policy.Lateness;
import io.backstay.run.ScheduleCommands.Kind;
import io.backstay.terminal.DailyTime;
import io.backstay.wire.UnreachableException;
import io.backstay.worker.CatalogSchedules;
import io.backstay.worker.Schedules;
import io.backstay.workflow.ForEachVolume;
import io.backstay.workflow.Rate;
import io.backstay.workflow.Span;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code schedule add}. */
@Command(
    name = "add",
    description =
        "Start runs automatically. A volume whose last run is still in progress is skipped; the others are not held up. After "
            + "an outage, the last missed run is made up.",
    footer = {
      "  backstay schedule add offsite --run replicate --to a1 --volumes 'db-*' --every 1h",
      "  backstay schedule add nightly --run backup --volumes vol0,vol1 --at 23:30",
      "  backstay schedule add hourly --run backup-hash --volumes '*' --every 1h --at-once 8",
      "  backstay schedule add check --run verify --volumes '*' --at 04:00 --time-zone UTC",
      "  backstay schedule add quiet-hours --run replicate --to a1 --volumes '*' --every 1h"
          + " --window 22:00-06:00 --rate-limit 50MiB/s"
    })
final class AddSchedule extends ShellCommand {
  private static final Set<Kind> LIMITED =
      Set.of(Kind.BACKUP, Kind.BACKUP_HASH, Kind.REPLICATE, Kind.VERIFY_SOURCE);

  private static final Set<Kind> AT_ARCHIVE = Set.of(Kind.RETAIN, Kind.VERIFY, Kind.DRILL);

  @Parameters(paramLabel = "NAME", description = "Name of the schedule.")
  private String name;

  @Option(
      names = "--run",
      required = true,
      paramLabel = "KIND",
      description = "What to run: ${COMPLETION-CANDIDATES}.")
  private Kind kind;

  @Option(
      names = "--volumes",
      required = true,
      paramLabel = "NAMES",
      description = "Volumes, separated by commas. '*' stands for any characters.")
  private String volumes;

  @Option(
      names = "--every",
      paramLabel = "TIME",
      description = "Run at this interval: 15m, 1h, 1d.")
  private String every;

  @Option(names = "--at", paramLabel = "HH:MM", description = "Run every day at this time.")
  private String at;

  @Option(
      names = "--window",
      paramLabel = "HH:MM-HH:MM",
      description =
          "Start runs only between these times of day. A run that has started continues after "
              + "the window ends. A run that was missed is not made up outside of the window.")
  private String window;

  @Option(
      names = "--time-zone",
      paramLabel = "ZONE",
      description =
          "Time zone of --at and --window, such as Europe/Berlin. Default: that of this machine.")
  private String zone;

  @Option(
      names = "--to",
      paramLabel = "SERVER",
      description = "For replicate: the archive that receives the points.")
  private String to;

  @Option(
      names = "--archive",
      paramLabel = "SERVER",
      description =
          "For retain, verify and drill: the archive. Default: the primary one of each volume.")
  private String archive;

  @Option(
      names = "--rate-limit",
      paramLabel = "RATE",
      description =
          "For backup, backup-hash, replicate and verify-source: maximum rate for each volume, such"
              + " as 50MiB/s.")
  private String rateLimit;

  @Option(
      names = "--merge",
      description =
          "For replicate: merge diffs on the way. The archive gets all snapshots, but fewer "
              + "of the other points.")
  private boolean merge;

  @Mixin private AtOnce atOnce;

  @Override
  public Integer call() throws Exception {
    When when = when();
    ForEachVolume.Input input = new ForEachVolume.Input(volumes, kind.workflow, fields());
    ScheduleRecord record =
        new ScheduleRecord(
                name, 0, volumes, kind.workflow, input.with(), when, false, shell.time().now())
            .withAtOnce(atOnce.number());
    ScheduleCommands.change(
        shell,
        name,
        "added",
        "%s of %s, %s".formatted(kind, volumes, Lateness.words(when)),
        (all, temporal, _) -> add(all, temporal, record));
    if (when instanceof When.Daily daily)
      DailyTime.clockChange(daily, shell.time().now())
          .ifPresent(change -> shell.output().say("backstay: " + change));
    return 0;
  }

  private void add(CatalogSchedules all, Optional<Schedules> temporal, ScheduleRecord record)
      throws RefusedException, IOException, InterruptedException {
    List<IdleSchedule> idle = IdleSchedule.of(record, all.servers().catalog());
    for (IdleSchedule one : idle)
      if (one.reason() == IdleSchedule.Reason.UNKNOWN_ARCHIVE)
        throw new RefusedException(
            Refusal.of(RefusalCode.UNKNOWN_SERVER, one.words())
                .attempted("add schedule " + record.name())
                .next("backstay server list shows all servers"));
    if (temporal.isPresent()) requireFree(temporal.get());
    try {
      all.write(record);
    } catch (RefusedException e) {
      if (e.refusal().code() != RefusalCode.VERSION_CONFLICT) throw e;
      throw new RefusedException(
          Refusal.of(RefusalCode.ALREADY_EXISTS, "a schedule of that name exists already")
              .attempted("add schedule " + record.name())
              .next("remove it first, or choose another name"));
    }
    for (IdleSchedule one : idle)
      shell.output().say("backstay: the schedule was added, but " + one.words());
  }

  private void requireFree(Schedules temporal) throws RefusedException {
    try {
      temporal.requireFree(name);
    } catch (UnreachableException e) {
      // The worker adds the schedule when Temporal is back.
    }
  }

  private Map<String, Object> fields() {
    Map<String, Object> fields = new TreeMap<>();
    if ((kind == Kind.REPLICATE) != (to != null))
      throw new IllegalArgumentException("replicate needs --to ARCHIVE; other runs do not take it");
    if (to != null) fields.put("to", to);
    if (archive != null) {
      if (!AT_ARCHIVE.contains(kind))
        throw new IllegalArgumentException("--archive is not for " + kind);
      fields.put("archive", archive);
    }
    if (merge && kind != Kind.REPLICATE)
      throw new IllegalArgumentException("--merge is for replicate only");
    if (merge) fields.put("merge", true);
    if (rateLimit != null) {
      if (!LIMITED.contains(kind))
        throw new IllegalArgumentException("--rate-limit is not for " + kind);
      Rate.bytesPerSecond(rateLimit);
      fields.put("rateLimit", rateLimit);
    }
    return fields;
  }

  private When when() {
    if ((every == null) == (at == null))
      throw new IllegalArgumentException("give either --every or --at");
    if (every == null) return DailyTime.parse(at, zone, window);
    if (zone != null && window == null)
      throw new IllegalArgumentException("--time-zone belongs to --at and --window");
    Duration interval = Span.parse(every);
    if (interval.compareTo(Duration.ofMinutes(1)) < 0)
      throw new IllegalArgumentException("--every is at least 1m, not " + every);
    return new When.Every(interval, DailyTime.window(window, zone));
  }
}
