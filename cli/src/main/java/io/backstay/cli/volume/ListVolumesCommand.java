package io.backstay.cli.volume;

import io.backstay.cli.command.ShellCommand;
import io.backstay.cli.status.StatusCommand;
import io.backstay.cli.terminal.MissingAnswers;
import io.backstay.client.status.StatusReport;
import io.backstay.model.Role;
import java.util.Map;
import picocli.CommandLine.Command;

/** {@code volume list}. */
@Command(
    name = "list",
    description =
        "List all volumes with their kind, servers and newest restorable point. Exit "
            + "code 3: a server did not answer, so the list may be incomplete.",
    footer = "  backstay volume list -o json")
final class ListVolumesCommand extends ShellCommand {

  @Override
  public Integer call() throws Exception {
    StatusReport report = shell.client().status().withVolumes();
    shell.output().list(report.volumes(), () -> StatusCommand.volumes(report));
    return MissingAnswers.end(shell.output(), silent(report), "list the volumes");
  }

  /** The unreachable servers, except workers, which know nothing about volumes. */
  private static Map<String, String> silent(StatusReport report) {
    Map<String, String> reasons = report.serversNotUp();
    report.servers().stream()
        .filter(server -> server.role() == Role.WORKER)
        .forEach(worker -> reasons.remove(worker.name()));
    return reasons;
  }
}
