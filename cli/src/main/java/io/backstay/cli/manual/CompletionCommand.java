package io.backstay.cli.manual;

import io.backstay.cli.command.CliContext;
import java.util.concurrent.Callable;
import java.util.function.Supplier;
import picocli.AutoComplete;
import picocli.CommandLine;
import picocli.CommandLine.Command;

/** {@code tool completion}: prints a shell completion script for commands and options. */
@Command(
    name = "completion",
    description = "Print a completion script for bash and zsh.",
    footer = {
      "  source <(backstay tool completion)                                in this shell",
      "  backstay tool completion > /etc/bash_completion.d/backstay        for everybody"
    })
public final class CompletionCommand implements Callable<Integer> {
  private final CliContext cliContext;
  private final Supplier<CommandLine> commands;

  /**
   * @param commands the complete command tree
   */
  public CompletionCommand(CliContext cliContext, Supplier<CommandLine> commands) {
    this.cliContext = cliContext;
    this.commands = commands;
  }

  @Override
  public Integer call() {
    cliContext.out().print(AutoComplete.bash("backstay", commands.get()));
    return 0;
  }
}
