package io.backstay.administration;

import io.backstay.command.GroupConnection;
import io.backstay.command.LocalGroup;
import io.backstay.command.ShellCommand;
import io.backstay.diagnosis.Problem;
import io.backstay.group.GroupFile;
import io.backstay.kit.KitKey;
import io.backstay.policy.DurationText;
import io.backstay.status.Health;
import io.backstay.status.Hops;
import io.backstay.status.ServerDisk;
import io.backstay.status.StatusReport;
import io.backstay.terminal.Failure;
import io.backstay.terminal.Output;
import io.backstay.terminal.Quantity;
import io.backstay.terminal.Table;
import io.backstay.terminal.Version;
import io.backstay.wire.Protocol;
import io.backstay.wire.Recoverable;
import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code status}: asks all servers for their state. */
@Command(
    name = "status",
    description =
        "Show the state of all servers and volumes of the group, and what runs now. UP: the server "
            + "answered now. UNKNOWN: it did not answer. The age of a volume is the age of "
            + "the newest point that its primary archive can restore. Lines with ! need your "
            + "attention and name the command that helps. Exit codes: 0 all servers answered, "
            + "3 some did not, 8 the group is stopped. 'backstay check' also judges the age "
            + "of backups. In a group with more than 20 volumes, it shows a summary and the volumes that need attention.",
    footer = {"  backstay status", "  backstay status --all", "  backstay status -o json"})
public final class StatusCommand extends ShellCommand {
  /** Most lines for deleted volumes and points. */
  private static final int DELETED_MAX = 5;

  /** More volumes than this are summarised (rule G9). */
  private static final int ROWS_MAX = 20;

  @Option(names = "--all", description = "List every volume, as -o json always does.")
  private boolean all;

  @Override
  public Integer call() throws Exception {
    LocalGroup here = shell.localGroup();
    GroupFile file = here.read();
    Output output = shell.output();
    boolean stopped = here.isStopped(file);
    if (stopped && !output.format().forMachines()) return stopped(here);
    try (GroupConnection connection = new GroupConnection(shell.layout(), shell.time())) {
      StatusReport report = connection.survey(file);
      Optional<String> noKit = noKit(file, report);
      output.object(
          report,
          () ->
              text(report, all ? Integer.MAX_VALUE : ROWS_MAX)
                  + noKit.map("\n\n"::concat).orElse(""));
      if (stopped) return stopped(here);
      return report.notUp().isEmpty() ? 0 : Failure.EXIT_PARTIAL;
    }
  }

  private Optional<String> noKit(GroupFile group, StatusReport report) throws IOException {
    // A group without volumes has no data that could be lost, and its keys are on the machine that
    // created it.
    boolean isWanted =
        !report.volumes().isEmpty()
            && group.isOfFirstHost()
            && Files.isDirectory(shell.layout().authority())
            && KitKey.read(shell.layout().directory()).filter(KitKey::hasPassphrase).isEmpty();
    return isWanted
        ? Optional.of(
            "There is no recovery kit. Without one, no backup can be restored if this machine is"
                + " lost; run: backstay kit write FILE")
        : Optional.empty();
  }

  private int stopped(LocalGroup here) {
    Failure failure = Failure.of(here.stopped());
    shell.output().error(failure);
    return failure.exit();
  }

  static String servers(StatusReport report) {
    String[] heads = {"server", "role", "pid", "address", "state", "certificate", "disk free"};
    String[] withVersion = Arrays.copyOf(heads, heads.length + 1);
    withVersion[heads.length] = "version";
    // A table shows only cells that have a heading. The version is shown only if servers run
    // different ones.
    Table servers =
        new Table(RestartServerCommand.outdated(report).isEmpty() ? heads : withVersion);
    for (StatusReport.Server server : report.servers()) {
      servers.row(
          server.name(),
          server.role().word(),
          server.pid().orElse(null),
          server.address(),
          state(server.state(), server.since()),
          server.certificateDaysLeft().map(days -> days + " days").orElse(null),
          server.disk().map(ServerDisk::free).orElse(null),
          server.software().orElse(null));
    }
    StatusReport.Temporal temporal = report.temporal();
    servers.row(
        "temporal",
        temporal.embedded() ? "embedded" : "external",
        temporal.pid().orElse(null),
        temporal.address(),
        state(temporal.state(), temporal.since()),
        null,
        null,
        null);
    return servers.toString();
  }

