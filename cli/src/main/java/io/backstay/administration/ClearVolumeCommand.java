package io.backstay.administration;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.backstay.command.Confirmation;
import io.backstay.command.DryRunObstacles;
import io.backstay.command.GroupConnection;
import io.backstay.command.RunStarter;
import io.backstay.command.VolumeCommand;
import io.backstay.command.VolumeRecords;
import io.backstay.group.GroupFile;
import io.backstay.model.Names;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.model.VolumeKind;
import io.backstay.point.ArchivePoints;
import io.backstay.policy.ClearVolumePlan;
import io.backstay.terminal.ResultText;
import io.backstay.wire.Command.FindOwnPlace;
import io.backstay.wire.ConnectedClients;
import io.backstay.wire.Reply;
import io.backstay.wire.Servers;
import io.backstay.wire.UnreachableException;
import io.backstay.workflow.ClearVolume;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code volume clear}. */
@Command(
    name = "clear",
    description =
        "Remove a volume from the group and delete all its restorable points. For 7 days, "
            + "'backstay undelete' brings it back, unless the disk of its archive is full. The data "
            + "in the volume stay. For a logged volume, the log is first written to its data "
            + "device; a data file that Backstay created is renamed, and the new name is "
            + "printed. Shows what is deleted and asks for the volume's name. Refused while "
            + "an NBD client is connected. With the name of a copy that was put aside, such as "
            + "vol0~3f2a9c01, only this copy is deleted, for good. For a volume that was cleared, "
            + "that is possible from the next day on.",
    footer = "  backstay volume clear vol0 --dry-run")
public final class ClearVolumeCommand extends VolumeCommand {
  @Option(
      names = "--delete-data",
      description =
          "Also delete the data of a logged volume, if Backstay created its data file. "
              + "'undelete' brings them back, too. Your own device or file stays. If the log "
              + "cannot be written to the data device, its writes are lost.")
  private boolean deleteData;

  @Option(
      names = "--dry-run",
      description = "Show what would be deleted and what would stay. Changes nothing.")
  private boolean dryRun;

  @Option(names = "--yes", description = "Do not ask for confirmation.")
  private boolean yes;

  /** The effect on the data in the volume. */
  enum Fate {
    /** The data stay in place. */
    STAYS("stays in %s"),
    RENAMED("stays; its file %s is renamed, or deleted if nobody ever wrote to it"),
    DELETED("%s is DELETED after 7 days, or when the disk is full"),
    UNKNOWN("%s; the storage does not answer, so it is not known whether the file is kept");

    private final String words;

    Fate(String words) {
      this.words = words;
    }
  }

  /**
   * @param count of its restorable points, which are destroyed; empty if not known now
   */
  record Points(String archive, Optional<Integer> count) {}

  /**
   * The effects of clearing the volume.
   *
   * @param path of the data now, on the storage's node
   * @param obstacles why it would be refused now
   */
  record Effect(
      String volume,
      List<Points> points,
      Fate data,
      String storage,
      String path,
      List<Refusal> obstacles) {
    String text() {
      List<String> lines = new ArrayList<>();
      lines.add("clearing %s:".formatted(volume));
      for (Points its : points)
        lines.add(
            "  points at %s: %s"
                .formatted(
                    its.archive,
                    its.count
                        .map(count -> count == 0 ? "none" : count + " DELETED")
                        .orElse("all DELETED; it does not answer, so their number is not known")));
      lines.add("  data at %s: %s".formatted(storage, data.words.formatted(path)));
      if (!Names.isPutAside(volume))
        lines.add("  for 7 days, unless the disk is full: backstay undelete " + volume);
      lines.addAll(DryRunObstacles.lines(obstacles));
      return String.join("\n", lines);
    }
  }

