package io.backstay.run;

import io.backstay.command.AtOnce;
import io.backstay.command.GroupConnection;
import io.backstay.command.RetentionSurvey;
import io.backstay.command.Shell;
import io.backstay.command.ShellCommand;
import io.backstay.group.GroupFile;
import io.backstay.model.Names;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.RetentionPolicy;
import io.backstay.model.Role;
import io.backstay.model.ScheduleRecord;
import io.backstay.model.ScheduleRecord.When;
import io.backstay.model.ServerRecord;
import io.backstay.model.SharedRetention;
import io.backstay.policy.Lateness;
import io.backstay.terminal.DailyTime;
import io.backstay.terminal.Table;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Servers;
import io.backstay.worker.CatalogSchedules;
import io.backstay.workflow.Grants;
import io.backstay.workflow.SharedRetentions;
import io.backstay.workflow.Span;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneId;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.Collectors;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/**
 * {@code policy add | list | remove}: backups, copies and retention of many volumes with one
 * command. A policy is a few schedules, which have its name.
 */
@Command(
    name = "policy",
    description =
        "Back up many volumes in the same way, also those that are added later: how often, how long"
            + " points stay, and where a second copy is.",
    footer = {
      "  backstay policy add vms --volumes 'vm*' --every 1h --keep 14d,12m --copy a1",
      "  backstay policy list"
    })
public final class PolicyCommands {
  private static final String BACKUP = ScheduleCommands.Kind.BACKUP_HASH.workflow;
  private static final String COPY = ScheduleCommands.Kind.REPLICATE.workflow;
  private static final String RETAIN = ScheduleCommands.Kind.RETAIN.workflow;

  private PolicyCommands() {}

  public static CommandLine of(Shell shell) {
    return new CommandLine(new PolicyCommands())
        .addSubcommand(new Add().in(shell))
        .addSubcommand(new ListAll().in(shell))
        .addSubcommand(new Remove().in(shell));
  }

  private static List<ScheduleRecord> parts(CatalogSchedules all, String name)
      throws RefusedException, IOException, InterruptedException {
    return all.all().stream().filter(one -> one.policy().equals(Optional.of(name))).toList();
  }

  @Command(
      name = "add",
      description = {
        "Add a policy for volumes by name or pattern. Volumes that are added later are covered,"
            + " too.",
        "A volume without any point gets a full backup first. Plain volumes then get a new point at"
            + " each interval. Logged volumes are backed up continuously anyway."
      },
      footer = {
        "  backstay policy add vms --volumes 'vm*' --every 1h --keep 14d,12m --copy a1",
        "  backstay policy add all --volumes '*' --every 1d --keep 30d"
      })
  static final class Add extends ShellCommand {
    @Parameters(paramLabel = "NAME", description = "Name of the policy.")
    private String name;

    @Option(
        names = "--volumes",
        required = true,
        paramLabel = "NAMES",
        description = "Volumes, separated by commas. '*' stands for any characters.")
    private String volumes;

    @Option(
        names = "--every",
        required = true,
        paramLabel = "TIME",
        description = "Back up at this interval: 1h, 1d.")
    private String every;

    @Option(
        names = "--keep",
        paramLabel = "LIST",
        description =
            "How long points stay, such as 14d,12m: one for each of the last 14 days and 12 months."
                + " h, d, w, m and y are hours, days, weeks, months and years. All points of the"
                + " last 2 days stay as well. Applies to every copy that has no retention policy of its own. Default: all points stay.")
    private String keep;

    @Option(
        names = "--copy",
        split = ",",
        paramLabel = "SERVER",
        description = "Archives that get a copy of each point.")
    private List<String> copies = List.of();

    @Option(
        names = "--time-zone",
        paramLabel = "ZONE",
        description = "Time zone in which the days of --keep begin. Default: that of this machine.")
    private String zone;

    @Mixin private AtOnce atOnce;

