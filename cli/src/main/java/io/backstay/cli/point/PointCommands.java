package io.backstay.cli.point;

import io.backstay.cli.command.ArchiveOrBucketOption;
import io.backstay.cli.command.CliContext;
import io.backstay.cli.command.ConfirmationPrompt;
import io.backstay.cli.command.SingleVolumeCommand;
import io.backstay.cli.command.YesOption;
import io.backstay.cli.terminal.Output;
import io.backstay.cli.terminal.Table;
import io.backstay.cli.terminal.UnitFormat;
import io.backstay.client.point.PointBrowser;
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

  public static CommandLine createCommandLine(CliContext cliContext) {
    return new CommandLine(new PointCommands())
        .addSubcommand(new ListAll().bindContext(cliContext))
        .addSubcommand(new Delete().bindContext(cliContext))
        .addSubcommand(new Undelete().bindContext(cliContext));
  }

  public static String formatPointTable(List<Point> points) {
    if (points.isEmpty()) return "no restorable points";
    boolean dirty = points.stream().anyMatch(point -> !point.clean());
    Set<Point.ConsistencyProof> usual =
        EnumSet.of(Point.ConsistencyProof.FROZEN, Point.ConsistencyProof.UNCHANGED);
    boolean proofs = points.stream().anyMatch(point -> !usual.contains(point.proof()));
    boolean timeRanges = points.stream().anyMatch(point -> point.timeRange().isPresent());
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
            timeRanges ? "time in doubt" : "",
            locks ? "locked until" : "");
    for (Point point : points) {
      table.addRow(
          point.gid(),
          UnitFormat.time(point.time()),
          point.label().orElse(null),
          point.explicit() ? "yes" : "no",
          UnitFormat.bytes(point.sizeBytes()),
          UnitFormat.bytes(point.storedBytes()),
          dirty ? point.clean() ? "yes" : "no" : "",
          proofs ? point.proof().externalName() : "",
          point.timeRange().map(PointCommands::formatTimeRange).orElse(timeRanges ? null : ""),
          point.lockedUntil().map(UnitFormat::time).orElse(locks ? null : ""));
    }
    return table.toString();
  }

  /**
   * The interval in which the point was created. The exact time is unknown, because the storage
   * server's clock was adjusted during that period.
   */
  private static String formatTimeRange(Point.TimeRange timeRange) {
    return "%s to %s"
        .formatted(UnitFormat.time(timeRange.earliest()), UnitFormat.time(timeRange.latest()));
  }

  @Command(
      name = "list",
      description =
          "List the points that you can restore, oldest first. KEPT: the point was created on"
              + " request, and merges keep it. The PROOF column appears if a point is unproven,"
              + " meaning that the volume may have changed while it was being read. For a virtual"
              + " machine's disk, PROOF shows whether the files are consistent, or only"
              + " crash-consistent (as after a power failure). The continuous points of a VM are crash-consistent too.",
      footer = {
        "  backstay point list vol0 --last 20",
        "  backstay point list vol0 --snapshots -o json"
      })
  static final class ListAll extends SingleVolumeCommand {
    @Option(names = "--snapshots", description = "List only points that were created on request.")
    private boolean snapshots;

    @Option(names = "--last", paramLabel = "N", description = "List only the newest N points.")
    private Integer last;

    @Mixin private ArchiveOrBucketOption archive;

    @Override
    public Integer call() throws Exception {
      if (last != null && last < 1)
        throw new IllegalArgumentException("--last %d: must be at least 1".formatted(last));
      PointBrowser from =
          cliContext.client().points().browseArchiveOrBucket(volume, archive.name());
      List<String> quarantined = from.quarantinedCopyNames();
      ListPoints.PointKindFilter which =
          snapshots ? ListPoints.PointKindFilter.EXPLICIT : ListPoints.PointKindFilter.ANY;
      Output.PagePrinter<Point> pages =
          cliContext.output().new PagePrinter<>(PointCommands::formatPointTable);
      if (last == null) from.forEachPage(which, pages::printPage);
      else pages.printPage(from.listNewest(last, which));
      pages.finish(quarantineNote(from.archive(), quarantined));
      return 0;
    }

    /** Lists quarantined copies whose history diverged; each has its own points. */
    private static String quarantineNote(String archive, List<String> quarantined) {
      return quarantined.stream()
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
  public static final class Delete extends SingleVolumeCommand {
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
      cliContext.client().runs().requireCanStartRuns();
      if (!yes.isSet())
        new ConfirmationPrompt(cliContext)
            .confirmDestruction(volume, "the point with gid %d of %s".formatted(gid, volume));
      return run(input);
    }
  }

  @Command(
      name = "undelete",
      description =
          "Recover a deleted point. This is possible for 7 days, unless the archive's disk fills"
              + " up first.",
      footer = {"  backstay volume list --deleted", "  backstay point undelete vol0 --gid 3"})
  static final class Undelete extends SingleVolumeCommand {
    @Option(
        names = "--gid",
        required = true,
        paramLabel = "G",
        description = "Generation id of the point.")
    private long gid;

    @Override
    public Integer call() throws Exception {
      print(
          cliContext.client().points().undelete(volume, gid),
          result -> "%s: point %d was recovered on %s".formatted(volume, gid, result.archive()));
      return 0;
    }
  }
}
