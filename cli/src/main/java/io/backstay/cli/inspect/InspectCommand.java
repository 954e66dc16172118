package io.backstay.cli.inspect;

import io.backstay.cli.command.Shell;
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
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code inspect wlog | wdiff | log-device}: shows the content of a file and its errors. */
@Command(
    name = "inspect",
    description = "Examine a file or device in a Backstay or walb format. Changes nothing.",
    footer = "  backstay inspect log-device /srv/vol0.log")
public final class InspectCommand {
  private InspectCommand() {}

  public static CommandLine of(Shell shell) {
    return new CommandLine(new InspectCommand())
        .addSubcommand(new Wlog().in(shell))
        .addSubcommand(new Wdiff().in(shell))
        .addSubcommand(new LogDevice().in(shell));
  }

  private static FileChannel open(Path file) throws IOException, RefusedException {
    if (Files.exists(file)) return FileChannel.open(file, StandardOpenOption.READ);
    throw new RefusedException(
        Refusal.of(RefusalCode.NOT_FOUND, "the file does not exist")
            .found("nothing at " + file.toAbsolutePath())
            .next("specify the path of an existing file or block device"));
  }

  private static int exit(long findings) {
    return findings == 0 ? 0 : Failure.EXIT_FINDINGS;
  }

  @Command(
      name = "wlog",
      description =
          "Check a wlog, or several consecutive wlogs: read the data and verify all"
              + " checksums. Exit codes: 10 if the file is damaged, 1 if it is not a wlog.",
      footer = {
        "  backstay inspect wlog vol0.wlog",
        "  backstay inspect wlog vol0.wlog --records -o jsonl"
      })
  static final class Wlog extends ShellCommand {
    @Parameters(paramLabel = "FILE", description = "The wlog file, or - for stdin.")
    private Path file;

    @Option(names = "--records", description = "Show each pack with its records.")
    private boolean records;

    @Override
    public Integer call() throws Exception {
      InspectOutput inspected = new InspectOutput(shell, records, "packs");
      try (ReadableByteChannel in =
          file.toString().equals("-") ? Channels.newChannel(shell.in()) : open(file)) {
        WlogInspection.Report report = WlogInspection.of(file.toString(), in, inspected::show);
        inspected.end(report, () -> InspectText.of(report));
        return exit(report.findingsCount());
      }
    }
  }

  @Command(
      name = "log-device",
      description =
          "Check a volume's log device: the super sectors, and the log from the oldest entry"
              + " to the end. Exit codes: 10 if the device is damaged, 1 if it is not a log device."
              + " If the volume is in use, the newest entry may appear torn.",
      footer = "  backstay inspect log-device /srv/vol0.log --records")
  static final class LogDevice extends ShellCommand {
    @Parameters(paramLabel = "FILE", description = "The log device.")
    private Path file;

    @Option(names = "--records", description = "Show each pack with its records.")
    private boolean records;

    @Override
    public Integer call() throws Exception {
      InspectOutput inspected = new InspectOutput(shell, records, "packs");
      try (FileChannel device = open(file)) {
        LogDeviceInspection.Report report =
            LogDeviceInspection.of(file.toString(), device, inspected::show);
        inspected.end(report, () -> InspectText.of(report));
        return exit(report.findingsCount());
      }
    }
  }

  @Command(
      name = "wdiff",
      description =
          "Check a wdiff, sorted or indexed: verify all checksums and decompress all data."
              + " Exit codes: 10 if the file is damaged, 1 if it is not a wdiff.",
      footer = {
        "  backstay inspect wdiff 20231114221320-M--10-11.wdiff",
        "  backstay inspect wdiff vol0.wdiff --records -o jsonl"
      })
  static final class Wdiff extends ShellCommand {
    @Parameters(paramLabel = "FILE", description = "The wdiff.")
    private Path file;

    @Option(names = "--records", description = "Show each record.")
    private boolean records;

    @Override
    public Integer call() throws Exception {
      InspectOutput inspected = new InspectOutput(shell, records, "records");
      try (DiffSource source = DiffFile.open(file)) {
        WdiffInspection.Report report =
            WdiffInspection.of(file.toString(), source, inspected::show);
        inspected.end(report, () -> InspectText.of(report));
        return exit(report.findingsCount());
      }
    }
  }
}
