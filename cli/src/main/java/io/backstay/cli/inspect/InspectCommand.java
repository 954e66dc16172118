package io.backstay.cli.inspect;

import io.backstay.cli.command.ShellCommand;
import io.backstay.cli.convert.DiffFile;
import io.backstay.client.connection.Failure;
import io.backstay.diff.DiffSource;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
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
public final class InspectCommand extends ShellCommand {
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
    return findings == 0 ? 0 : Failure.EXIT_FINDINGS;
  }

  /** A pipe can be read only once, and only a wlog can be inspected in a single pass. */
  private FileFormat detectFormat() throws IOException, RefusedException {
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

  private long inspectWlog() throws IOException, RefusedException {
    InspectOutput output = new InspectOutput(shell, records, "packs");
    try (ReadableByteChannel in = isStdin() ? Channels.newChannel(shell.in()) : open(file)) {
      var report = WlogInspection.of(file.toString(), in, output::show);
      output.end(report, () -> InspectText.of(report));
      return report.findingsCount();
    }
  }

  private long inspectWdiff() throws IOException, RefusedException {
    InspectOutput output = new InspectOutput(shell, records, "records");
    try (DiffSource in = DiffFile.open(file)) {
      var report = WdiffInspection.of(file.toString(), in, output::show);
      output.end(report, () -> InspectText.of(report));
      return report.findingsCount();
    }
  }

  private long inspectLogDevice() throws IOException, RefusedException {
    InspectOutput output = new InspectOutput(shell, records, "packs");
    try (FileChannel in = open(file)) {
      var report = LogDeviceInspection.of(file.toString(), in, output::show);
      output.end(report, () -> InspectText.of(report));
      return report.findingsCount();
    }
  }

  private static FileChannel open(Path file) throws IOException, RefusedException {
    if (Files.exists(file)) return FileChannel.open(file, StandardOpenOption.READ);
    throw new RefusedException(
        Refusal.of(RefusalCode.NOT_FOUND, "the file does not exist")
            .found("nothing at " + file.toAbsolutePath())
            .next("specify the path of an existing file or block device"));
  }
}