    @Override
    public Integer call() throws Exception {
      Duration interval = Span.parse(every);
      if (interval.compareTo(Duration.ofMinutes(1)) < 0)
        throw new IllegalArgumentException("--every is at least 1m, not " + every);
      Optional<RetentionPolicy> policy =
          Optional.ofNullable(keep).map(text -> Keep.parse(text, DailyTime.zone(zone)));
      CatalogView view;
      try (GroupConnection connection = new GroupConnection(shell.layout(), shell.time())) {
        view = connection.servers(shell.group()).catalog();
      }
      List<ScheduleRecord> schedules = schedules(interval, policy, view);
      ScheduleCommands.change(
          shell,
          name,
          "added",
          "%s, every %s, %s%s"
              .formatted(
                  volumes,
                  every,
                  policy.map(its -> "keeps " + Keep.words(its)).orElse("keeps all points"),
                  copies.isEmpty() ? "" : ", copies at " + String.join(", ", copies)),
          (all, _, _) -> add(all, schedules));
      if (policy.isPresent())
        RetentionSurvey.tell(
            shell,
            view.volumes().keySet().stream()
                .filter(Names.matching(volumes).asMatchPredicate())
                .sorted()
                .toList());
      return 0;
    }

    private List<ScheduleRecord> schedules(
        Duration interval, Optional<RetentionPolicy> policy, CatalogView view)
        throws IOException, RefusedException {
      List<ScheduleRecord> schedules = new ArrayList<>();
      When often = new When.Every(interval);
      schedules.add(schedule(name, BACKUP, Map.of(), often));
      for (String archive : copies)
        schedules.add(schedule(name + "-copy-" + archive, COPY, Map.of("to", archive), often));
      if (policy.isEmpty()) return schedules;
      String grant = sign(new SharedRetention(shell.group().group(), volumes, policy.get()));
      When daily = new When.Every(Duration.ofDays(1));
      schedules.add(schedule(name + "-keep", RETAIN, Map.of("grant", grant), daily));
      // Any archive may get a second copy later, unless it is the only one.
      List<String> archives =
          view.servers(Role.ARCHIVE).stream().map(ServerRecord::name).sorted().toList();
      for (String archive : archives.size() > 1 ? archives : List.<String>of())
        schedules.add(
            schedule(
                name + "-keep-" + archive,
                RETAIN,
                Map.of("archive", archive, "grant", grant),
                daily));
      return schedules;
    }

    private ScheduleRecord schedule(
        String schedule, String run, Map<String, Object> with, When when) {
      Instant now = shell.time().now();
      return new ScheduleRecord(
              schedule, 0, volumes, run, with, when, false, now, Optional.of(name))
          .withAtOnce(atOnce.number());
    }

    private String sign(SharedRetention retention) throws IOException {
      try (GroupConnection connection = new GroupConnection(shell.layout(), shell.time())) {
        return Grants.encode(connection.operator().signing().load().sign(retention));
      }
    }

    /** Adds all schedules or none. */
    private void add(CatalogSchedules all, List<ScheduleRecord> schedules)
        throws RefusedException, IOException, InterruptedException {
      List<String> written = new ArrayList<>();
      try {
        for (ScheduleRecord schedule : schedules) {
          all.write(schedule);
          written.add(schedule.name());
        }
      } catch (RefusedException e) {
        for (String schedule : written) all.remove(schedule);
        if (e.refusal().code() != RefusalCode.VERSION_CONFLICT) throw e;
        throw new RefusedException(
            Refusal.of(
                    RefusalCode.ALREADY_EXISTS, "a policy or schedule of that name exists already")
                .attempted("add policy " + name)
                .next("backstay policy remove %s, or choose another name".formatted(name)));
      }
    }
  }

  @Command(
      name = "list",
      description =
          "List policies with the volumes that they cover now. 'backstay schedule list' shows when "
              + "their runs start, and how the last ones ended.",
      footer = "  backstay policy list")
  static final class ListAll extends ShellCommand {
    /**
     * @param volumes names and patterns, as they were typed
     * @param covers names of the volumes that match now
     * @param keep empty if all points stay
     */
    record Row(
        String policy,
        String volumes,
        List<String> covers,
        String when,
        Optional<String> keep,
        List<String> copies) {}

    @Override
    public Integer call() throws Exception {
      GroupFile group = shell.group();
      try (GroupConnection connection = new GroupConnection(shell.layout(), shell.time())) {
        Servers servers = connection.servers(group);
        Map<String, List<ScheduleRecord>> policies = new TreeMap<>();
        for (ScheduleRecord one : new CatalogSchedules(servers).all())
          one.policy()
              .ifPresent(name -> policies.computeIfAbsent(name, _ -> new ArrayList<>()).add(one));
        List<String> names = servers.catalog().volumes().keySet().stream().sorted().toList();
        List<Row> rows = new ArrayList<>();
        for (Map.Entry<String, List<ScheduleRecord>> policy : policies.entrySet())
          rows.add(row(policy.getKey(), policy.getValue(), names));
        shell.output().list(rows, () -> table(rows));
        return 0;
      }
    }

