package io.backstay.point;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.backstay.command.GroupConnection;
import io.backstay.command.VolumeCommand;
import io.backstay.command.VolumeRecords;
import io.backstay.group.GroupFile;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.Work;
import io.backstay.policy.ChosenPoint;
import io.backstay.terminal.Quantity;
import io.backstay.terminal.ResultText;
import io.backstay.wire.Servers;
import io.backstay.workflow.Apply;
import io.backstay.workflow.WhichPoint;
import java.util.Optional;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/** {@code apply}: makes a point the oldest one. */
@Command(
    name = "apply",
    description =
        "Merge all changes up to a point into the base image. This point becomes the "
            + "oldest one. Older points are destroyed. Asks for the volume's name.",
    footer = {
      "  backstay apply vol0 --gid 7 --dry-run",
      "  backstay apply vol0 --at '2026-11-21 08:00'"
    })
public final class ApplyCommand extends VolumeCommand {
  @Mixin private PointOptions point;

  @Mixin private RemovalOptions options;

  @Override
  public Integer call() throws Exception {
    WhichPoint which = point.which(shell);
    which.requireNamed();
    GroupFile group = shell.group();
    try (GroupConnection connection = new GroupConnection(shell.layout(), shell.time())) {
      Servers servers = connection.servers(group);
      ProtectionRecord record = VolumeRecords.find(servers, volume);
      ArchivePoints points = ArchivePoints.of(servers, record, options.archive);
      ChosenPoint chosen = points.choose(which.wanted(record));
      long gid = chosen.point().gid();
      shell.output().say("backstay: up to " + Quantity.times(chosen.words()));
      Work work = new Work.Apply(gid, Optional.empty());
      return options.run(
          shell,
          group,
          connection,
          options.preview(work, volume, servers, points.archive()),
          // Names the point by its gid, so that exactly the confirmed points are removed.
          new RemovalOptions.Order(
              "all before gid %d".formatted(gid),
              new Apply.Input(volume, gid, null, null, null, options.archive),
              ApplyCommand::text));
    }
  }

  public static String text(ObjectNode result) {
    return ResultText.of(
        result,
        "{volume}: gid {gid} is the oldest point at {archive}; {diffs} diffs applied,"
            + " {pointsDestroyed} points destroyed, {bytesFreed:bytes} freed, {seconds:s}");
  }
}
