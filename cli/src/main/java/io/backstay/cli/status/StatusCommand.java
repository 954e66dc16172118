package io.backstay.cli.status;

import io.backstay.cli.catalog.CatalogFormatter;
import io.backstay.cli.command.CliCommand;
import io.backstay.cli.server.RestartServerCommand;
import io.backstay.cli.terminal.Output;
import io.backstay.cli.terminal.Table;
import io.backstay.cli.terminal.UnitFormat;
import io.backstay.client.connection.CommandError;
import io.backstay.client.status.ArchiveSpaceUsage;
import io.backstay.client.status.BucketStatus;
import io.backstay.client.status.HealthReport;
import io.backstay.client.status.PipelineStatus;
import io.backstay.client.status.PoolStatus;
import io.backstay.client.status.ServerDiskUsage;
import io.backstay.client.status.StatusReport;
import io.backstay.diagnosis.Problem;
import io.backstay.host.LocalGroup;
import io.backstay.host.group.GroupConfigFile;
import io.backstay.host.group.Version;
import io.backstay.host.kit.KitKey;
import io.backstay.policy.DurationFormatter;
import io.backstay.wire.ProtocolVersion;
import io.backstay.wire.TrashEntry;
import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.EnumMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.StringJoiner;
import java.util.TreeMap;
import java.util.function.BinaryOperator;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code status}: asks all servers for their state. */
@Command(
    name = "status",
    description =
        "Show the state of all servers and volumes of the group, and the operations in"
            + " progress. UP: the server responded. UNKNOWN: the server did not respond. The age"
            + " shown for a volume is the age of the newest point that its primary archive can"
            + " restore. Lines marked '!' need your attention and name the command to run. Exit"
            + " codes: 0 all servers responded, 3 some did not, 8 the group is stopped. To check"
            + " the age of backups, use 'backstay check'. In a group with more than 20 volumes,"
            + " this command shows only a summary and the volumes that need attention.",
    footer = {"  backstay status", "  backstay status --all", "  backstay status -o json"})
public final class StatusCommand extends CliCommand {
  /** Maximum number of lines for deleted volumes and points. */
  private static final int DELETED_MAX = 5;

  /** Maximum number of volumes to list; above that, a summary is shown. */
  private static final int ROWS_MAX = 20;

  @Option(
      names = "--all",
      description = "List every volume. JSON output (-o json) always includes every volume.")
  private boolean all;

  @Override
  public Integer call() throws Exception {
    LocalGroup here = cliContext.localGroup();
    GroupConfigFile file = here.readGroupFile();
    Output output = cliContext.output();
    boolean stopped = here.isStopped(file);
    if (stopped && !output.format().isMachineReadable()) return printStopped(here);
    StatusReport report = here.client(file).status().report();
    Optional<String> noKit = missingKitWarning(file, report);
    output.printObject(
        report,
        () ->
            text(report, all ? Integer.MAX_VALUE : ROWS_MAX)
                + noKit.map("\n\n"::concat).orElse(""));
    if (stopped) return printStopped(here);
    return report.unreachableProcesses().isEmpty() ? 0 : CommandError.EXIT_PARTIAL;
  }

  private Optional<String> missingKitWarning(GroupConfigFile group, StatusReport report)
      throws IOException {
    // A kit is needed only if there are volumes, and only the first host has the keys to write it.
    boolean isWanted =
        !report.volumes().isEmpty()
            && group.isFirstHost()
            && Files.isDirectory(cliContext.layout().caDirectory())
            && KitKey.read(cliContext.layout().directory()).filter(KitKey::hasPassphrase).isEmpty();
    return isWanted
        ? Optional.of(
            "There is no recovery kit. Without one, no backup can be restored if this host is"
                + " lost; run: backstay kit write FILE")
        : Optional.empty();
  }

  private int printStopped(LocalGroup here) {
    CommandError commandError = CommandError.of(here.stoppedError());
    cliContext.output().printError(commandError);
    return commandError.exit();
  }

