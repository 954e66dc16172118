package io.backstay.cli.config;

import io.backstay.cli.command.CliCommand;
import io.backstay.cli.command.CliContext;
import io.backstay.cli.command.YesOption;
import io.backstay.client.connection.CommandError;
import io.backstay.host.config.ConfigPlan;
import io.backstay.host.config.ConfigPlanner;
import io.backstay.host.config.GroupSpec;
import io.backstay.host.config.GroupSpecReader;
import io.backstay.host.config.GroupState;
import java.nio.file.Path;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code config export | diff | apply}. */
@Command(
    name = "config",
    description = "Keep the group's settings in one YAML file.",
    footer = {
      "  backstay config export >backstay.yaml",
      "  backstay config diff backstay.yaml",
      "  backstay config apply backstay.yaml"
    })
public final class ConfigCommands {
  private ConfigCommands() {}

  public static CommandLine createCommandLine(CliContext cliContext) {
    return new CommandLine(new ConfigCommands())
        .addSubcommand(new Export().bindContext(cliContext))
        .addSubcommand(new Diff().bindContext(cliContext))
        .addSubcommand(new Apply().bindContext(cliContext));
  }

  @Command(
      name = "export",
      description =
          "Print the running group as a file. Passwords, keys and the URLs of webhooks are left out, but shell commands are not.",
      footer = "  backstay config export >backstay.yaml")
  static final class Export extends CliCommand {
    @Override
    public Integer call() throws Exception {
      GroupState state = new ConfigSession(cliContext).collectState();
      GroupSpec spec = state.export();
      String note =
          state.otherHosts().isEmpty()
              ? ""
              : "# Settings that are stored only on %s, such as hooks, are not included.\n"
                  .formatted(String.join(", ", state.otherHosts()));
      print(spec.toJson(), _ -> note + spec.toYaml().replaceFirst("\\n\\z", ""));
      return 0;
    }
  }

  abstract static class FileCommand extends CliCommand {
    @Parameters(paramLabel = "FILE", description = "The group as YAML or JSON.")
    Path file;

    @Option(
        names = "--prune",
        description =
            "Remove the schedules and policies that the file omits. Nothing else is ever removed.")
    private boolean prune;

    ConfigPlanner.Omitted omitted() {
      return prune ? ConfigPlanner.Omitted.PRUNE : ConfigPlanner.Omitted.KEEP;
    }
  }

  @Command(
      name = "diff",
      description =
          "Check a file, and show what 'config apply' would change. Exit codes: 0 no differences, 10 differences, 2 errors in the file.",
      footer = "  backstay config diff backstay.yaml --prune")
  static final class Diff extends FileCommand {
    @Override
    public Integer call() throws Exception {
      ConfigPlan plan =
          print(
              new ConfigSession(cliContext).plan(GroupSpecReader.read(file), omitted()),
              ConfigFormatter::format);
      return plan.changes().isEmpty() && plan.pending().isEmpty() ? 0 : CommandError.EXIT_FINDINGS;
    }
  }

  @Command(
      name = "apply",
      description = {
        "Make the group match a file. What the file omits is kept, and no file deletes a volume. If the command is interrupted, run it again.",
        "",
        "It asks before it sets retention or a lock, or disconnects clients. Exit code 3: some changes failed, or need another host or a manual step."
      },
      footer = {
        "  backstay config apply backstay.yaml",
        "  backstay config apply backstay.yaml --prune --yes -o json"
      })
  static final class Apply extends FileCommand {
    @Mixin private YesOption yes;

    @Override
    public Integer call() throws Exception {
      return new ConfigSession(cliContext).apply(GroupSpecReader.read(file), omitted(), yes);
    }
  }
}
