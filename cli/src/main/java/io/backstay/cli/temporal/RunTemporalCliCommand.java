package io.backstay.cli.temporal;

import io.backstay.cli.command.CliContext;
import io.backstay.host.group.GroupConfigFile;
import io.backstay.host.group.OperatorCredentials;
import io.backstay.host.group.TemporalServerSetup;
import io.backstay.model.ErrorCode;
import io.backstay.worker.TemporalClientConfig;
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
public final class RunTemporalCliCommand implements Callable<Integer> {
  private final CliContext cliContext;

  @Parameters(
      paramLabel = "ARGUMENT",
      arity = "0..*",
      description = "Arguments for the temporal command.")
  private List<String> arguments = List.of();

  private RunTemporalCliCommand(CliContext cliContext) {
    this.cliContext = cliContext;
  }

  /** All arguments, including options, are passed to Temporal. */
  public static CommandLine createCommandLine(CliContext cliContext) {
    return new CommandLine(new RunTemporalCliCommand(cliContext))
        .setStopAtPositional(true)
        .addSubcommand(new CheckTemporalCommand().bindContext(cliContext))
        .addSubcommand(new MoveTemporalCommand().bindContext(cliContext));
  }

  @Override
  public Integer call() throws Exception {
    if (arguments.isEmpty())
      throw new IllegalArgumentException("specify a command for the Temporal CLI; see --help");
    GroupConfigFile group = cliContext.requireRunningGroup();
    List<String> line = new ArrayList<>();
    line.add(TemporalServerSetup.recordedBinary(cliContext.layout()).orElse("temporal"));
    line.addAll(arguments);
    ProcessBuilder program = new ProcessBuilder(line).inheritIO();
    TemporalClientConfig access =
        OperatorCredentials.ofFirstHostOperator(cliContext.layout())
            .temporalClientConfig(
                cliContext.layout(),
                cliContext.localGroup().connection().configWithCurrentTemporal(group));
    program.environment().put("TEMPORAL_ADDRESS", access.address());
    program.environment().put("TEMPORAL_NAMESPACE", group.temporal().namespace());
    program.environment().putAll(access.cliEnvironment());
    try {
      return program.start().waitFor();
    } catch (IOException e) {
      throw ErrorCode.NOT_FOUND
          .exception("the Temporal CLI is not installed on this host")
          .attempted(String.join(" ", line))
          .found(String.valueOf(e.getMessage()))
          .next("install the Temporal CLI and add it to your PATH");
    }
  }
}
