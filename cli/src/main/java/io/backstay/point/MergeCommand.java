package io.backstay.point;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.backstay.command.GroupConnection;
import io.backstay.command.VolumeCommand;
import io.backstay.command.VolumeRecords;
import io.backstay.group.GroupFile;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.Work;
import io.backstay.terminal.ResultText;
import io.backstay.wire.Servers;
import io.backstay.workflow.Merge;
import java.util.Optional;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code merge}: removes the points between two others. */
@Command(
    name = "merge",
    description =
        "Remove the points between two points of a logged volume. Snapshots and points "
            + "in use stay. Asks for the volume's name.",
    footer = {
      "  backstay merge vol0 --from 7 --to 900 --dry-run",
      "  backstay merge vol0 --from 7 --to 900"
    })
public final class MergeCommand extends VolumeCommand {
  @Option(names = "--from", required = true, paramLabel = "G", description = "The first point.")
  private long fromGid;

  @Option(names = "--to", required = true, paramLabel = "G", description = "The last point.")
  private long toGid;

  @Mixin private RemovalOptions options;

  @Override
  public Integer call() throws Exception {
    Merge.Input input = new Merge.Input(volume, fromGid, toGid, options.archive);
    GroupFile group = shell.group();
    try (GroupConnection connection = new GroupConnection(shell.layout(), shell.time())) {
      Servers servers = connection.servers(group);
      ProtectionRecord record = VolumeRecords.find(servers, volume);
      String at = ArchivePoints.of(servers, record, options.archive).archive();
      Work work = new Work.Merge(fromGid, toGid, Optional.empty());
      return options.run(
          shell,
          group,
          connection,
          options.preview(work, volume, servers, at),
          new RemovalOptions.Order(
              "between gid %d and gid %d".formatted(fromGid, toGid), input, MergeCommand::text));
    }
  }

  public static String text(ObjectNode result) {
    return ResultText.of(
        result,
        "{volume}: {diffsBefore} diffs from gid {fromGid} to gid {toGid} at {archive} are"
            + " {diffsAfter} now ({bytesAfter:bytes}, were {bytesBefore:bytes}); {pointsDestroyed}"
            + " points destroyed, {seconds:s}");
  }
}
