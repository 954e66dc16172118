package io.backstay.cli.inspect;

import io.backstay.cli.command.CliCommand;
import io.backstay.cli.convert.WdiffOpener;
import io.backstay.client.connection.CommandError;
import io.backstay.diff.DiffExtentReader;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import java.io.IOException;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.channels.ReadableByteChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code tool inspect}: shows the content of a file and its errors. */
@Command(
    name = "inspect",
    description = {
      "Check a wlog, a wdiff or a volume's log device, of Backstay or walb. Reads all data and"
          + " verifies all checksums. Changes nothing. A file may contain several consecutive"
          + " wlogs. If a volume is in use, the newest entry on its log device may appear torn.",
      "",
      "Exit codes: 10 if the file is damaged, 1 if it is in another format."
    },
    footer = {
      "  backstay tool inspect /srv/vol0.log",
      "  backstay tool inspect vol0.wdiff --records -o jsonl"
    })
public final class InspectCommand extends CliCommand {
  private static final int S_IFMT = 0xf000;
  private static final int S_IFIFO = 0x1000;

  @Parameters(paramLabel = "FILE", description = "The file or device, or - for a wlog on stdin.")
  private Path file;

  @Option(
      names = "--format",
      paramLabel = "FORMAT",
      description = "wlog, wdiff or log-device. Default: detected from the file's header.")
  private FileFormat format;

  @Option(names = "--records", description = "Show each record.")
  private boolean records;

  @Override
  public Integer call() throws Exception {
    long findings =
        switch (format != null ? format : detectFormat()) {
          case WLOG -> inspectWlog();
          case WDIFF -> inspectWdiff();
          case LOG_DEVICE -> inspectLogDevice();
        };
    return findings == 0 ? 0 : CommandError.EXIT_FINDINGS;
  }

  /** A pipe can be read only once, and only a wlog can be inspected in a single pass. */
  private FileFormat detectFormat() throws IOException, BackstayException {
    if (isStdin() || isPipe()) return FileFormat.WLOG;
    try (FileChannel channel = open(file)) {
      return FileFormat.detect(channel);
    }
  }

  private boolean isStdin() {
    return file.toString().equals("-");
  }

  private boolean isPipe() throws IOException {
    return Files.exists(file) && ((int) Files.getAttribute(file, "unix:mode") & S_IFMT) == S_IFIFO;
  }

  private long inspectWlog() throws IOException, BackstayException {
    InspectPrinter output = new InspectPrinter(cliContext, records, "packs");
    try (ReadableByteChannel in = isStdin() ? Channels.newChannel(cliContext.in()) : open(file)) {
      var report = WlogInspector.inspect(file.toString(), in, output::print);
      output.printReport(report, () -> InspectFormatter.format(report));
      return report.findingsCount();
    }
  }

  private long inspectWdiff() throws IOException, BackstayException {
    InspectPrinter output = new InspectPrinter(cliContext, records, "records");
    try (DiffExtentReader in = WdiffOpener.open(file)) {
      var report = WdiffInspector.inspect(file.toString(), in, output::print);
      output.printReport(report, () -> InspectFormatter.format(report));
      return report.findingsCount();
    }
  }

  private long inspectLogDevice() throws IOException, BackstayException {
    InspectPrinter output = new InspectPrinter(cliContext, records, "packs");
    try (FileChannel in = open(file)) {
      var report = LogDeviceInspector.inspect(file.toString(), in, output::print);
      output.printReport(report, () -> InspectFormatter.format(report));
      return report.findingsCount();
    }
  }

  private static FileChannel open(Path file) throws IOException, BackstayException {
    if (Files.exists(file)) return FileChannel.open(file, StandardOpenOption.READ);
    throw ErrorCode.NOT_FOUND
        .exception("the file does not exist")
        .found("nothing at " + file.toAbsolutePath())
        .next("specify the path of an existing file or block device");
  }
}
