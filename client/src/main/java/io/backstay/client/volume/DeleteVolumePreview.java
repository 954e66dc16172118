package io.backstay.client.volume;

import io.backstay.client.connection.PreconditionErrors;
import io.backstay.client.connection.VolumeLookup;
import io.backstay.client.point.PointBrowser;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.Names;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.wire.Command.FindDefaultPaths;
import io.backstay.wire.Reply;
import io.backstay.wire.ServerRpc;
import io.backstay.wire.UnreachableException;
import io.backstay.wire.VolumeInUseCheck;
import io.backstay.workflow.volume.DeleteVolumePlan;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * What deleting a volume would do.
 *
 * @param path current path of the data on the storage's host
 * @param obstacles why it would be refused now
 */
public record DeleteVolumePreview(
    String volume,
    List<PointCount> points,
    DataDisposition data,
    String storage,
    String path,
    List<ErrorInfo> obstacles) {
  /** What happens to the data in the volume. */
  public enum DataDisposition {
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
  public record PointCount(String archive, Optional<Integer> count) {}

  static DeleteVolumePreview of(ServerRpc servers, String volume, boolean deleteData)
      throws BackstayException, IOException, InterruptedException {
    VolumeRecord record = VolumeLookup.require(servers, volume);
    if (deleteData) record.requireNotRetired();
    if (deleteData && record.kind() == VolumeKind.PLAIN)
      throw ErrorCode.NEEDS_LOG
          .exception("Backstay never deletes the source of a plain volume")
          .attempted("delete the data of " + volume)
          .found("the data is in " + record.device())
          .next("omit --delete-data; if you no longer need the source, delete it manually");
    PreconditionErrors obstacles = new PreconditionErrors();
    if (!Names.isQuarantined(volume) && record.retired().isEmpty()) {
      obstacles.runAndCollect(() -> DeleteVolumePlan.requireNoStandby(record));
      obstacles.runAndCollect(
          () -> VolumeInUseCheck.requireUnused(servers, record.storage(), volume));
    }
    List<PointCount> points = new ArrayList<>();
    for (String archive : record.allArchives())
      points.add(new PointCount(archive, count(new PointBrowser(servers, archive, volume))));
    for (ServerRecord other : servers.fetchCatalog().servers(Role.ARCHIVE)) {
      if (record.allArchives().contains(other.name())) continue;
      // This archive is no longer assigned to the volume, but still has a copy of it.
      Optional<Integer> left = count(new PointBrowser(servers, other.name(), volume));
      if (left.isPresent()) points.add(new PointCount(other.name(), left));
    }
    return new DeleteVolumePreview(
        volume,
        points,
        data(servers, record, deleteData),
        record.storage(),
        record.device(),
        obstacles.errors());
  }

  private static Optional<Integer> count(PointBrowser points)
      throws IOException, InterruptedException {
    try {
      return points.newestWithCount(1).count();
    } catch (UnreachableException | BackstayException e) {
      return Optional.empty();
    }
  }

  private static DataDisposition data(ServerRpc servers, VolumeRecord record, boolean deleteData)
      throws BackstayException, IOException, InterruptedException {
    if (record.retired().isPresent()) return DataDisposition.RELEASED;
    if (record.kind() == VolumeKind.PLAIN || Names.isQuarantined(record.volume()))
      return DataDisposition.KEPT;
    String own;
    try {
      own =
          servers
              .query(
                  record.storage(), new FindDefaultPaths(record.volume()), Reply.DefaultPaths.class)
              .data();
    } catch (UnreachableException e) {
      return DataDisposition.UNKNOWN;
    }
    boolean isOwn = own.equals(record.device());
    if (!isOwn) return DataDisposition.KEPT;
    return deleteData ? DataDisposition.DELETED : DataDisposition.RENAMED;
  }
}
