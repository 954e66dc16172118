package io.backstay.cli.point;

import io.backstay.cli.command.Confirmation;
import io.backstay.cli.command.ShellCommand;
import io.backstay.cli.terminal.Quantity;
import io.backstay.cli.terminal.Table;
import io.backstay.client.GroupClient;
import io.backstay.client.connection.Failure;
import io.backstay.client.connection.Partial;
import io.backstay.client.point.ExportClient;
import io.backstay.client.point.FoundPoint;
import io.backstay.client.server.UsedDisks;
import io.backstay.host.group.GroupFile;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.ServerRecord;
import io.backstay.policy.ChosenPoint;
import io.backstay.wire.UnreachableException;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Collectors;
import picocli.CommandLine.ArgGroup;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code export}: serves points over NBD without copying them. */
@Command(
    name = "export",
    description =
        "Serve a point of a volume over NBD, directly from the archive. Nothing is copied."
            + " Default: the newest point. If this export is already open, its address is printed."
            + " A point is not deleted while it is exported.",
    footer = {
      "  backstay export vol0 --gid 7",
      "  backstay export vol0 --label before-upgrade",
      "  backstay export vol0 --at '2026-11-21 08:00' --writable --name rehearsal",
      "  backstay export --list",
      "  backstay export vol0 --close rehearsal"
    })
public final class ExportCommands extends ShellCommand {
  /** Longer than the supervisor's delay before it restarts a server. */
  private static final Duration CLOSE_WITHIN = Duration.ofSeconds(45);

  private static final Duration TRY_EVERY = Duration.ofMillis(250);

  @Parameters(
      arity = "0..1",
      paramLabel = "NAME",
      description = "Name of the volume. Optional with --list.")
  private String volume;

  @Mixin private PointOptions point;

  @Option(
      names = "--writable",
      description =
          "Allow writes. The writes go to a separate file, which is deleted when the export"
              + " is closed.")
  private boolean writable;

  @Option(
      names = "--name",
      paramLabel = "EXPORT",
      description = "Name of the export. Default: NAME-GID, or NAME-GID-rw if it is writable.")
  private String name;

  @Option(names = "--archive", paramLabel = "SERVER", description = PointOptions.ARCHIVE)
  private String archive;

  @ArgGroup private Instead instead = new Instead();

  static final class Instead {
    @Option(names = "--list", description = "List open exports.")
    private boolean list;

    @Option(
        names = "--close",
        paramLabel = "EXPORT",
        description =
            "Close this export and delete any data written to it. Asks for confirmation if"
                + " the export is writable or in use.")
    private String close;
  }

  @Option(names = "--yes", description = "With --close: do not ask for confirmation.")
  private boolean yes;

  record Closed(String volume, String name, String archive) {}

  @Override
  public Integer call() throws Exception {

    boolean opens = !instead.list && instead.close == null;
    if (!opens && (point.isGiven() || writable || name != null))
      throw new IllegalArgumentException(
          "--gid, --at, --label, --max-gap, --writable and --name apply only when opening an"
              + " export");
    if (volume == null && !instead.list)
      throw new IllegalArgumentException("specify a volume: backstay export NAME");
    if (instead.list) return list();
    if (opens) return open();
    shell.client().volumes().record(volume);
    return closeWhenReachable();
  }

  private int open() throws RefusedException, IOException, InterruptedException {
    FoundPoint found = point.find(shell, volume, archive);
    ExportClient.Opened opened = shell.client().exports().open(found, name, writable);
    String note = elsewhere(opened, shell.group());
    print(opened, _ -> text(opened, found.chosen()) + note);
    return opened.trouble().isPresent() ? Failure.EXIT_FAILED : 0;
  }

  private static String text(ExportClient.Opened opened, ChosenPoint chosen) {
    return "%s: %s%n%s"
        .formatted(
            opened.name(),
            Quantity.times(chosen.words()),
            opened
                .nbdUri()
                .orElse("not served: " + opened.trouble().orElse("the archive gave no reason")));
  }

  private static String elsewhere(ExportClient.Opened opened, GroupFile group) {
    return group.has(opened.archive())
            || opened.nbdUri().filter(uri -> uri.startsWith("nbd+unix:")).isEmpty()
        ? ""
        : "%nthis socket is on host %s and can be used only there".formatted(opened.host());
  }

  private int list() throws RefusedException, IOException, InterruptedException {
    GroupClient client = shell.client();
    Partial<List<ExportClient.Open>> open =
        client.exports().list(Optional.ofNullable(volume), archive);
    Map<String, String> hosts =
        client.servers().all().stream()
            .collect(Collectors.toMap(ServerRecord::name, ServerRecord::node));
    return print(
        open,
        all -> table(all, hosts),
        "list the exports of " + (volume == null ? "the group" : volume));
  }

  private static String table(List<ExportClient.Open> open, Map<String, String> hosts) {
    if (open.isEmpty()) return "no exports";
    Table table =
        new Table("export", "volume", "gid", "writable", "archive", "host", "since", "nbd");
    for (ExportClient.Open one : open) {
      table.row(
          one.name(),
          one.volume(),
          one.gid(),
          one.writable() ? "yes" : "no",
          one.archive(),
          hosts.get(one.archive()),
          Quantity.time(one.since()),
          one.trouble().or(one::nbdUri).orElse(null));
    }
    return table.toString();
  }

  /** Retries, because an archive that keeps crashing on an export is up only briefly (rule G6). */
  private int closeWhenReachable() throws RefusedException, IOException, InterruptedException {
    long until = shell.time().nanos() + CLOSE_WITHIN.toNanos();
    for (boolean isRetry = false; ; isRetry = true) {
      try {
        return close(new Confirmation(shell));
      } catch (UnreachableException e) {
        if (shell.time().nanos() - until > 0) throw e;
      } catch (RefusedException e) {
        if (e.refusal().code() != RefusalCode.UNREACHABLE || shell.time().nanos() - until > 0)
          throw e;
      }
      if (!isRetry)
        shell
            .output()
            .say(
                "backstay: an archive does not answer; retrying for up to %d s"
                    .formatted(CLOSE_WITHIN.toSeconds()));
      shell.time().sleep(TRY_EVERY);
    }
  }

  private int close(Confirmation consent)
      throws RefusedException, IOException, InterruptedException {
    ExportClient exports = shell.client().exports();
    ExportClient.Open open = exports.find(volume, instead.close, archive);
    String disk = "the export %s of %s".formatted(open.name(), volume);
    if (!yes) consent.disconnect(UsedDisks.of(disk, open.clients()), "close " + disk);
    if (!yes && open.writable()) consent.ask(volume, "the changes in " + disk);
    exports.close(open.archive(), volume, open.name());
    Closed closed = new Closed(volume, open.name(), open.archive());
    shell.output().object(closed, () -> "%s: export %s is closed".formatted(volume, open.name()));
    return 0;
  }
}