  @Override
  public Integer call() throws Exception {
    GroupFile group = shell.group();
    try (GroupConnection connection = new GroupConnection(shell.layout(), shell.time())) {
      Effect effect = effect(connection.servers(group));
      if (dryRun) {
        shell.output().object(effect, effect::text);
        return 0;
      }
      DryRunObstacles.requireNone(effect.obstacles);
      connection.runs(group); // Refuses on a host without a key, before anything is announced.
      shell.output().say(effect.text());
      String what = "all restorable points of " + volume + (deleteData ? " and its data" : "");
      if (!yes) new Confirmation(shell).ask(volume, what);
      return new RunStarter(shell, connection, group)
          .run(
              new ClearVolume.Input(volume, deleteData ? true : null),
              RunStarter.Stay.FOLLOW,
              result -> text(result, deleteData));
    }
  }

  private Effect effect(Servers servers)
      throws RefusedException, IOException, InterruptedException {
    ProtectionRecord record = VolumeRecords.find(servers, volume);
    if (deleteData && record.kind() == VolumeKind.PLAIN)
      throw new RefusedException(
          Refusal.of(RefusalCode.NEEDS_LOG, "Backstay never deletes the source of a plain volume")
              .attempted("delete the data of " + volume)
              .found("they are in " + record.device())
              .next("leave out --delete-data; delete that yourself if you want to"));
    DryRunObstacles obstacles = new DryRunObstacles();
    if (!Names.isPutAside(volume)) {
      obstacles.check(() -> ClearVolumePlan.requireAlone(record));
      obstacles.check(() -> ConnectedClients.requireNone(servers, record.storage(), volume));
    }
    List<Points> points = new ArrayList<>();
    for (String archive : record.copies())
      points.add(new Points(archive, count(new ArchivePoints(servers, archive, volume))));
    for (ServerRecord other : servers.catalog().servers(Role.ARCHIVE)) {
      if (record.copies().contains(other.name())) continue;
      // This archive no longer belongs to the volume, but its copy is still there (rule R9).
      Optional<Integer> left = count(new ArchivePoints(servers, other.name(), volume));
      if (left.isPresent()) points.add(new Points(other.name(), left));
    }
    return new Effect(
        volume,
        points,
        data(servers, record),
        record.storage(),
        record.device(),
        obstacles.found());
  }

  private static Optional<Integer> count(ArchivePoints points)
      throws IOException, InterruptedException {
    try {
      return points.glance(1).count();
    } catch (UnreachableException | RefusedException e) {
      return Optional.empty();
    }
  }

  private Fate data(Servers servers, ProtectionRecord record)
      throws RefusedException, IOException, InterruptedException {
    if (record.kind() == VolumeKind.PLAIN || Names.isPutAside(volume)) return Fate.STAYS;
    Reply reply;
    try {
      reply = GroupConnection.accepted(servers.call(record.storage(), new FindOwnPlace(volume)));
    } catch (UnreachableException e) {
      return Fate.UNKNOWN;
    }
    if (!(reply instanceof Reply.OwnPlace own))
      throw new IOException("%s answered %s".formatted(record.storage(), reply.words()));
    boolean isOwn = own.data().equals(record.device());
    if (!isOwn) return Fate.STAYS;
    return deleteData ? Fate.DELETED : Fate.RENAMED;
  }

  public static String text(ObjectNode result, boolean deleteData) {
    if (Names.isPutAside(result.path("volume").asText()))
      return ResultText.of(
          result,
          "{volume}: deleted, {pointsDestroyed} points destroyed, {bytesFreed:bytes} freed; the"
              + " volume itself is unchanged");
    return ResultText.of(
        result,
        "{volume}: cleared, "
            + (result.hasNonNull("recoverableUntil")
                ? "{pointsDestroyed} points deleted; to bring them back until"
                    + " {recoverableUntil:time}: backstay undelete {volume}; "
                : "{pointsDestroyed} points destroyed, {bytesFreed:bytes} freed; ")
            + (result.hasNonNull("data")
                ? "its data are in {data}"
                    + (deleteData ? " (for 7 days, if Backstay created that file)" : "")
                : "nobody ever wrote to it, no data are left"));
  }
}
