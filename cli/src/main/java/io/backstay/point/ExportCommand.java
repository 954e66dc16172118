package io.backstay.point;

import io.backstay.command.Confirmation;
import io.backstay.command.GroupConnection;
import io.backstay.command.ServerAnswers;
import io.backstay.command.ShellCommand;
import io.backstay.command.UsedDisks;
import io.backstay.command.VolumeRecords;
import io.backstay.group.GroupFile;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.policy.ChosenPoint;
import io.backstay.policy.PointSource;
import io.backstay.terminal.Failure;
import io.backstay.terminal.Quantity;
import io.backstay.terminal.Table;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Command.OpenExport;
import io.backstay.wire.Reply;
import io.backstay.wire.Servers;
import io.backstay.wire.UnreachableException;
import io.backstay.workflow.WhichPoint;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import picocli.CommandLine.ArgGroup;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code export}: serves points over NBD without copying them. */
@Command(
    name = "export",
    description =
        "Serve a point of a volume over NBD, directly from the archive. Nothing is "
            + "copied. Default: the newest point. If the same export is open, its address is "
            + "printed. A point is not deleted while it is exported.",
    footer = {
      "  backstay export vol0 --gid 7",
      "  backstay export vol0 --label before-upgrade",
      "  backstay export vol0 --at '2026-11-21 08:00' --writable --name rehearsal",
      "  backstay export --list",
      "  backstay export vol0 --close rehearsal"
    })
