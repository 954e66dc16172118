package io.backstay.cli.file;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.backstay.cli.command.ArchiveOption;
import io.backstay.cli.command.CliCommand;
import io.backstay.cli.command.CliContext;
import io.backstay.cli.point.PointOptions;
import io.backstay.cli.terminal.Table;
import io.backstay.cli.terminal.UnitFormat;
import io.backstay.client.connection.CommandError;
import io.backstay.client.file.FileClient;
import io.backstay.client.file.FileExtractor.CopyResult;
import io.backstay.client.point.LocatedPoint;
import io.backstay.device.LinuxDeviceProvider;
import io.backstay.files.FileEntry;
import io.backstay.files.GuestPaths;
import io.backstay.files.Partition;
import io.backstay.host.group.SharedHostPaths;
import io.backstay.model.BackstayException;
import io.backstay.policy.ChosenPoint;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code file list | get}. */
@Command(
    name = "file",
    description =
        "List and extract individual files from a backup, without restoring the" + " volume.",
    footer = {
      "  backstay file list vol0 /etc",
      "  backstay file get vol0 --at '2026-11-21 08:00' /etc/fstab --to /srv/found"
    })
public final class FileCommands {
  private FileCommands() {}

  public static CommandLine createCommandLine(CliContext cliContext) {
    return new CommandLine(new FileCommands())
        .addSubcommand(new ListFiles().bindContext(cliContext))
        .addSubcommand(new Get().bindContext(cliContext));
  }

  static final class SourceOptions {
    @Parameters(index = "0", paramLabel = "NAME", description = "Name of the volume.")
    private String volume;

    @Mixin private PointOptions point;

    @Option(
        names = "--partition",
        paramLabel = "P",
        description =
            "Search only this partition, logical volume or Btrfs subvolume, such as 2, vg/root or"
                + " 2:@home. Default: the one that contains the path.")
    private Optional<String> partition = Optional.empty();

    @Mixin private ArchiveOption archive;

    LocatedPoint resolvePoint(CliContext cliContext)
        throws BackstayException, IOException, InterruptedException {
      return point.resolvePoint(
          cliContext,
          volume,
          cliContext.localGroup().selectArchiveAndCredentials(volume, archive.name()));
    }
  }

  /** More than an archive lists. */
  private static final int ENTRIES_MAX = 1_000_000;

  @Command(
      name = "list",
      description =
          "List a directory in a restore point. Without PATH, lists the root directory, or the"
              + " partitions if more than one contains a file system. Default: the newest point.",
      footer = {
        "  backstay file list vol0",
        "  backstay file list vol0 /home/anna --at '2026-11-21 08:00'"
      })
  static final class ListFiles extends CliCommand {
    @Mixin private SourceOptions source;

    @Parameters(
        index = "1",
        arity = "0..1",
        paramLabel = "PATH",
        defaultValue = "/",
        description = "Directory or file in the volume.")
    private String path;

    /**
     * @param partition the partition that contains the path; absent if the user must first choose
     *     one
     */
    record Result(
        String volume,
        long gid,
        Instant time,
        List<Partition> partitions,
        @JsonInclude(JsonInclude.Include.NON_ABSENT) Optional<String> partition,
        String path,
        List<FileEntry> entries) {}

    @Override
    public Integer call() throws Exception {
      String wanted = GuestPaths.normalize(path);
      LocatedPoint point = source.resolvePoint(cliContext);
      FileClient.Listing found =
          cliContext.client().files().list(point, source.partition, path, ENTRIES_MAX);
      Result result =
          new Result(
              source.volume,
              point.gid(),
              point.chosen().point().time(),
              found.partitions(),
              found.partition(),
              "/" + wanted,
              found.entries());
      cliContext
          .output()
          .printObject(
              result, () -> found.partition().isEmpty() ? partitions(result) : entries(result));
      return 0;
    }

    private static String partitions(Result result) {
      Table table = new Table("partition", "size", "content", "label");
      for (Partition partition : result.partitions())
        table.addRow(
            partition.name(),
            UnitFormat.bytes(partition.sizeBytes()),
            partition.type().orElse(null),
            partition.label().orElse(null));
      return table.toString();
    }

    private static String entries(Result result) {
      if (result.entries().isEmpty()) return "an empty directory";
      Table table = new Table("modified", "size", "name");
      for (FileEntry entry : result.entries())
        table.addRow(
            entry.modified().map(UnitFormat::time).orElse(null),
            entry.kind() == FileEntry.Kind.FILE ? UnitFormat.bytes(entry.sizeBytes()) : "",
            switch (entry.kind()) {
              case FILE -> entry.name();
              case DIRECTORY -> entry.name() + "/";
              case LINK -> entry.name() + " -> " + entry.link().orElse("?");
            });
      return table.toString();
    }
  }

  @Command(
      name = "get",
      description =
          "Copy a file or a whole directory from a restore point to this host. Nothing is"
              + " overwritten. Default: the newest point.",
      footer = {
        "  backstay file get vol0 /etc/fstab --to /srv/found",
        "  backstay file get vol0 /home/anna --at '2026-11-21 08:00' --to ."
      })
  static final class Get extends CliCommand {
    @Mixin private SourceOptions source;

    @Parameters(index = "1", paramLabel = "PATH", description = "File or directory in the volume.")
    private String path;

    @Option(
        names = "--to",
        required = true,
        paramLabel = "DIR",
        description = "Directory for the copy. It is created if it does not exist.")
    private Path to;

    /**
     * @param partition "0" if the disk has no partitions
     * @param problem describes any data that is missing or incomplete
     */
    record Result(
        String volume,
        long gid,
        Instant time,
        String partition,
        String path,
        String to,
        long files,
        long bytes,
        @JsonInclude(JsonInclude.Include.NON_ABSENT) Optional<String> problem) {}

    @Override
    public Integer call() throws Exception {
      String wanted = GuestPaths.normalize(path);
      Path directory = to.toAbsolutePath().normalize();
      // The directory itself may contain Backstay's directories; only the copy must be outside
      // them.
      String copy =
          directory
              + "/"
              + (wanted.isEmpty() ? source.volume : wanted.substring(wanted.lastIndexOf('/') + 1));
      SharedHostPaths.requireUnused(copy, new LinuxDeviceProvider(cliContext.env()));
      LocatedPoint point = source.resolvePoint(cliContext);
      FileClient.ExtractResult found =
          cliContext.client().files().extract(point, source.partition, path, directory);
      if (found.repaired())
        cliContext
            .output()
            .printMessage(
                "warning: the file system is damaged and had to be repaired before it"
                    + " could be read; check the copied files");
      CopyResult copyResult = found.copied();
      Result result =
          new Result(
              source.volume,
              point.gid(),
              point.chosen().point().time(),
              found.partition(),
              "/" + wanted,
              copyResult.to().toString(),
              copyResult.files(),
              copyResult.bytes(),
              copyResult.problem());
      cliContext.output().printObject(result, () -> text(result, point.chosen()));
      return result.problem().isPresent() ? CommandError.EXIT_PARTIAL : 0;
    }

    private static String text(Result result, ChosenPoint point) {
      return "%s: %d file%s, %s, from %s%s"
          .formatted(
              result.to(),
              result.files(),
              result.files() == 1 ? "" : "s",
              UnitFormat.bytes(result.bytes()),
              UnitFormat.localizeTimes(point.description()),
              result.problem().map("%nThe copy is incomplete: %s"::formatted).orElse(""));
    }
  }
}