  static String formatServers(StatusReport report) {
    String[] heads = {"server", "role", "pid", "address", "state", "certificate", "disk free"};
    String[] withVersion = Arrays.copyOf(heads, heads.length + 1);
    withVersion[heads.length] = "version";
    // The table omits columns without a heading, so the version appears only if a server is
    // outdated.
    Table servers =
        new Table(RestartServerCommand.outdatedServers(report).isEmpty() ? heads : withVersion);
    for (StatusReport.Server server : report.servers()) {
      servers.addRow(
          server.name(),
          server.role().externalName(),
          server.pid().orElse(null),
          server.address(),
          state(server.state(), server.since()),
          server.certificateDaysLeft().map(days -> days + " days").orElse(null),
          server.disk().map(ServerDiskUsage::describeFreeSpace).orElse(null),
          server.software().orElse(null));
    }
    StatusReport.Temporal temporal = report.temporal();
    servers.addRow(
        "temporal",
        temporal.embedded()
                || report.catalog().filter(nodes -> nodes.externalTemporal().isEmpty()).isPresent()
            ? "embedded"
            : "external",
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
    text.append("\n\n").append(formatServers(report));
    for (StatusReport.Server server : report.servers())
      server
          .pool()
          .ifPresent(
              pool -> text.append("\n").append(new PoolStatus(server.name(), pool).summary()));
    for (StatusReport.Server server : report.servers())
      server
          .space()
          .ifPresent(space -> text.append("\n").append(describeSpace(server.name(), space)));
    for (StatusReport.Server server : report.servers())
      server
          .encryption()
          .ifPresent(info ->
              text.append("\n%s is encrypted with key %s".formatted(server.name(), info.keyId())));
    for (BucketStatus bucket : report.buckets()) text.append("\n").append(bucket.summary());
    report
        .catalog()
        .ifPresent(nodes -> text.append("\n").append(CatalogFormatter.summaryLine(nodes)));
    if (!RestartServerCommand.outdatedServers(report).isEmpty())
      text.append(
          "\nthis command is version %s; to restart servers that are on a different version, run this on their hosts: backstay server restart"
              .formatted(Version.fullVersion()));
    else if (report.protocol() < ProtocolVersion.VERSION_MAX)
      text.append(
          "\nthe group does not use the new features of %s yet, so you can still roll back; to enable the features: backstay host upgrade --finish"
              .formatted(Version.fullVersion()));
    for (Problem problem : report.serverProblems())
      text.append(
          "\n! %s: %s"
              .formatted(problem.subjectName(), UnitFormat.localizeTimes(problem.summary())));
    StatusReport.Temporal temporal = report.temporal();
    text.append("\n\nTemporal: namespace ").append(temporal.namespace());
    if (!temporal.uiUrl().isEmpty()) text.append(", web UI ").append(temporal.uiUrl());
    text.append("\n\n")
        .append(report.volumes().size() > rowsMax ? summary(report) : formatVolumes(report));
    scrubs(report).ifPresent(line -> text.append("\n\n").append(line));
    int deleted = report.deleted().size();
    report.deleted().stream()
        .limit(DELETED_MAX)
        .forEach(trash -> text.append("\n").append(describeDeleted(trash)));
    if (deleted > DELETED_MAX)
      text.append("\nand %d more: backstay volume list --deleted".formatted(deleted - DELETED_MAX));
    List<String> operations = OperationFormatter.lines(report.operations(), report.time());
    if (!operations.isEmpty()) text.append("\n\n").append(String.join("\n", operations));
    if (text.indexOf("\n! ") >= 0) text.append("\n\nnext: backstay doctor");
    return text.toString();
  }

  private static String describeSpace(String archive, ArchiveSpaceUsage space) {
    return String.format(
        Locale.ROOT,
        "%s: %s protected, %s stored, ratio %.1f",
        archive,
        UnitFormat.bytes(space.protectedBytes()),
        UnitFormat.bytes(space.storedBytes()),
        space.ratio());
  }

  /** Such as "scrub, age of the oldest unread byte: a0 3 d, a1 5 h". */
  private static Optional<String> scrubs(StatusReport report) {
    Map<String, Instant> oldest = new TreeMap<>();
    report.volumes().stream()
        .flatMap(StatusCommand::copies)
        .forEach(copy ->
            copy.unreadSince()
                .ifPresent(since ->
                    oldest.merge(copy.server(), since, BinaryOperator.minBy(Instant::compareTo))));
    if (oldest.isEmpty()) return Optional.empty();
    StringJoiner line = new StringJoiner(", ", "scrub, age of the oldest unread byte: ", "");
    oldest.forEach((archive, since) ->
        line.add(archive + " " + DurationFormatter.format(Duration.between(since, report.time()))));
    return Optional.of(line.toString());
  }

  private static String describeDeleted(TrashEntry trash) {
    return "deleted: %s%s, %s kept on %s until %s; to recover it: backstay %s undelete %s%s"
        .formatted(
            trash.volume(),
            trash.gid().map(gid -> " point " + gid).orElse(""),
            trash.storedBytes().map(UnitFormat::bytes).orElse("its points"),
            trash.archive(),
            UnitFormat.time(trash.until()),
            trash.gid().isPresent() ? "point" : "volume",
            trash.copy(),
            trash.gid().map(gid -> " --gid " + gid).orElse(""));
  }

  private static String state(StatusReport.ProcessState state, Optional<Instant> since) {
    // For an unreachable server, show when this command last reached it.
    String word = state == StatusReport.ProcessState.UNKNOWN ? ", last seen " : " since ";
    return state + since.map(moment -> word + UnitFormat.time(moment)).orElse("");
  }

  private static String summary(StatusReport report) {
    List<StatusReport.Volume> volumes = report.volumes();
    Map<StatusReport.ProtectionLevel, Integer> counts =
        new EnumMap<>(StatusReport.ProtectionLevel.class);
    volumes.forEach(volume -> counts.merge(volume.protection(), 1, Integer::sum));
    List<StatusReport.Volume> urgent = HealthReport.unhealthyVolumes(volumes);
    StringBuilder text =
        new StringBuilder(
            "%d volumes, %s; protected: %s\n"
                .formatted(
                    volumes.size(),
                    UnitFormat.bytes(
                        volumes.stream().mapToLong(StatusReport.Volume::sizeBytes).sum()),
                    counts.entrySet().stream()
                        .map(entry -> entry.getValue() + " " + entry.getKey().description())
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

  public static String formatVolumes(StatusReport report) {
    if (report.volumes().isEmpty())
      return report.catalogConfirmed().isPresent()
          ? "no volumes yet; to add one: backstay volume add --help"
          : "cannot list the volumes because the catalog does not answer";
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
    StringBuilder problems = new StringBuilder();
    for (StatusReport.Volume volume : volumes) {
      table.addRow(
          volume.name(),
          volume.kind().externalName(),
          UnitFormat.bytes(volume.sizeBytes()),
          stored(volume),
          protectionText(volume, now),
          volume
              .newestRestorable()
              .map(point -> "gid %d, %s".formatted(point.gid(), UnitFormat.time(point.time())))
              .orElse(null),
          newestPointAgeText(volume),
          replicasText(volume));
      for (StatusReport.StandbyServerStatus standby : volume.standbys())
        standbys
            .append("\n")
            .append(volume.name())
            .append(": standby ")
            .append(standby.description());
      for (String error : volume.errors())
        problems
            .append("\n! ")
            .append(volume.name())
            .append(": ")
            .append(UnitFormat.localizeTimes(error));
    }
    String all = standbys.isEmpty() ? table.toString() : table + "\n" + standbys;
    return problems.isEmpty() ? all : all + "\n" + problems;
  }

  /** Such as "continuous, proven 3 h ago". */
  static String protectionText(StatusReport.Volume volume, Instant now) {
    return volume.protection().description()
        + volume
            .proven()
            .map(time ->
                ", proven %s ago".formatted(DurationFormatter.format(Duration.between(time, now))))
            .orElse("");
  }

  /** The volume's disk usage at each archive, and at each proxy that holds its diffs. */
  private static String stored(StatusReport.Volume volume) {
    List<String> places = new ArrayList<>();
    copies(volume)
        .forEach(copy ->
            copy.storedBytes()
                .ifPresent(bytes -> places.add(copy.server() + " " + UnitFormat.bytes(bytes))));
    for (PipelineStatus.ProxyStage proxy : volume.hops().proxies())
      proxy
          .spool()
          .filter(spool -> spool.bytes() > 0)
          .ifPresent(spool -> places.add(proxy.server() + " " + UnitFormat.bytes(spool.bytes())));
    return places.isEmpty() ? null : String.join(", ", places);
  }

  private static Stream<PipelineStatus.ArchiveStage> copies(StatusReport.Volume volume) {
    return Stream.concat(volume.hops().archives().stream(), volume.hops().replicas().stream());
  }

  /** The age and the source of each copy at another archive. */
  private static String replicasText(StatusReport.Volume volume) {
    List<String> others = new ArrayList<>();
    for (PipelineStatus.ArchiveStage copy : copies(volume).toList()) {
      if (copy.server().equals(volume.primary())) continue;
      String age =
          copy.state() == StatusReport.ProcessState.UP
              ? copy.ageSeconds().map(DurationFormatter::format).orElse("no restorable point")
              : "unknown";
      others.add(
          "%s %s, updated by %s".formatted(copy.server(), age, String.join(", ", copy.fedBy())));
    }
    return others.isEmpty() ? null : String.join("; ", others);
  }

  /** The age of the newest restorable point, or the reason why it is not known. */
  public static String newestPointAgeText(StatusReport.Volume volume) {
    if (volume.hops().archiveStage(volume.primary()).state() != StatusReport.ProcessState.UP)
      return "unknown"
          + volume.unknownSince().map(since -> ", last seen " + UnitFormat.time(since)).orElse("");
    return volume
        .ageSeconds()
        .map(seconds -> DurationFormatter.format(seconds))
        .orElse("no restorable point");
  }
}
