package io.backstay.cli.file;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.backstay.cli.command.Shell;
import io.backstay.cli.command.ShellCommand;
import io.backstay.cli.point.PointOptions;
import io.backstay.cli.terminal.Quantity;
import io.backstay.cli.terminal.Table;
import io.backstay.client.connection.Failure;
import io.backstay.client.point.FoundPoint;
import io.backstay.client.point.ReadPoint;
import io.backstay.device.Tools;
import io.backstay.host.file.Extraction;
import io.backstay.host.file.Extraction.Copied;
import io.backstay.host.file.FileEntry;
import io.backstay.host.file.Partition;
import io.backstay.host.file.PointFiles;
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
        paramLabel = "N",
        description =
            "Search only this partition. Default: the partition that contains the" + " path.")
    private Integer partition;

    @Option(names = "--archive", paramLabel = "SERVER", description = PointOptions.ARCHIVE)
    private String archive;
  }

  private interface Reading {
    int read(ChosenPoint point, PointFiles files)
        throws IOException, InterruptedException, RefusedException;
  }

  private static int read(Shell shell, Place place, Reading reading)
      throws IOException, InterruptedException, RefusedException {
    FoundPoint found = place.point.find(shell, place.volume, place.archive);
    try (ReadPoint point = shell.client().exports().read(found);
        PointFiles files = PointFiles.of(new Tools(shell.path()), shell.time(), point.nbdUri())) {
      return reading.read(found.chosen(), files);
    }
  }

  /** Accepts paths in the guest's notation: "/etc/fstab", "etc/", "\\Users\\anna". */
  static String normal(String path) {
    List<String> names =
        List.of(path.split(path.contains("/") ? "/" : "\\\\")).stream()
            .filter(name -> !name.isEmpty() && !name.equals("."))
            .toList();
    if (names.contains(".."))
      throw new IllegalArgumentException("'%s': the path must not contain '..'".formatted(path));
    return String.join("/", names);
  }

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
        @JsonInclude(JsonInclude.Include.NON_ABSENT) Optional<Integer> partition,
        String path,
        List<FileEntry> entries) {}

    @Override
    public Integer call() throws Exception {
      String wanted = normal(path);
      return read(
          shell,
          place,
          (point, files) -> {
            boolean isChoice =
                wanted.isEmpty() && place.partition == null && files.readable().size() != 1;
            Optional<PointFiles.Found> found =
                isChoice ? Optional.empty() : Optional.of(files.find(wanted, place.partition));
            Listed listed =
                new Listed(
                    place.volume,
                    point.point().gid(),
                    point.point().time(),
                    files.partitions(),
                    found.map(match -> match.partition().number()),
                    "/" + wanted,
                    found.map(PointFiles.Found::entries).orElse(List.of()));
            shell.output().object(listed, () -> isChoice ? partitions(files) : entries(listed));
            return 0;
          });
    }

    private static String partitions(PointFiles files) {
      Table table = new Table("partition", "size", "content", "label");
      for (Partition one : files.partitions())
        table.row(
            one.number(),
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
     * @param partition 0 if the disk has no partitions
     * @param problem describes any data that is missing or incomplete
     */
    record Got(
        String volume,
        long gid,
        Instant time,
        int partition,
        String path,
        String to,
        long files,
        long bytes,
        @JsonInclude(JsonInclude.Include.NON_ABSENT) Optional<String> problem) {}

    @Override
    public Integer call() throws Exception {
      String wanted = normal(path);
      return read(
          shell,
          place,
          (point, files) -> {
            PointFiles.Found found = files.find(wanted, place.partition);
            if (files.wasRepaired(found.partition()))
              shell
                  .output()
                  .say(
                      "warning: the file system is damaged and had to be repaired before it"
                          + " could be read; check the copied files");
            String name =
                wanted.isEmpty() ? place.volume : wanted.substring(wanted.lastIndexOf('/') + 1);
            try (Extraction extraction =
                Extraction.to(files.sandboxUser(), to.toAbsolutePath().normalize(), name)) {
              Copied copied = extraction.copy(files.reader(found.partition()), found.path());
              Got got =
                  new Got(
                      place.volume,
                      point.point().gid(),
                      point.point().time(),
                      found.partition().number(),
                      "/" + wanted,
                      copied.to().toString(),
                      copied.files(),
                      copied.bytes(),
                      copied.problem());
              shell.output().object(got, () -> text(got, point));
              return got.problem().isPresent() ? Failure.EXIT_PARTIAL : 0;
            }
          });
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
