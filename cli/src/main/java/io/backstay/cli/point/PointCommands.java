package io.backstay.cli.point;

import io.backstay.cli.command.ArchiveOrBucketOption;
import io.backstay.cli.command.Confirmation;
import io.backstay.cli.command.Shell;
import io.backstay.cli.command.VolumeCommand;
import io.backstay.cli.command.YesOption;
import io.backstay.cli.terminal.Output;
import io.backstay.cli.terminal.Quantity;
import io.backstay.cli.terminal.Table;
import io.backstay.client.point.ArchivePoints;
import io.backstay.model.Point;
import io.backstay.wire.Command.ListPoints;
import io.backstay.workflow.retention.DeletePointWorkflow;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code point list | delete | undelete}. */
@Command(
    name = "point",
    description = "List, delete and undelete restorable points.",
    footer = "  backstay point list vol0")
public final class PointCommands {
  private PointCommands() {}

  public static CommandLine of(Shell shell) {
    return new CommandLine(new PointCommands())
        .addSubcommand(new ListAll().in(shell))
        .addSubcommand(new Delete().in(shell))
        .addSubcommand(new Undelete().in(shell));
  }

  public static String table(List<Point> points) {
    if (points.isEmpty()) return "no restorable points";
    boolean dirty = points.stream().anyMatch(point -> !point.clean());
    Set<Point.Proof> usual = EnumSet.of(Point.Proof.FROZEN, Point.Proof.UNCHANGED);
    boolean proofs = points.stream().anyMatch(point -> !usual.contains(point.proof()));
    boolean doubts = points.stream().anyMatch(point -> point.doubt().isPresent());
    boolean locks = points.stream().anyMatch(point -> point.lockedUntil().isPresent());
    Table table =
        new Table(
            "gid",
            "time",
            "label",
            "kept",
            "size",
            "stored",
            dirty ? "clean" : "",
            proofs ? "proof" : "",
            doubts ? "time in doubt" : "",
            locks ? "locked until" : "");
    for (Point point : points) {
      table.row(
          point.gid(),
          Quantity.time(point.time()),
          point.label().orElse(null),
          point.explicit() ? "yes" : "no",
          Quantity.bytes(point.sizeBytes()),
          Quantity.bytes(point.storedBytes()),
          dirty ? point.clean() ? "yes" : "no" : "",
          proofs ? point.proof().word() : "",
          point.doubt().map(PointCommands::words).orElse(doubts ? null : ""),
          point.lockedUntil().map(Quantity::time).orElse(locks ? null : ""));
    }
    return table.toString();
  }

  /**
   * The interval in which the point was created. The exact time is unknown, because the storage
   * server's clock was adjusted during that period.
   */
  private static String words(Point.Doubt doubt) {
    return "%s to %s".formatted(Quantity.time(doubt.earliest()), Quantity.time(doubt.latest()));
  }

  @Command(
      name = "list",
      description =
          "List the points that you can restore, oldest first. KEPT: the point was created on"
              + " request, and merges keep it. The PROOF column appears if a point is unproven,"
              + " meaning that the volume may have changed while it was being read. For a virtual"
              + " machine's disk, PROOF shows whether the files are consistent, or only"
              + " crash-consistent (as after a power failure).",
      footer = {
        "  backstay point list vol0 --last 20",
        "  backstay point list vol0 --snapshots -o json"
      })
  static final class ListAll extends VolumeCommand {
    @Option(names = "--snapshots", description = "List only points that were created on request.")
    private boolean snapshots;

    @Option(names = "--last", paramLabel = "N", description = "List only the newest N points.")
    private Integer last;

    @Mixin private ArchiveOrBucketOption archive;

    @Override
    public Integer call() throws Exception {
      if (last != null && last < 1)
        throw new IllegalArgumentException("--last %d: must be at least 1".formatted(last));
      ArchivePoints from = shell.client().points().ofCopy(volume, archive.name());
      List<String> aside = from.setAsideNames();
      ListPoints.Only which = snapshots ? ListPoints.Only.EXPLICIT : ListPoints.Only.ANY;
      Output.Pages<Point> pages = shell.output().new Pages<>(PointCommands::table);
      if (last == null) from.forEachPage(which, pages::add);
      else pages.add(from.newest(last, which));
      pages.end(also(from.archive(), aside));
      return 0;
    }

    /** Lists quarantined copies whose history diverged; each has its own points (rule J4). */
    private static String also(String archive, List<String> aside) {
      return aside.stream()
          .map(name ->
              "quarantined copy with diverged data; to list its points: backstay point list %1$s --archive %2$s (to delete it: backstay volume delete %1$s)"
                  .formatted(name, archive))
          .collect(Collectors.joining("\n"));
    }
  }

  @Command(
      name = "delete",
      description =
          "Delete one point. The newest point and points in use cannot be deleted. For 7"
              + " days, 'backstay point undelete' can recover the deleted point. Asks you to type the"
              + " volume's name.",
      footer = "  backstay point delete vol0 --gid 3")
  public static final class Delete extends VolumeCommand {
    @Option(
        names = "--gid",
        required = true,
        paramLabel = "G",
        description = "Generation id of the point.")
    private long gid;

    @Mixin private YesOption yes;

    @Override
    public Integer call() throws Exception {
      var input = new DeletePointWorkflow.Input(volume, gid);
      shell.client().runs().requireAvailable();
      if (!yes.isSet())
        new Confirmation(shell).ask(volume, "the point with gid %d of %s".formatted(gid, volume));
      return run(input);
    }
  }

  @Command(
      name = "undelete",
      description =
          "Recover a deleted point. This is possible for 7 days, unless the archive's disk fills"
              + " up first.",
      footer = {"  backstay volume list --deleted", "  backstay point undelete vol0 --gid 3"})
  static final class Undelete extends VolumeCommand {
    @Option(
        names = "--gid",
        required = true,
        paramLabel = "G",
        description = "Generation id of the point.")
    private long gid;

    @Override
    public Integer call() throws Exception {
      print(
          shell.client().points().undelete(volume, gid),
          result -> "%s: point %d was recovered on %s".formatted(volume, gid, result.archive()));
      return 0;
    }
  }
}
