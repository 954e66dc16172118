package io.backstay.cli.convert;

import io.backstay.cli.command.CliCommand;
import io.backstay.cli.terminal.UnitFormat;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.channels.ReadableByteChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/** {@code tool wlog-to-wdiff}. */
@Command(
    name = "wlog-to-wdiff",
    description =
        "Convert a wlog, or several consecutive wlogs from the same session, to a wdiff."
            + " The newest data for each sector wins. All checksums are verified. An existing"
            + " file is never replaced.",
    footer = {
      "  backstay tool wlog-to-wdiff vol0.wlog vol0.wdiff --compression zstd:3",
      "  walb-tool ... | backstay tool wlog-to-wdiff - vol0.wdiff --indexed"
    })
public final class WlogToWdiffCommand extends CliCommand {
  @Parameters(index = "0", paramLabel = "WLOG", description = "The wlog file, or - for stdin.")
  private Path wlog;

  @Parameters(index = "1", paramLabel = "WDIFF", description = "The new wdiff file.")
  private Path wdiff;

  @Mixin private DiffFormatOptions form;

  @Override
  public Integer call() throws Exception {
    DiffEncoder wanted = form.toEncoder(cliContext);
    boolean stdin = wlog.toString().equals("-");
    if (!stdin) WdiffOpener.requireExists(wlog, "wlog");
    try (ReadableByteChannel in =
            stdin
                ? Channels.newChannel(cliContext.in())
                : FileChannel.open(wlog, StandardOpenOption.READ);
        FileProgressPrinter progress = new FileProgressPrinter(cliContext)) {
      long bytes = stdin ? 0 : Files.size(wlog);
      WlogToWdiffConverter.Result result =
          WlogToWdiffConverter.convert(wlog.toString(), in, bytes, wdiff, wanted, progress);
      progress.close();
      cliContext.output().printObject(result, () -> text(result));
      return 0;
    }
  }

  private static String text(WlogToWdiffConverter.Result result) {
    return "%s: %s, %s, from %d records in %s of log"
        .formatted(
            result.file(),
            UnitFormat.bytes(result.fileBytes()),
            result.format(),
            result.records(),
            UnitFormat.bytes(result.wlogBytes()));
  }
}
