package io.backstay.client.point;

import io.backstay.activity.ServerCalls;
import io.backstay.client.connection.DryRunObstacles;
import io.backstay.client.connection.VolumeRecords;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusedException;
import io.backstay.model.RestoreInPlace;
import io.backstay.model.VolumeKind;
import io.backstay.policy.PointChoice;
import io.backstay.wire.Command;
import io.backstay.wire.Command.ListVolumes;
import io.backstay.wire.ConnectedClients;
import io.backstay.wire.Reply;
import io.backstay.wire.Servers;
import io.backstay.wire.UnreachableException;
import io.backstay.workflow.core.WhichPoint;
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
 * @param away the primary archive, if it is unreachable and may have a later point
 * @param remounted the mount point that the command unmounts first, and mounts again afterwards
 */
public record InPlaceEffect(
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
    List<Refusal> obstacles,
    Optional<String> away,
    Optional<String> remounted) {
  /** Only queries servers; changes nothing. */
  static InPlaceEffect of(
      Servers servers,
      String volume,
      WhichPoint which,
      String archive,
      boolean discard,
      Optional<String> remounted)
      throws RefusedException, IOException, InterruptedException {
    ProtectionRecord record = VolumeRecords.find(servers, volume);
    record.requireActive();
    DryRunObstacles obstacles = new DryRunObstacles();
    obstacles.check(
        () -> RestoreInPlace.requireNoStandby(record, standby -> isLost(servers, standby, volume)));
    if (remounted.isPresent())
      obstacles.check(
          () -> ConnectedClients.requireNoNbdClients(servers, record.storage(), volume));
    else obstacles.check(() -> ConnectedClients.requireNone(servers, record.storage(), volume));
    FoundPoint found = FoundPoint.of(servers, record, which, archive);
    return new InPlaceEffect(
        volume,
        found.gid(),
        found.chosen().point().time(),
        found.archive(),
        record.storage(),
        record.device(),
        keepsPresent(servers, record),
        which.isNewest(),
        new ArchivePoints(servers, found.archive(), record.volume())
            .choose(new PointChoice.Wanted.Newest())
            .point()
            .unchangedUntil(),
        discard,
        obstacles.found(),
        found.source().away(),
        remounted);
  }

  private static Optional<Boolean> keepsPresent(Servers servers, ProtectionRecord record)
      throws RefusedException, IOException, InterruptedException {
    if (record.kind() == VolumeKind.PLAIN) return Optional.of(false);
    try {
      return Optional.of(isFollowed(servers, record));
    } catch (UnreachableException e) {
      return Optional.empty();
    }
  }

  private static boolean isFollowed(Servers servers, ProtectionRecord record)
      throws RefusedException, IOException, InterruptedException {
    Reply.Volumes volumes = servers.ask(record.storage(), new ListVolumes(), Reply.Volumes.class);
    return volumes
        .find(record.volume())
        .filter(value ->
            value
                .log()
                .map(Reply.LogFacts::protectedNow)
                .orElseGet(() -> value.state().startsWith("TARGET")))
        .isPresent();
  }

  private static boolean isLost(Servers servers, String standby, String volume) {
    try {
      return servers.call(standby, new Command.ListVolumes()) instanceof Reply.Volumes found
          && ServerCalls.known(found, volume).isEmpty();
    } catch (IOException e) {
      return false;
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return false;
    }
  }
}
