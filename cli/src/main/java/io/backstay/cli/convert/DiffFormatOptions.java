package io.backstay.cli.convert;

import io.backstay.cli.command.CliContext;
import io.backstay.model.Compression;
import io.backstay.wdiff.DiffHeader.Format;
import picocli.CommandLine.Option;

/** The options that choose the format of a new wdiff. */
final class DiffFormatOptions {
  @Option(
      names = "--indexed",
      description =
          "Write the indexed format that walb's proxies use. Default: the sorted" + " format.")
  private boolean indexed;

  @Option(
      names = "--compression",
      paramLabel = "C",
      description =
          "Compression: none, gzip, snappy, lzma, lz4 or zstd, with an optional level "
              + "from 0 to 9, such as zstd:3. Default: ${DEFAULT-VALUE}.")
  private String compression = Compression.DEFAULT.toString();

  DiffEncoder toEncoder(CliContext cliContext) {
    return new DiffEncoder(
        indexed ? Format.INDEXED : Format.SORTED, Compression.parse(compression), cliContext.env());
  }
}