  static String text(StatusReport report) {
    return text(report, ROWS_MAX);
  }

  private static String text(StatusReport report, int rowsMax) {
    StringBuilder text = new StringBuilder();
    text.append("group ").append(report.group()).append(" in ").append(report.directory());
    text.append("\n\n").append(servers(report));
    if (!RestartServerCommand.outdated(report).isEmpty())
      text.append(
          "\nthis command is %s; to restart servers that run another version, on their host: backstay server restart"
              .formatted(Version.software()));
    else if (report.protocol() < Protocol.VERSION_MAX)
      text.append(
          "\nthe group does not use what is new in %s yet, so it can still go back; to begin: backstay host upgrade --finish"
              .formatted(Version.software()));
    for (Problem problem : report.serverProblems())
      text.append("\n! %s: %s".formatted(problem.about(), Quantity.times(problem.line())));
    StatusReport.Temporal temporal = report.temporal();
    text.append("\n\nTemporal: namespace ").append(temporal.namespace());
    if (!temporal.uiUrl().isEmpty()) text.append(", web UI ").append(temporal.uiUrl());
    text.append("\n\n")
        .append(report.volumes().size() > rowsMax ? summary(report) : volumes(report));
    int deleted = report.deleted().size();
    report.deleted().stream()
        .limit(DELETED_MAX)
        .forEach(one -> text.append("\n").append(words(one)));
    if (deleted > DELETED_MAX)
      text.append("\nand %d more: backstay undelete".formatted(deleted - DELETED_MAX));
    List<String> operations = OperationsText.lines(report.operations(), report.time());
    if (!operations.isEmpty()) text.append("\n\n").append(String.join("\n", operations));
    if (text.indexOf("\n! ") >= 0) text.append("\n\nnext: backstay doctor");
    return text.toString();
  }

  private static String words(Recoverable one) {
    return "deleted: %s%s, %s at %s until %s; to bring it back: backstay undelete %s%s"
        .formatted(
            one.volume(),
            one.gid().map(gid -> " point " + gid).orElse(""),
            one.storedBytes().map(Quantity::bytes).orElse("its points"),
            one.archive(),
            Quantity.time(one.until()),
            one.copy(),
            one.gid().map(gid -> " --gid " + gid).orElse(""));
  }

  private static String state(StatusReport.State state, Optional<Instant> since) {
    // If a server does not answer, its last answer to this command is shown.
    String word = state == StatusReport.State.UNKNOWN ? ", last seen " : " since ";
    return state + since.map(moment -> word + Quantity.time(moment)).orElse("");
  }

  /** Totals, then the volumes that need attention. */
  private static String summary(StatusReport report) {
    List<StatusReport.Volume> volumes = report.volumes();
    Map<StatusReport.Protection, Integer> counts = new EnumMap<>(StatusReport.Protection.class);
    volumes.forEach(volume -> counts.merge(volume.protection(), 1, Integer::sum));
    List<StatusReport.Volume> urgent = Health.needingAttention(volumes);
    StringBuilder text =
        new StringBuilder(
            "%d volumes, %s; protected: %s\n"
                .formatted(
                    volumes.size(),
                    Quantity.bytes(
                        volumes.stream().mapToLong(StatusReport.Volume::sizeBytes).sum()),
                    counts.entrySet().stream()
                        .map(one -> one.getValue() + " " + one.getKey().words())
                        .collect(Collectors.joining(", "))));
    if (urgent.isEmpty()) text.append("no volume needs attention\n");
    else
      text.append(urgent.size() == 1 ? "1 volume needs" : urgent.size() + " volumes need")
          .append(urgent.size() > ROWS_MAX ? " attention; the first " + ROWS_MAX : " attention")
          .append(":\n\n")
          .append(table(urgent.stream().limit(ROWS_MAX).toList(), report.time()))
          .append("\n\n");
    return text.append("to list all volumes: backstay status --all").toString();
  }

