package io.backstay.administration;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.backstay.command.GroupConnection;
import io.backstay.command.RunStarter;
import io.backstay.command.ShellCommand;
import io.backstay.group.GroupFile;
import io.backstay.terminal.Failure;
import io.backstay.worker.DrainPreview;
import io.backstay.workflow.Drain;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code server drain}. */
@Command(
    name = "drain",
    description =
        "Move all volumes away from an archive or a proxy while they are used, a few at a time. "
            + "Afterwards nothing depends on the server, and it can be removed. Its copies of the "
            + "volumes are not deleted. If a volume fails, the others continue; repeat the command "
            + "for the rest. Exit code 3: some volumes still need the server.",
    footer = {
      "  backstay server drain a0 --dry-run",
      "  backstay server drain a0 --to a1",
      "  backstay server remove a0"
    })
public final class DrainCommand extends ShellCommand {
  @Parameters(paramLabel = "NAME", description = "Name of the server.")
  private String server;

  @Option(
      names = "--to",
      paramLabel = "NAME",
      description =
          "The server that takes over. Default: for each volume, the one with the fewest volumes.")
  private String to;

  @Option(
      names = "--accept-gap",
      description =
          "For a server that is lost for ever: continue without what only it had. Volumes "
              + "without another copy get a new full backup.")
  private boolean acceptGap;

  @Option(names = "--dry-run", description = "Only show what would be done first for each volume.")
  private boolean dryRun;

  @Option(names = "--detach", description = "Start it and return at once.")
  private boolean detach;

  @Override
  public Integer call() throws Exception {
    var input = new Drain.Input(server, to, acceptGap);
    GroupFile group = shell.group();
    try (GroupConnection connection = new GroupConnection(shell.layout(), shell.time())) {
      if (dryRun) {
        List<DrainPreview> previews =
            DrainPreview.of(connection.servers(group), shell.time(), input);
        shell.output().list(previews, () -> text(previews));
        return 0;
      }
      RunStarter starter = new RunStarter(shell, connection, group);
      if (detach) return starter.run(input, RunStarter.Stay.DETACH, DrainCommand::text);
      ObjectNode result = starter.complete(input);
      shell.output().object(result, () -> text(result));
      return result.path("failed").isEmpty() ? 0 : Failure.EXIT_PARTIAL;
    }
  }

  private String text(List<DrainPreview> previews) {
    if (previews.isEmpty()) return "no volume depends on " + server;
    List<String> lines = new ArrayList<>();
    for (DrainPreview one : previews)
      lines.add(
          one.problem() == null ? one.step() : "! %s: %s".formatted(one.volume(), one.problem()));
    return String.join("\n", lines);
  }

  public static String text(ObjectNode result) {
    String server = result.path("server").asText();
    List<String> moved = new ArrayList<>();
    result.path("moved").forEach(volume -> moved.add(volume.asText()));
    Collections.sort(moved);
    List<String> lines = new ArrayList<>();
    lines.add(
        moved.isEmpty()
            ? "no volume was moved"
            : "%d volumes do not need %s any more: %s"
                .formatted(moved.size(), server, String.join(", ", moved)));
    result
        .path("failed")
        .properties()
        .forEach(one -> lines.add("! %s: %s".formatted(one.getKey(), one.getValue().asText())));
    lines.add(
        result.path("failed").isEmpty()
            ? "no volume depends on %1$s; next: backstay server remove %1$s".formatted(server)
            : "repeat the command for the rest");
    return String.join("\n", lines);
  }
}
