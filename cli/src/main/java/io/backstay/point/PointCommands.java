package io.backstay.point;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.backstay.command.Confirmation;
import io.backstay.command.GroupConnection;
import io.backstay.command.RunStarter;
import io.backstay.command.Shell;
import io.backstay.command.VolumeCommand;
import io.backstay.command.VolumeRecords;
import io.backstay.group.GroupFile;
import io.backstay.model.Point;
import io.backstay.model.ProtectionRecord;
import io.backstay.terminal.Output;
import io.backstay.terminal.Quantity;
import io.backstay.terminal.ResultText;
import io.backstay.terminal.Table;
import io.backstay.wire.Command.ListPoints;
import io.backstay.wire.Servers;
import io.backstay.workflow.DeletePoint;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code point list | delete}. */
@Command(
    name = "point",
    description = "List and delete restorable points.",
    footer = "  backstay point list vol0")
public final class PointCommands {
  private PointCommands() {}

  public static CommandLine of(Shell shell) {
    return new CommandLine(new PointCommands())
        .addSubcommand(new ListAll().in(shell))
        .addSubcommand(new Delete().in(shell));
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
   * The range in which the real time of the point lies. It is not exact, because the clock of the
   * storage was changed at that time.
   */
  private static String words(Point.Doubt doubt) {
    return "%s to %s".formatted(Quantity.time(doubt.earliest()), Quantity.time(doubt.latest()));
  }

  @Command(
      name = "list",
      description =
          "List the points that you can restore, oldest first. KEPT: it was made on request, and"
              + " merges keep it. PROOF is shown if a point is unproven: somebody may have written"
              + " to the volume while it was read. For the disk of a virtual machine, it says"
              + " whether the files are consistent, or crash-consistent: as after a power failure.",
      footer = {
        "  backstay point list vol0 --last 20",
        "  backstay point list vol0 --snapshots -o json"
      })
  static final class ListAll extends VolumeCommand {
    @Option(names = "--snapshots", description = "Only points that somebody asked for.")
    private boolean snapshots;

    @Option(names = "--last", paramLabel = "N", description = "Only the newest N points.")
    private Integer last;

    @Option(
        names = "--archive",
        paramLabel = "SERVER",
        description = "Use this archive instead of the primary one.")
    private String archive;

    @Override
    public Integer call() throws Exception {
      if (last != null && last < 1)
        throw new IllegalArgumentException("--last %d: at least the newest one".formatted(last));
      GroupFile group = shell.group();
      try (GroupConnection connection = new GroupConnection(shell.layout(), shell.time())) {
        Servers servers = connection.servers(group);
        ProtectionRecord record = VolumeRecords.find(servers, volume);
        ArchivePoints from = ArchivePoints.of(servers, record, archive);
        List<String> aside = from.putAside();
        ListPoints.Only which = snapshots ? ListPoints.Only.EXPLICIT : ListPoints.Only.ANY;
        Output.Pages<Point> pages = shell.output().new Pages<>(PointCommands::table);
        if (last == null) from.forEachPage(which, pages::add);
        else pages.add(from.newest(last, which));
        pages.end(also(from.archive(), aside));
      }
      return 0;
    }

    /** Copies of other histories, which have their own lists of points (rule J4). */
    private static String also(String archive, List<String> aside) {
      return aside.stream()
          .map(name ->
              "put aside, of another history: backstay point list %1$s --archive %2$s (to delete it: backstay volume clear %1$s)"
                  .formatted(name, archive))
          .collect(Collectors.joining("\n"));
    }
  }

  @Command(
      name = "delete",
      description =
          "Delete one point. The newest point and points in use cannot be deleted. For 7 days, "
              + "'backstay undelete' brings it back. Asks for the volume's name.",
      footer = "  backstay point delete vol0 --gid 3")
  public static final class Delete extends VolumeCommand {
    @Option(
        names = "--gid",
        required = true,
        paramLabel = "G",
        description = "Generation id of the point.")
    private long gid;

    @Option(names = "--yes", description = "Do not ask for confirmation.")
    private boolean yes;

    @Override
    public Integer call() throws Exception {
      DeletePoint.Input input = new DeletePoint.Input(volume, gid);
      GroupFile group = shell.group();
      try (GroupConnection connection = new GroupConnection(shell.layout(), shell.time())) {
        if (!yes)
          new Confirmation(shell).ask(volume, "the point with gid %d of %s".formatted(gid, volume));
        return new RunStarter(shell, connection, group)
            .run(input, RunStarter.Stay.FOLLOW, Delete::text);
      }
    }

    public static String text(ObjectNode result) {
      return ResultText.of(
          result,
          result.hasNonNull("recoverableUntil")
              ? "{volume}: point {gid} deleted; to bring it back until {recoverableUntil:time}:"
                  + " backstay undelete {volume} --gid {gid}"
              : "{volume}: point {gid} destroyed, {bytesFreed:bytes} freed");
    }
  }
}
