package io.backstay.client.point;

import io.backstay.activity.ActivityRpcClient;
import io.backstay.client.connection.PreconditionErrors;
import io.backstay.client.connection.VolumeLookup;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorInfo;
import io.backstay.model.RestoreInPlaceRequest;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.policy.PointFinder;
import io.backstay.wire.Command;
import io.backstay.wire.Command.ListVolumes;
import io.backstay.wire.Reply;
import io.backstay.wire.ServerRpc;
import io.backstay.wire.UnreachableException;
import io.backstay.wire.VolumeInUseCheck;
import io.backstay.workflow.core.PointSelector;
import java.io.IOException;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/**
 * The effects of an in-place restore.
 *
 * @param device path of the volume's data on the storage host
 * @param keepsPresent whether the current content is first saved as a point; empty if the storage
 *     server is unreachable
 * @param isNewest true if no point was named; the restore then includes all writes still in the
 *     volume's log
 * @param discard whether to discard, rather than copy, current content that cannot be saved as a
 *     point
 * @param upToDate writes after this time are not yet in any point
 * @param obstacles reasons why the restore would be refused now
 * @param unreachable the primary archive, if it is unreachable and may have a later point
 * @param remounted the mount point that the command unmounts first, and mounts again afterwards
 */
public record InPlaceRestorePreview(
    String volume,
    long gid,
    Instant time,
    String archive,
    String storage,
    String device,
    Optional<Boolean> keepsPresent,
    boolean isNewest,
    Instant upToDate,
    boolean discard,
    List<ErrorInfo> obstacles,
    Optional<String> unreachable,
    Optional<String> remounted) {
  /** Only queries servers; changes nothing. */
  static InPlaceRestorePreview of(
      ServerRpc servers,
      String volume,
      PointSelector which,
      String archive,
      boolean discard,
      Optional<String> remounted)
      throws BackstayException, IOException, InterruptedException {
    VolumeRecord record = VolumeLookup.require(servers, volume);
    record.requireNotRetired();
    PreconditionErrors obstacles = new PreconditionErrors();
    obstacles.runAndCollect(() ->
        RestoreInPlaceRequest.requireNoStandby(
            record, standby -> isLost(servers, standby, volume)));
    if (remounted.isPresent())
      obstacles.runAndCollect(
          () -> VolumeInUseCheck.requireNoNbdClients(servers, record.storage(), volume));
    else
      obstacles.runAndCollect(
          () -> VolumeInUseCheck.requireUnused(servers, record.storage(), volume));
    LocatedPoint found = LocatedPoint.of(servers, record, which, archive);
    return new InPlaceRestorePreview(
        volume,
        found.gid(),
        found.chosen().point().time(),
        found.archive(),
        record.storage(),
        record.device(),
        keepsPresent(servers, record),
        which.isNewest(),
        new PointBrowser(servers, found.archive(), record.volume())
            .resolvePoint(new PointFinder.Query.Newest())
            .point()
            .unchangedUntil(),
        discard,
        obstacles.errors(),
        found.source().unreachable(),
        remounted);
  }

  private static Optional<Boolean> keepsPresent(ServerRpc servers, VolumeRecord record)
      throws BackstayException, IOException, InterruptedException {
    if (record.kind() == VolumeKind.PLAIN) return Optional.of(false);
    try {
      return Optional.of(isFollowed(servers, record));
    } catch (UnreachableException e) {
      return Optional.empty();
    }
  }

  private static boolean isFollowed(ServerRpc servers, VolumeRecord record)
      throws BackstayException, IOException, InterruptedException {
    Reply.Volumes volumes = servers.query(record.storage(), new ListVolumes(), Reply.Volumes.class);
    return volumes
        .find(record.volume())
        .filter(value ->
            value
                .log()
                .map(Reply.LogInfo::protectedNow)
                .orElseGet(() -> value.state().startsWith("TARGET")))
        .isPresent();
  }

  private static boolean isLost(ServerRpc servers, String standby, String volume) {
    try {
      return servers.call(standby, new Command.ListVolumes()) instanceof Reply.Volumes found
          && ActivityRpcClient.existingVolume(found, volume).isEmpty();
    } catch (IOException e) {
      return false;
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return false;
    }
  }
}
