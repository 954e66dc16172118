package io.backstay.cli.volume;

import io.backstay.cli.command.CliCommand;
import io.backstay.cli.status.StatusCommand;
import io.backstay.cli.terminal.PartialResultWarning;
import io.backstay.cli.terminal.Table;
import io.backstay.cli.terminal.UnitFormat;
import io.backstay.client.status.StatusReport;
import io.backstay.model.Role;
import io.backstay.wire.TrashEntry;
import java.util.List;
import java.util.Map;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code volume list}. */
@Command(
    name = "list",
    description =
        "List all volumes with their kind, servers and newest restorable point. Exit "
            + "code 3: a server did not answer, so the list may be incomplete.",
    footer = "  backstay volume list -o json")
final class ListVolumesCommand extends CliCommand {

  @Option(
      names = "--deleted",
      description = "List the deleted volumes and points that can be undeleted, and until when.")
  private boolean deleted;

  @Override
  public Integer call() throws Exception {
    StatusReport report = cliContext.client().status().reportRequiringVolumeList();
    if (deleted) {
      cliContext.output().printList(report.deleted(), () -> table(report.deleted()));
      return 0;
    }
    cliContext.output().printList(report.volumes(), () -> StatusCommand.formatVolumes(report));
    return PartialResultWarning.reportFailedServers(
        cliContext.output(), unreachableServers(report), "list the volumes");
  }

  /** The unreachable servers, except workers, which know nothing about volumes. */
  private static Map<String, String> unreachableServers(StatusReport report) {
    Map<String, String> reasons = report.unreachableServers();
    report.servers().stream()
        .filter(server -> server.role() == Role.WORKER)
        .forEach(worker -> reasons.remove(worker.name()));
    return reasons;
  }

  private static String table(List<TrashEntry> deleted) {
    if (deleted.isEmpty()) return "nothing was deleted in the last 7 days";
    Table table =
        new Table("volume", "point", "archive", "deleted", "until", "name now", "time", "stored");
    for (TrashEntry trash : deleted)
      table.addRow(
          trash.volume(),
          trash.gid().map(Object::toString).orElse("all"),
          trash.archive(),
          UnitFormat.time(trash.deleted()),
          UnitFormat.time(trash.until()),
          trash.gid().isPresent() ? null : trash.copy(),
          trash.newestPoint().map(UnitFormat::time).orElse(null),
          trash.storedBytes().map(UnitFormat::bytes).orElse(null));
    return table.toString();
  }
}
