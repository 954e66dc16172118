package io.backstay.cli.status;

import io.backstay.cli.catalog.CatalogText;
import io.backstay.cli.command.ShellCommand;
import io.backstay.cli.server.RestartServerCommand;
import io.backstay.cli.terminal.Output;
import io.backstay.cli.terminal.Quantity;
import io.backstay.cli.terminal.Table;
import io.backstay.client.connection.Failure;
import io.backstay.client.status.BucketStatus;
import io.backstay.client.status.Health;
import io.backstay.client.status.Hops;
import io.backstay.client.status.ServerDisk;
import io.backstay.client.status.ServerPool;
import io.backstay.client.status.StatusReport;
import io.backstay.diagnosis.Problem;
import io.backstay.host.LocalGroup;
import io.backstay.host.group.GroupFile;
import io.backstay.host.group.Version;
import io.backstay.host.kit.KitKey;
import io.backstay.policy.DurationText;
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
public final class StatusCommand extends ShellCommand {
  /** Maximum number of lines for deleted volumes and points. */
  private static final int DELETED_MAX = 5;

  /** Maximum number of volumes to list; above that, a summary is shown (rule G9). */
  private static final int ROWS_MAX = 20;

  @Option(
      names = "--all",
      description = "List every volume. JSON output (-o json) always includes every volume.")
  private boolean all;

  @Override
  public Integer call() throws Exception {
    LocalGroup here = shell.localGroup();
    GroupFile file = here.read();
    Output output = shell.output();
    boolean stopped = here.isStopped(file);
    if (stopped && !output.format().forMachines()) return stopped(here);
    StatusReport report = here.client(file).status().report();
    Optional<String> noKit = noKit(file, report);
    output.object(
        report,
        () ->
            text(report, all ? Integer.MAX_VALUE : ROWS_MAX)
                + noKit.map("\n\n"::concat).orElse(""));
    if (stopped) return stopped(here);
    return report.notUp().isEmpty() ? 0 : Failure.EXIT_PARTIAL;
  }

  private Optional<String> noKit(GroupFile group, StatusReport report) throws IOException {
    // A kit is needed only if there are volumes, and only the first host has the keys to write it.
    boolean isWanted =
        !report.volumes().isEmpty()
            && group.isOfFirstHost()
            && Files.isDirectory(shell.layout().authority())
            && KitKey.read(shell.layout().directory()).filter(KitKey::hasPassphrase).isEmpty();
    return isWanted
        ? Optional.of(
            "There is no recovery kit. Without one, no backup can be restored if this host is"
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
    // The table omits columns without a heading, so the version appears only if a server is
    // outdated.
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
    text.append("\n\n").append(servers(report));
    for (StatusReport.Server server : report.servers())
      server
          .pool()
          .ifPresent(pool -> text.append("\n").append(new ServerPool(server.name(), pool).line()));
    for (BucketStatus bucket : report.buckets()) text.append("\n").append(bucket.line());
    report.catalog().ifPresent(nodes -> text.append("\n").append(CatalogText.line(nodes)));
    if (!RestartServerCommand.outdated(report).isEmpty())
      text.append(
          "\nthis command is version %s; to restart servers that are on a different version, run this on their hosts: backstay server restart"
              .formatted(Version.software()));
    else if (report.protocol() < Protocol.VERSION_MAX)
      text.append(
          "\nthe group does not use the new features of %s yet, so you can still roll back; to enable the features: backstay host upgrade --finish"
              .formatted(Version.software()));
    for (Problem problem : report.serverProblems())
      text.append("\n! %s: %s".formatted(problem.about(), Quantity.times(problem.line())));
    StatusReport.Temporal temporal = report.temporal();
    text.append("\n\nTemporal: namespace ").append(temporal.namespace());
    if (!temporal.uiUrl().isEmpty()) text.append(", web UI ").append(temporal.uiUrl());
    text.append("\n\n")
        .append(report.volumes().size() > rowsMax ? summary(report) : volumes(report));
    scrubs(report).ifPresent(line -> text.append("\n\n").append(line));
    int deleted = report.deleted().size();
    report.deleted().stream()
        .limit(DELETED_MAX)
        .forEach(one -> text.append("\n").append(words(one)));
    if (deleted > DELETED_MAX)
      text.append("\nand %d more: backstay volume list --deleted".formatted(deleted - DELETED_MAX));
    List<String> operations = OperationsText.lines(report.operations(), report.time());
    if (!operations.isEmpty()) text.append("\n\n").append(String.join("\n", operations));
    if (text.indexOf("\n! ") >= 0) text.append("\n\nnext: backstay doctor");
    return text.toString();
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
        line.add(archive + " " + DurationText.text(Duration.between(since, report.time()))));
    return Optional.of(line.toString());
  }

  private static String words(Recoverable one) {
    return "deleted: %s%s, %s kept on %s until %s; to recover it: backstay %s undelete %s%s"
        .formatted(
            one.volume(),
            one.gid().map(gid -> " point " + gid).orElse(""),
            one.storedBytes().map(Quantity::bytes).orElse("its points"),
            one.archive(),
            Quantity.time(one.until()),
            one.gid().isPresent() ? "point" : "volume",
            one.copy(),
            one.gid().map(gid -> " --gid " + gid).orElse(""));
  }

  private static String state(StatusReport.State state, Optional<Instant> since) {
    // For an unreachable server, show when this command last reached it.
    String word = state == StatusReport.State.UNKNOWN ? ", last seen " : " since ";
    return state + since.map(moment -> word + Quantity.time(moment)).orElse("");
  }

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

  public static String volumes(StatusReport report) {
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

  /** The volume's disk usage at each archive, and at each proxy that holds its diffs. */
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

  /** The age and the source of each copy at another archive. */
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
  public static String age(StatusReport.Volume volume) {
    if (volume.hops().archive(volume.primary()).state() != StatusReport.State.UP)
      return "unknown"
          + volume.unknownSince().map(since -> ", last seen " + Quantity.time(since)).orElse("");
    return volume
        .ageSeconds()
        .map(seconds -> DurationText.text(seconds))
        .orElse("no restorable point");
  }
}
