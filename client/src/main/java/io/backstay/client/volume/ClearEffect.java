package io.backstay.client.volume;

import io.backstay.client.connection.DryRunObstacles;
import io.backstay.client.connection.VolumeRecords;
import io.backstay.client.point.ArchivePoints;
import io.backstay.model.Names;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.model.VolumeKind;
import io.backstay.wire.Command.FindOwnPlace;
import io.backstay.wire.ConnectedClients;
import io.backstay.wire.Reply;
import io.backstay.wire.Servers;
import io.backstay.wire.UnreachableException;
import io.backstay.workflow.volume.ClearVolumePlan;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * What clearing a volume would do.
 *
 * @param path current path of the data on the storage's host
 * @param obstacles why it would be refused now
 */
public record ClearEffect(
    String volume,
    List<Points> points,
    Fate data,
    String storage,
    String path,
    List<Refusal> obstacles) {
  /** What happens to the data in the volume. */
  public enum Fate {
    KEPT,
    /** Backstay created the data file, and keeps it under another name. */
    RENAMED,
    /** The data file is deleted after 7 days, or when the disk is full. */
    DELETED,
    /** The volume is retired, so the data no longer belongs to it. */
    RELEASED,
    /** The storage server is unreachable. */
    UNKNOWN
  }

  /**
   * @param count number of restore points that would be deleted there; empty if the archive is
   *     unreachable
   */
  public record Points(String archive, Optional<Integer> count) {}

  static ClearEffect of(Servers servers, String volume, boolean deleteData)
      throws RefusedException, IOException, InterruptedException {
    ProtectionRecord record = VolumeRecords.find(servers, volume);
    if (deleteData) record.requireActive();
    if (deleteData && record.kind() == VolumeKind.PLAIN)
      throw new RefusedException(
          Refusal.of(RefusalCode.NEEDS_LOG, "Backstay never deletes the source of a plain volume")
              .attempted("delete the data of " + volume)
              .found("the data is in " + record.device())
              .next("omit --delete-data; if you no longer need the source, delete it manually"));
    DryRunObstacles obstacles = new DryRunObstacles();
    if (!Names.isSetAside(volume) && record.retired().isEmpty()) {
      obstacles.check(() -> ClearVolumePlan.requireAlone(record));
      obstacles.check(() -> ConnectedClients.requireNone(servers, record.storage(), volume));
    }
    List<Points> points = new ArrayList<>();
    for (String archive : record.copies())
      points.add(new Points(archive, count(new ArchivePoints(servers, archive, volume))));
    for (ServerRecord other : servers.catalog().servers(Role.ARCHIVE)) {
      if (record.copies().contains(other.name())) continue;
      // This archive is no longer assigned to the volume, but still has a copy of it (rule R9).
      Optional<Integer> left = count(new ArchivePoints(servers, other.name(), volume));
      if (left.isPresent()) points.add(new Points(other.name(), left));
    }
    return new ClearEffect(
        volume,
        points,
        data(servers, record, deleteData),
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

  private static Fate data(Servers servers, ProtectionRecord record, boolean deleteData)
      throws RefusedException, IOException, InterruptedException {
    if (record.retired().isPresent()) return Fate.RELEASED;
    if (record.kind() == VolumeKind.PLAIN || Names.isSetAside(record.volume())) return Fate.KEPT;
    String own;
    try {
      own =
          servers
              .ask(record.storage(), new FindOwnPlace(record.volume()), Reply.OwnPlace.class)
              .data();
    } catch (UnreachableException e) {
      return Fate.UNKNOWN;
    }
    boolean isOwn = own.equals(record.device());
    if (!isOwn) return Fate.KEPT;
    return deleteData ? Fate.DELETED : Fate.RENAMED;
  }
}
