package io.backstay.cli.manual;

import io.backstay.cli.command.CliContext;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.function.Supplier;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code manual}: writes a manual page for each command. The package build calls it. */
@Command(
    name = "manual",
    hidden = true,
    description =
        "Write manual pages for 'man': one page per command, such as backstay-volume-add.1.",
    footer = {"  backstay manual --to /usr/local/share/man/man1", "  man backstay-restore"})
public final class WriteManPagesCommand implements Callable<Integer> {
  private final CliContext cliContext;
  private final Supplier<CommandLine> commands;

  @Option(
      names = "--to",
      paramLabel = "DIR",
      required = true,
      description = "Directory for the pages. It is created if it is missing.")
  private Path directory;

  /**
   * @param commands the complete command tree
   */
  public WriteManPagesCommand(CliContext cliContext, Supplier<CommandLine> commands) {
    this.cliContext = cliContext;
    this.commands = commands;
  }

  record Result(Path directory, List<String> pages) {}

  @Override
  public Integer call() throws IOException {
    Files.createDirectories(directory);
    List<String> pages = new ArrayList<>();
    write(commands.get(), pages);
    cliContext
        .output()
        .printObject(
            new Result(directory, pages),
            () -> "wrote %d manual pages to %s".formatted(pages.size(), directory));
    return 0;
  }

  private void write(CommandLine command, List<String> pages) throws IOException {
    ManualPage page = new ManualPage(command);
    Files.writeString(directory.resolve(page.fileName()), page.render());
    pages.add(page.fileName());
    for (CommandLine below : ManualPage.visibleSubcommands(command)) write(below, pages);
  }
}
