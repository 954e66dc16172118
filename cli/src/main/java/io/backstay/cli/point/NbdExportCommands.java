package io.backstay.cli.point;

import io.backstay.cli.command.ArchiveOption;
import io.backstay.cli.command.CliCommand;
import io.backstay.cli.command.CliContext;
import io.backstay.cli.command.ConfirmationPrompt;
import io.backstay.cli.command.SingleVolumeCommand;
import io.backstay.cli.command.YesOption;
import io.backstay.cli.terminal.Table;
import io.backstay.cli.terminal.UnitFormat;
import io.backstay.client.GroupClient;
import io.backstay.client.connection.CommandError;
import io.backstay.client.connection.PartialResult;
import io.backstay.client.point.LocatedPoint;
import io.backstay.client.point.NbdExportClient;
import io.backstay.client.server.NbdOutageImpact;
import io.backstay.host.group.GroupConfigFile;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.ServerRecord;
import io.backstay.policy.ChosenPoint;
import io.backstay.wire.UnreachableException;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Collectors;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code export open | list | close}. */
@Command(
    name = "export",
    description = "Serve points over NBD without copying them.",
    footer = {"  backstay export open vol0 --gid 7", "  backstay export list"})
public final class NbdExportCommands {
  private NbdExportCommands() {}

  public static CommandLine createCommandLine(CliContext cliContext) {
    return new CommandLine(new NbdExportCommands())
        .addSubcommand(new Open().bindContext(cliContext))
        .addSubcommand(new ListAll().bindContext(cliContext))
        .addSubcommand(new Close().bindContext(cliContext));
  }

  record CloseResult(String volume, String name, String archive) {}

  @Command(
      name = "open",
      description =
          "Serve a point of a volume over NBD, directly from the archive. Nothing is copied."
              + " Default: the newest point. If this export is already open, its address is printed."
              + " A point is not deleted while it is exported.",
      footer = {
        "  backstay export open vol0 --gid 7",
        "  backstay export open vol0 --label before-upgrade",
        "  backstay export open vol0 --at '2026-11-21 08:00' --writable --name rehearsal"
      })
  static final class Open extends SingleVolumeCommand {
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

    @Mixin private ArchiveOption archive;

    @Override
    public Integer call() throws Exception {
      LocatedPoint found = point.resolvePoint(cliContext, volume, archive.name());
      NbdExportClient.OpenResult opened = cliContext.client().exports().open(found, name, writable);
      String note = elsewhere(opened, cliContext.requireRunningGroup());
      print(opened, _ -> text(opened, found.chosen()) + note);
      return opened.error().isPresent() ? CommandError.EXIT_FAILED : 0;
    }

    private static String text(NbdExportClient.OpenResult opened, ChosenPoint chosen) {
      return "%s: %s%n%s"
          .formatted(
              opened.name(),
              UnitFormat.localizeTimes(chosen.description()),
              opened
                  .nbdUri()
                  .orElse("not served: " + opened.error().orElse("the archive gave no reason")));
    }

    private static String elsewhere(NbdExportClient.OpenResult opened, GroupConfigFile group) {
      return group.hasLocalServer(opened.archive())
              || opened.nbdUri().filter(uri -> uri.startsWith("nbd+unix:")).isEmpty()
          ? ""
          : "%nthis socket is on host %s and can be used only there".formatted(opened.host());
    }
  }

  @Command(name = "list", description = "List open exports.", footer = "  backstay export list")
  static final class ListAll extends CliCommand {
    @Parameters(
        arity = "0..1",
        paramLabel = "NAME",
        description = "Name of the volume. Default: all volumes.")
    private String volume;

    @Mixin private ArchiveOption archive;

    @Override
    public Integer call() throws Exception {
      GroupClient client = cliContext.client();
      PartialResult<List<NbdExportClient.ExportSummary>> open =
          client.exports().list(Optional.ofNullable(volume), archive.name());
      Map<String, String> hosts =
          client.servers().list().stream()
              .collect(Collectors.toMap(ServerRecord::name, ServerRecord::host));
      return print(
          open,
          all -> table(all, hosts),
          "list the exports of " + (volume == null ? "the group" : volume));
    }

    private static String table(
        List<NbdExportClient.ExportSummary> open, Map<String, String> hosts) {
      if (open.isEmpty()) return "no exports";
      Table table =
          new Table("export", "volume", "gid", "writable", "archive", "host", "since", "nbd");
      for (NbdExportClient.ExportSummary export : open) {
        table.addRow(
            export.name(),
            export.volume(),
            export.gid(),
            export.writable() ? "yes" : "no",
            export.archive(),
            hosts.get(export.archive()),
            UnitFormat.time(export.since()),
            export.error().or(export::nbdUri).orElse(null));
      }
      return table.toString();
    }
  }

  @Command(
      name = "close",
      description =
          "Close an export and delete any data written to it. Asks for confirmation if the"
              + " export is writable or in use.",
      footer = "  backstay export close vol0 rehearsal")
  static final class Close extends CliCommand {
    /** Longer than the supervisor's delay before it restarts a server. */
    private static final Duration CLOSE_WITHIN = Duration.ofSeconds(45);

    private static final Duration TRY_EVERY = Duration.ofMillis(250);

    @Parameters(index = "0", paramLabel = "NAME", description = "Name of the volume.")
    private String volume;

    @Parameters(index = "1", paramLabel = "EXPORT", description = "Name of the export.")
    private String name;

    @Mixin private ArchiveOption archive;

    @Mixin private YesOption yes;

    /** Retries, because an archive that keeps crashing on an export is up only briefly. */
    @Override
    public Integer call() throws Exception {
      cliContext.client().volumes().catalogRecord(volume);
      long until = cliContext.env().nanoTime() + CLOSE_WITHIN.toNanos();
      for (boolean isRetry = false; ; isRetry = true) {
        try {
          return close(new ConfirmationPrompt(cliContext));
        } catch (UnreachableException e) {
          if (cliContext.env().nanoTime() - until > 0) throw e;
        } catch (BackstayException e) {
          if (e.error().code() != ErrorCode.UNREACHABLE || cliContext.env().nanoTime() - until > 0)
            throw e;
        }
        if (!isRetry)
          cliContext
              .output()
              .printMessage(
                  "backstay: an archive does not answer; retrying for up to %d s"
                      .formatted(CLOSE_WITHIN.toSeconds()));
        cliContext.env().sleep(TRY_EVERY);
      }
    }

    private int close(ConfirmationPrompt consent)
        throws BackstayException, IOException, InterruptedException {
      NbdExportClient exports = cliContext.client().exports();
      NbdExportClient.ExportSummary exportSummary = exports.require(volume, name, archive.name());
      String disk = "the export %s of %s".formatted(exportSummary.name(), volume);
      if (!yes.isSet())
        consent.confirmClientDisconnect(
            NbdOutageImpact.of(disk, exportSummary.clients()), "close " + disk);
      if (!yes.isSet() && exportSummary.writable())
        consent.confirmDestruction(volume, "the changes in " + disk);
      exports.close(exportSummary.archive(), volume, exportSummary.name());
      CloseResult closed = new CloseResult(volume, exportSummary.name(), exportSummary.archive());
      cliContext
          .output()
          .printObject(
              closed, () -> "%s: export %s is closed".formatted(volume, exportSummary.name()));
      return 0;
    }
  }
}