public final class ExportCommand extends ShellCommand {
  /** Longer than the supervisor waits before it restarts a server. */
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
          "Allow writes. They go to a separate file, which is deleted when the export is "
              + "closed.")
  private boolean writable;

  @Option(
      names = "--name",
      paramLabel = "EXPORT",
      description = "Name of the export. Default: NAME-GID, or NAME-GID-rw if it is writable.")
  private String name;

  @Option(
      names = "--archive",
      paramLabel = "SERVER",
      description = "Use this archive instead of the primary one.")
  private String archive;

  @ArgGroup private Instead instead = new Instead();

  /** Options that are used instead of opening an export. */
  static final class Instead {
    @Option(names = "--list", description = "List open exports.")
    private boolean list;

    @Option(
        names = "--close",
        paramLabel = "EXPORT",
        description =
            "Close this export and delete what was written to it. Asks for confirmation if it "
                + "is writable or used.")
    private String close;
  }

  @Option(names = "--yes", description = "With --close: do not ask for confirmation.")
  private boolean yes;

  /** The closed export. */
  record Closed(String volume, String name, String archive) {}

  @Override
  public Integer call() throws Exception {
    WhichPoint which = point.which(shell);
    boolean opens = !instead.list && instead.close == null;
    if (!opens && (point.isGiven() || writable || name != null))
      throw new IllegalArgumentException(
          "--gid, --at, --label, --max-gap, --writable and --name are for an export that is"
              + " opened");
    if (volume == null && !instead.list)
      throw new IllegalArgumentException("no volume was given: backstay export NAME");
    GroupFile group = shell.group();
    try (GroupConnection connection = new GroupConnection(shell.layout(), shell.time())) {
      Servers servers = connection.servers(group);
      if (volume == null) return list(servers);
      ProtectionRecord record = VolumeRecords.find(servers, volume);
      if (instead.list) return list(servers);
      if (opens) return open(servers, record, which);
      return closeWhenReachable(servers);
    }
  }

  private int open(Servers servers, ProtectionRecord record, WhichPoint which)
      throws RefusedException, IOException, InterruptedException {
    PointSource source = ArchivePoints.source(servers, record, archive, which);
    source.newer().ifPresent(its -> shell.output().say("backstay: " + Quantity.times(its.words())));
    source.away().ifPresent(its -> shell.output().say("backstay: " + PointSource.words(its)));
    ArchivePoints points = ArchivePoints.of(servers, record, source.archive());
    ChosenPoint chosen = points.choose(which.wanted(record));
    long gid = chosen.point().gid();
    String called = name == null ? ExportedPoints.nameOf(volume, gid, writable) : name;
    ExportedPoints.Opened opened =
        new ExportedPoints(servers)
            .open(points.archive(), chosen, new OpenExport(volume, gid, called, writable));
    String note = elsewhere(opened, shell.group());
    shell.output().object(opened, () -> text(opened, chosen) + note);
    return opened.trouble().isPresent() ? Failure.EXIT_FAILED : 0;
  }

  private static String text(ExportedPoints.Opened opened, ChosenPoint chosen) {
    return "%s: %s%n%s"
        .formatted(
            opened.name(),
            Quantity.times(chosen.words()),
            opened
                .nbdUri()
                .orElse("not served: " + opened.trouble().orElse("its archive does not say why")));
  }

  private static String elsewhere(ExportedPoints.Opened opened, GroupFile group) {
    return group.has(opened.archive())
            || opened.nbdUri().filter(uri -> uri.startsWith("nbd+unix:")).isEmpty()
        ? ""
        : "%nthis socket is on host %s: use it there".formatted(opened.host());
  }

  private int list(Servers servers) throws RefusedException, IOException, InterruptedException {
    String attempted = "list the exports of " + (volume == null ? "the group" : volume);
    ServerAnswers<Reply.Exports> answered =
        new ExportedPoints(servers)
            .ask(archives(servers), Optional.ofNullable(volume))
            .orRefused(attempted);
    List<ExportedPoints.Open> open = ExportedPoints.all(answered);
    CatalogView catalog = servers.catalog();
    shell.output().list(open, () -> table(open, catalog));
    return answered.end(shell.output(), attempted);
  }

  /** Includes archives that no longer belong to the volume, because their exports stay open. */
  private List<String> archives(Servers servers) throws IOException, InterruptedException {
    return archive == null
        ? servers.catalog().servers(Role.ARCHIVE).stream().map(ServerRecord::name).toList()
        : List.of(archive);
  }

  private static String table(List<ExportedPoints.Open> open, CatalogView catalog) {
    if (open.isEmpty()) return "no exports";
    Table table =
        new Table("export", "volume", "gid", "writable", "archive", "host", "since", "nbd");
    for (ExportedPoints.Open one : open) {
      table.row(
          one.name(),
          one.volume(),
          one.gid(),
          one.writable() ? "yes" : "no",
          one.archive(),
          catalog.server(one.archive()).map(ServerRecord::node).orElse(null),
          Quantity.time(one.since()),
          one.trouble().or(one::nbdUri).orElse(null));
    }
    return table.toString();
  }

  /** An archive that crashes because of the export answers only now and then (rule G6). */
  private int closeWhenReachable(Servers servers)
      throws RefusedException, IOException, InterruptedException {
    long until = shell.time().nanos() + CLOSE_WITHIN.toNanos();
    for (boolean isRetry = false; ; isRetry = true) {
      try {
        return close(servers, new Confirmation(shell));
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
                "backstay: an archive does not answer; trying again for up to %d s"
                    .formatted(CLOSE_WITHIN.toSeconds()));
      shell.time().sleep(TRY_EVERY);
    }
  }

  private int close(Servers servers, Confirmation consent)
      throws RefusedException, IOException, InterruptedException {
    ExportedPoints exports = new ExportedPoints(servers);
    ExportedPoints.Open open = exports.find(archives(servers), volume, instead.close);
    String disk = "the export %s of %s".formatted(open.name(), volume);
    if (!yes) UsedDisks.of(disk, open.clients()).release(shell, "close " + disk);
    if (!yes && open.writable()) consent.ask(volume, "the changes in " + disk);
    exports.close(open);
    Closed closed = new Closed(volume, open.name(), open.archive());
    shell.output().object(closed, () -> "%s: export %s is closed".formatted(volume, open.name()));
    return 0;
  }
}
