package io.backstay.cli.file;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.backstay.cli.command.ArchiveOption;
import io.backstay.cli.command.Shell;
import io.backstay.cli.command.ShellCommand;
import io.backstay.cli.point.PointOptions;
import io.backstay.cli.terminal.Quantity;
import io.backstay.cli.terminal.Table;
import io.backstay.client.connection.Failure;
import io.backstay.client.file.Extraction.Copied;
import io.backstay.client.file.FileClient;
import io.backstay.client.point.FoundPoint;
import io.backstay.device.LinuxDevices;
import io.backstay.files.FileEntry;
import io.backstay.files.GuestPaths;
import io.backstay.files.Partition;
import io.backstay.host.group.MachineFiles;
import io.backstay.model.RefusedException;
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

  public static CommandLine of(Shell shell) {
    return new CommandLine(new FileCommands())
        .addSubcommand(new ListFiles().in(shell))
        .addSubcommand(new Get().in(shell));
  }

  static final class Place {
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

    FoundPoint find(Shell shell) throws RefusedException, IOException, InterruptedException {
      return point.find(shell, volume, shell.localGroup().prepareReading(volume, archive.name()));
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
  static final class ListFiles extends ShellCommand {
    @Mixin private Place place;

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
    record Listed(
        String volume,
        long gid,
        Instant time,
        List<Partition> partitions,
        @JsonInclude(JsonInclude.Include.NON_ABSENT) Optional<String> partition,
        String path,
        List<FileEntry> entries) {}

    @Override
    public Integer call() throws Exception {
      String wanted = GuestPaths.normal(path);
      FoundPoint point = place.find(shell);
      FileClient.Listing found =
          shell.client().files().list(point, place.partition, path, ENTRIES_MAX);
      Listed listed =
          new Listed(
              place.volume,
              point.gid(),
              point.chosen().point().time(),
              found.partitions(),
              found.partition(),
              "/" + wanted,
              found.entries());
      shell
          .output()
          .object(listed, () -> found.partition().isEmpty() ? partitions(listed) : entries(listed));
      return 0;
    }

    private static String partitions(Listed listed) {
      Table table = new Table("partition", "size", "content", "label");
      for (Partition one : listed.partitions())
        table.row(
            one.name(),
            Quantity.bytes(one.sizeBytes()),
            one.type().orElse(null),
            one.label().orElse(null));
      return table.toString();
    }

    private static String entries(Listed listed) {
      if (listed.entries().isEmpty()) return "an empty directory";
      Table table = new Table("modified", "size", "name");
      for (FileEntry entry : listed.entries())
        table.row(
            entry.modified().map(Quantity::time).orElse(null),
            entry.kind() == FileEntry.Kind.FILE ? Quantity.bytes(entry.sizeBytes()) : "",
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
  static final class Get extends ShellCommand {
    @Mixin private Place place;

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
    record Got(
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
      String wanted = GuestPaths.normal(path);
      Path directory = to.toAbsolutePath().normalize();
      // The directory itself may contain Backstay's directories; only the copy must be outside
      // them.
      String copy =
          directory
              + "/"
              + (wanted.isEmpty() ? place.volume : wanted.substring(wanted.lastIndexOf('/') + 1));
      MachineFiles.requireUnused(copy, new LinuxDevices(shell.time()));
      FoundPoint point = place.find(shell);
      FileClient.Got found = shell.client().files().get(point, place.partition, path, directory);
      if (found.repaired())
        shell
            .output()
            .say(
                "warning: the file system is damaged and had to be repaired before it"
                    + " could be read; check the copied files");
      Copied copied = found.copied();
      Got got =
          new Got(
              place.volume,
              point.gid(),
              point.chosen().point().time(),
              found.partition(),
              "/" + wanted,
              copied.to().toString(),
              copied.files(),
              copied.bytes(),
              copied.problem());
      shell.output().object(got, () -> text(got, point.chosen()));
      return got.problem().isPresent() ? Failure.EXIT_PARTIAL : 0;
    }

    private static String text(Got got, ChosenPoint point) {
      return "%s: %d file%s, %s, from %s%s"
          .formatted(
              got.to(),
              got.files(),
              got.files() == 1 ? "" : "s",
              Quantity.bytes(got.bytes()),
              Quantity.times(point.words()),
              got.problem().map("%nThe copy is incomplete: %s"::formatted).orElse(""));
    }
  }
}