  /** One line for each volume, followed by one line for each of its problems. */
  static String volumes(StatusReport report) {
    if (report.volumes().isEmpty())
      return report.catalogConfirmed().isPresent()
          ? "no volumes yet; how to add one: backstay volume add --help"
          : "the volumes are unknown, because the catalog does not answer";
    return table(report.volumes(), report.time());
  }

  private static String table(List<StatusReport.Volume> volumes, Instant now) {
    Table table =
        new Table(
            "volume",
            "kind",
            "size",
            "stored",
            "protected",
            "newest restorable",
            "age",
            "other copies");
    StringBuilder standbys = new StringBuilder();
    StringBuilder troubles = new StringBuilder();
    for (StatusReport.Volume volume : volumes) {
      table.row(
          volume.name(),
          volume.kind().word(),
          Quantity.bytes(volume.sizeBytes()),
          stored(volume),
          protection(volume, now),
          volume
              .newestRestorable()
              .map(point -> "gid %d, %s".formatted(point.gid(), Quantity.time(point.time())))
              .orElse(null),
          age(volume),
          others(volume));
      for (StatusReport.Standby standby : volume.standbys())
        standbys.append("\n").append(volume.name()).append(": standby ").append(standby.words());
      for (String trouble : volume.trouble())
        troubles.append("\n! ").append(volume.name()).append(": ").append(Quantity.times(trouble));
    }
    String all = standbys.isEmpty() ? table.toString() : table + "\n" + standbys;
    return troubles.isEmpty() ? all : all + "\n" + troubles;
  }

  /** Such as "continuous, proven 3 h ago". */
  static String protection(StatusReport.Volume volume, Instant now) {
    return volume.protection().words()
        + volume
            .proven()
            .map(
                time -> ", proven %s ago".formatted(DurationText.text(Duration.between(time, now))))
            .orElse("");
  }

  /**
   * The disk space that the volume needs at each archive, and at each proxy that has diffs of it.
   */
  private static String stored(StatusReport.Volume volume) {
    List<String> places = new ArrayList<>();
    copies(volume)
        .forEach(copy ->
            copy.storedBytes()
                .ifPresent(bytes -> places.add(copy.server() + " " + Quantity.bytes(bytes))));
    for (Hops.AtProxy proxy : volume.hops().proxies())
      proxy
          .spool()
          .filter(spool -> spool.bytes() > 0)
          .ifPresent(spool -> places.add(proxy.server() + " " + Quantity.bytes(spool.bytes())));
    return places.isEmpty() ? null : String.join(", ", places);
  }

  private static Stream<Hops.AtArchive> copies(StatusReport.Volume volume) {
    return Stream.concat(volume.hops().archives().stream(), volume.hops().replicas().stream());
  }

  /** The age of the copies at other archives, and the source of their data. */
  private static String others(StatusReport.Volume volume) {
    List<String> others = new ArrayList<>();
    for (Hops.AtArchive copy : copies(volume).toList()) {
      if (copy.server().equals(volume.primary())) continue;
      String age =
          copy.state() == StatusReport.State.UP
              ? copy.ageSeconds().map(DurationText::text).orElse("no restorable point")
              : "unknown";
      others.add(
          "%s %s, updated by %s".formatted(copy.server(), age, String.join(", ", copy.fedBy())));
    }
    return others.isEmpty() ? null : String.join("; ", others);
  }

  /** The age of the newest restorable point, or the reason why it is not known. */
  static String age(StatusReport.Volume volume) {
    if (volume.hops().archive(volume.primary()).state() != StatusReport.State.UP)
      return "unknown"
          + volume.unknownSince().map(since -> ", last seen " + Quantity.time(since)).orElse("");
    return volume
        .ageSeconds()
        .map(seconds -> DurationText.text(seconds))
        .orElse("no restorable point");
  }
}
