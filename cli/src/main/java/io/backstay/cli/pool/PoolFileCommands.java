package io.backstay.cli.pool;

import io.backstay.cli.command.ArchiveOption;
import io.backstay.cli.command.CliCommand;
import io.backstay.cli.command.CliContext;
import io.backstay.cli.command.DetachOption;
import io.backstay.cli.command.RunPrinter;
import io.backstay.cli.terminal.Table;
import io.backstay.cli.terminal.UnitFormat;
import io.backstay.client.server.PoolClient;
import io.backstay.model.BackstayException;
import io.backstay.model.PoolPathSyntax;
import io.backstay.wire.Reply;
import io.backstay.workflow.pool.CheckObjectsWorkflow;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/** {@code object list | verify | repair}. */
@Command(
    name = "object",
    description = "List, verify and repair the files in an archive's pool, shard by shard.",
    footer = {
      "  backstay object list vol0",
      "  backstay object verify vol0/image-000000/000003",
      "  backstay object repair vol0"
    })
public final class PoolFileCommands {
  private PoolFileCommands() {}

  public static CommandLine createCommandLine(CliContext cliContext) {
    return new CommandLine(new PoolFileCommands())
        .addSubcommand(new ListFiles().bindContext(cliContext))
        .addSubcommand(new Verify().bindContext(cliContext))
        .addSubcommand(new Repair().bindContext(cliContext));
  }

  /** A command about one file, or all files of a volume. */
  abstract static class FileSelectionCommand extends CliCommand {
    @Parameters(
        paramLabel = "VOLUME[/FILE]",
        description = "One file of a volume, or a volume's name for all its files.")
    String object;

    @Mixin private ArchiveOption archive;

    final String archive() throws BackstayException, IOException, InterruptedException {
      String volume = PoolPathSyntax.volumeOf(PoolPathSyntax.normalizeObject(object));
      return archive.name() != null
          ? archive.name()
          : cliContext.client().volumes().catalogRecord(volume).primary();
    }
  }

  @Command(
      name = "list",
      description = "List the files that a volume has in the pool.",
      footer = "  backstay object list vol0")
  static final class ListFiles extends FileSelectionCommand {
    @Override
    public Integer call() throws Exception {
      String archive = archive();
      PoolClient client = cliContext.client().pools();
      var pages = cliContext.output().new PagePrinter<>(ListFiles::table);
      List<Reply.PoolFileInfo> page = client.listFiles(archive, object, Optional.empty());
      while (!page.isEmpty()) {
        pages.printPage(page);
        page = client.listFiles(archive, object, Optional.of(page.getLast().object()));
      }
      pages.finish("");
      return 0;
    }

    private static String table(List<Reply.PoolFileInfo> page) {
      Table table = new Table("object", "size");
      page.forEach(file -> table.addRow(file.object(), UnitFormat.bytes(file.sizeBytes())));
      return table.toString();
    }
  }

  /** A command that reads all shards. */
  abstract static class ShardCheckCommand extends FileSelectionCommand {
    @Mixin private DetachOption detach;

    final int follow(CheckObjectsWorkflow.Input input)
        throws BackstayException, IOException, InterruptedException {
      return new RunPrinter(cliContext)
          .print(cliContext.client().pools().startVerifyOrRepair(input), detach.waitMode());
    }
  }

  @Command(
      name = "verify",
      description =
          "Read every shard, check its checksums and the parity, and say whether the data is"
              + " recoverable. Changes nothing. For a volume, only faulty files are shown in"
              + " detail. Exit code 9: shards are damaged or missing.",
      footer = {
        "  backstay object verify vol0/image-000000/000003",
        "  backstay object verify vol0"
      })
  static final class Verify extends ShardCheckCommand {
    @Override
    public Integer call() throws Exception {
      return follow(new CheckObjectsWorkflow.Input(archive(), object, false));
    }
  }

  @Command(
      name = "repair",
      description =
          "Read every shard, and rebuild what is damaged from the other shards. Missing shards"
              + " go to spare disks. Deletes nothing. Exit code 9: shards are still damaged or"
              + " missing.",
      footer = {
        "  backstay object repair vol0/image-000000/000003",
        "  backstay object repair vol0"
      })
  static final class Repair extends ShardCheckCommand {
    @Override
    public Integer call() throws Exception {
      return follow(new CheckObjectsWorkflow.Input(archive(), object, true));
    }
  }
}
