package io.backstay.file;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.backstay.command.GroupConnection;
import io.backstay.command.Shell;
import io.backstay.command.ShellCommand;
import io.backstay.command.Tools;
import io.backstay.file.Extraction.Copied;
import io.backstay.group.GroupFile;
import io.backstay.model.RefusedException;
import io.backstay.point.PointOptions;
import io.backstay.point.ReadPoint;
import io.backstay.terminal.Failure;
import io.backstay.terminal.Quantity;
import io.backstay.terminal.Table;
import io.backstay.workflow.WhichPoint;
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
    description = "List and get single files of a backup, without restoring the volume.",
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

  /** Options that both commands have. */
  static final class Place {
    @Parameters(index = "0", paramLabel = "NAME", description = "Name of the volume.")
    private String volume;

    @Mixin private PointOptions point;

    @Option(
        names = "--partition",
        paramLabel = "N",
        description = "Only this partition. Default: the one that has the path.")
    private Integer partition;

    @Option(
        names = "--archive",
        paramLabel = "SERVER",
        description = "Use this archive instead of the primary one.")
    private String archive;
  }

  private interface Reading {
    int read(ReadPoint point, PointFiles files)
        throws IOException, InterruptedException, RefusedException;
  }

  private static int read(Shell shell, Place place, Reading reading)
      throws IOException, InterruptedException, RefusedException {
    WhichPoint which = place.point.which(shell);
    GroupFile group = shell.group();
    try (GroupConnection connection = new GroupConnection(shell.layout(), shell.time());
        ReadPoint point =
            ReadPoint.open(shell, connection.servers(group), place.volume, which, place.archive);
        PointFiles files = PointFiles.of(new Tools(shell.path()), shell.time(), point.nbdUri())) {
      return reading.read(point, files);
    }
  }

  /** Accepts paths as the guest writes them: "/etc/fstab", "etc/", "\\Users\\anna". */
  static String normal(String path) {
    List<String> names =
        List.of(path.split(path.contains("/") ? "/" : "\\\\")).stream()
            .filter(name -> !name.isEmpty() && !name.equals("."))
            .toList();
    if (names.contains(".."))
      throw new IllegalArgumentException("'%s': give the path without '..'".formatted(path));
    return String.join("/", names);
  }

  @Command(
      name = "list",
      description =
          "List a directory of a point. Without PATH: the root directory, or the partitions if "
              + "several have a file system. Default: the newest point.",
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
     * @param partition that has the path; absent if there is a choice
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
                    point.chosen().point().gid(),
                    point.chosen().point().time(),
                    files.partitions(),
                    found.map(its -> its.partition().number()),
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
          "Copy a file, or a directory with everything in it, from a point to this machine. "
              + "Nothing is overwritten. Default: the newest point.",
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
     * @param problem which data are missing or incomplete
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
                      "warning: the file system is damaged and was read after a repair; check the copy");
            String name =
                wanted.isEmpty() ? place.volume : wanted.substring(wanted.lastIndexOf('/') + 1);
            try (Extraction extraction =
                Extraction.to(files.stranger(), to.toAbsolutePath().normalize(), name)) {
              Copied copied = extraction.copy(files.reader(found.partition()), found.path());
              Got got =
                  new Got(
                      place.volume,
                      point.chosen().point().gid(),
                      point.chosen().point().time(),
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

    private static String text(Got got, ReadPoint point) {
      return "%s: %d file%s, %s, from %s%s"
          .formatted(
              got.to(),
              got.files(),
              got.files() == 1 ? "" : "s",
              Quantity.bytes(got.bytes()),
              Quantity.times(point.chosen().words()),
              got.problem().map("%nThe copy is incomplete: %s"::formatted).orElse(""));
    }
  }
}
