package io.backstay.cli.convert;

import io.backstay.cli.command.CliCommand;
import io.backstay.cli.terminal.UnitFormat;
import java.nio.file.Path;
import java.util.List;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code tool merge-wdiff}. */
@Command(
    name = "merge-wdiff",
    description =
        "Merge several wdiff files into one. The newest data for each sector wins. An"
            + " existing file is never replaced. Unchanged data is not recompressed.",
    footer = "  backstay tool merge-wdiff --to day.wdiff night.wdiff morning.wdiff evening.wdiff")
public final class MergeWdiffCommand extends CliCommand {
  @Option(names = "--to", required = true, paramLabel = "OUT", description = "The new wdiff file.")
  private Path to;

  @Parameters(arity = "1..*", paramLabel = "WDIFF", description = "The wdiff files, oldest first.")
  private List<Path> wdiffs;

  @Mixin private DiffFormatOptions encoding;

  @Override
  public Integer call() throws Exception {
    try (FileProgressPrinter progress = new FileProgressPrinter(cliContext)) {
      WdiffMerger.Result result =
          WdiffMerger.merge(wdiffs, to, encoding.toEncoder(cliContext), progress);
      progress.close();
      cliContext.output().printObject(result, () -> text(result));
      return 0;
    }
  }

  private static String text(WdiffMerger.Result result) {
    return "%s: %s, %s, %d stretches of %d wdiffs"
        .formatted(
            result.file(),
            UnitFormat.bytes(result.fileBytes()),
            result.format(),
            result.extents(),
            result.inputs());
  }
}
