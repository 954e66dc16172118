package io.backstay.cli.server;

import io.backstay.cli.command.CliCommand;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** {@code server remove}. */
@Command(
    name = "remove",
    description =
        "Remove a server from the group, even if the server is lost. The command is refused"
            + " while a volume, a schedule or an open export needs the server: see 'server drain'."
            + " The server is stopped and not started again. Its files are kept.",
    footer = "  backstay server remove a0")
public final class RemoveServerCommand extends CliCommand {
  @Parameters(paramLabel = "NAME", description = "Name of the server.")
  private String server;

  /**
   * @param files directory with the server's data; empty if it was on another host
   * @param stillRunning processes that have not exited yet
   */
  record Result(String server, Optional<Path> files, List<String> stillRunning) {}

  @Override
  public Integer call() throws Exception {
    List<String> left = cliContext.localGroup().removeServer(server, cliContext::printProgress);
    Path files = cliContext.layout().serverDirectory(server);
    print(
        new Result(server, Optional.of(files).filter(Files::isDirectory), left),
        RemoveServerCommand::text);
    return 0;
  }

  private static String text(Result result) {
    StringBuilder text = new StringBuilder(result.server() + " was removed from the group");
    result
        .files()
        .ifPresent(files ->
            text.append(
                "; its files are still in %s; delete them when you no longer need them"
                    .formatted(files)));
    result.stillRunning().forEach(process -> text.append("\n! still running: ").append(process));
    return text.toString();
  }
}
