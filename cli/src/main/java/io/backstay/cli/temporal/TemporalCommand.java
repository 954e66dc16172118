package io.backstay.cli.temporal;

import io.backstay.cli.command.Shell;
import io.backstay.host.group.GroupFile;
import io.backstay.host.group.OperatorFiles;
import io.backstay.host.group.TemporalServer;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.worker.TemporalAccess;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** {@code temporal}: runs the Temporal CLI against the group's Temporal server. */
@Command(
    name = "temporal",
    description =
        "Run Temporal's own command line tool for this group. You can start, list and"
            + " describe workflows, and manage schedules. 'check' and 'move' are Backstay's own"
            + " subcommands, for using a Temporal cluster.",
    footer = {
      "  backstay temporal workflow list",
      "  backstay temporal schedule list",
      "  backstay temporal workflow start --help",
    })
public final class TemporalCommand implements Callable<Integer> {
  private final Shell shell;

  @Parameters(
      paramLabel = "ARGUMENT",
      arity = "0..*",
      description = "Arguments for the temporal command.")
  private List<String> arguments = List.of();

  private TemporalCommand(Shell shell) {
    this.shell = shell;
  }

  /** All arguments, including options, are passed to Temporal. */
  public static CommandLine of(Shell shell) {
    return new CommandLine(new TemporalCommand(shell))
        .setStopAtPositional(true)
        .addSubcommand(new CheckTemporalCommand().in(shell))
        .addSubcommand(new MoveTemporalCommand().in(shell));
  }

  @Override
  public Integer call() throws Exception {
    if (arguments.isEmpty())
      throw new IllegalArgumentException("specify a command for the Temporal CLI; see --help");
    GroupFile group = shell.group();
    List<String> line = new ArrayList<>();
    line.add(TemporalServer.recordedBinary(shell.layout()).orElse("temporal"));
    line.addAll(arguments);
    ProcessBuilder program = new ProcessBuilder(line).inheritIO();
    TemporalAccess access =
        OperatorFiles.of(shell.layout())
            .temporal(shell.layout(), shell.localGroup().connection().located(group));
    program.environment().put("TEMPORAL_ADDRESS", access.address());
    program.environment().put("TEMPORAL_NAMESPACE", group.temporal().namespace());
    program.environment().putAll(access.environment());
    try {
      return program.start().waitFor();
    } catch (IOException e) {
      throw new RefusedException(
          Refusal.of(RefusalCode.NOT_FOUND, "the Temporal CLI is not installed on this host")
              .attempted(String.join(" ", line))
              .found(String.valueOf(e.getMessage()))
              .next("install the Temporal CLI and add it to your PATH"));
    }
  }
}