    private static Row row(String name, List<ScheduleRecord> parts, List<String> names) {
      ScheduleRecord first = parts.getFirst();
      return new Row(
          name,
          first.volumes(),
          names.stream().filter(Names.matching(first.volumes()).asMatchPredicate()).toList(),
          parts.stream()
              .filter(one -> one.run().equals(BACKUP))
              .map(one -> one.paused() ? "paused" : Lateness.words(one.when()))
              .findFirst()
              .orElse("no backups"),
          parts.stream()
              .flatMap(one -> SharedRetentions.of(one).stream())
              .map(its -> Keep.words(its.policy()))
              .findFirst(),
          parts.stream()
              .filter(one -> one.run().equals(COPY))
              .map(one -> String.valueOf(one.with().get("to")))
              .sorted()
              .toList());
    }

    private static String table(List<Row> rows) {
      if (rows.isEmpty()) return "no policies; backstay policy add --help shows examples";
      Table table = new Table("policy", "volumes", "covers now", "when", "keeps", "copies");
      for (Row row : rows)
        table.row(
            row.policy,
            row.volumes,
            row.covers.isEmpty() ? "no volume" : row.covers.size() + " volumes",
            row.when,
            row.keep.orElse("all points"),
            row.copies.isEmpty() ? null : String.join(", ", row.copies));
      return table.toString();
    }
  }

  @Command(
      name = "remove",
      description =
          "Remove a policy. The volumes, their points and their copies stay. They get no new"
              + " backups by this policy, and nothing removes their old points.",
      footer = "  backstay policy remove vms")
  static final class Remove extends ShellCommand {
    @Parameters(paramLabel = "NAME", description = "Name of the policy.")
    private String name;

    @Override
    public Integer call() throws Exception {
      ScheduleCommands.change(shell, name, "removed", "removed", (all, _, its) -> remove(all, its));
      return 0;
    }
  }

  private static void remove(CatalogSchedules all, String name)
      throws RefusedException, IOException, InterruptedException {
    List<ScheduleRecord> parts = parts(all, name);
    if (parts.isEmpty())
      throw new RefusedException(
          Refusal.of(RefusalCode.NOT_FOUND, "there is no policy '%s'".formatted(name))
              .next("backstay policy list shows all policies"));
    for (ScheduleRecord part : parts) all.remove(part.name());
  }

  /** The option {@code --keep}. */
  static final class Keep {
    /** These points are always kept, so that a mistake can still be undone after a weekend. */
    private static final Duration ALL_POINTS = Duration.ofDays(2);

    private Keep() {}

    static RetentionPolicy parse(String text, ZoneId zone) {
      Map<Character, Integer> counts = new LinkedHashMap<>();
      for (String part : text.split(",", -1)) {
        String item = part.strip();
        boolean isRight = item.matches("[1-9]\\d{0,4}[hdwmy]");
        char unit = isRight ? item.charAt(item.length() - 1) : ' ';
        if (!isRight || counts.containsKey(unit))
          throw new IllegalArgumentException(
              "--keep is a list such as 48h,14d,8w,12m,3y, not '%s'".formatted(text));
        counts.put(unit, Integer.parseInt(item.substring(0, item.length() - 1)));
      }
      return new RetentionPolicy(
          0,
          ALL_POINTS,
          counts.getOrDefault('h', 0),
          counts.getOrDefault('d', 0),
          counts.getOrDefault('w', 0),
          counts.getOrDefault('m', 0),
          counts.getOrDefault('y', 0),
          zone);
    }

    /** Such as "14 days, 12 months". */
    static String words(RetentionPolicy policy) {
      Map<String, Integer> counts = new LinkedHashMap<>();
      counts.put("hours", policy.hourly());
      counts.put("days", policy.daily());
      counts.put("weeks", policy.weekly());
      counts.put("months", policy.monthly());
      counts.put("years", policy.yearly());
      return counts.entrySet().stream()
          .filter(count -> count.getValue() > 0)
          .map(count -> count.getValue() + " " + count.getKey())
          .collect(Collectors.joining(", "));
    }
  }
}
