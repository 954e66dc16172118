package io.backstay.client.volume;

import io.backstay.client.connection.ClientConnection;
import io.backstay.client.connection.VolumeLookup;
import io.backstay.client.point.PointBrowser;
import io.backstay.client.status.RemoteGroupDiagnoser;
import io.backstay.model.BackstayException;
import io.backstay.model.VolumeRecord;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.ServerRpc;
import java.io.IOException;
import java.util.Optional;

/** The kind of backup that brings a volume's archive up to date. */
public enum BackupNeed {
  /** The archive has no restore point yet. */
  FULL,
  /** The volume has no write log, or the archive is missing a part of it. */
  HASH,
  /** The archive receives every write, and would refuse a hash backup. */
  NONE;

  /**
   * Queries the volume's servers.
   *
   * @param archive null for the primary archive
   */
  public static BackupNeed determine(ClientConnection connection, String volume, String archive)
      throws BackstayException, IOException, InterruptedException {
    VolumeRecord record = VolumeLookup.require(connection.serverRpc(), volume);
    if (PointBrowser.forVolume(connection.serverRpc(), record, archive).isEmpty()) return FULL;
    boolean hasProxy =
        record.shipping().filter(shipping -> !shipping.allProxies().isEmpty()).isPresent();
    if (archive != null || !hasProxy || !isLogSent(connection.serverRpc(), record)) return HASH;
    // The storage server alone cannot tell: a proxy may have lost what it had received.
    if (queryVolume(connection.serverRpc(), record.primary(), volume)
        .flatMap(Reply.VolumeInfo::diffChainInfo)
        .flatMap(Reply.DiffChainInfo::missing)
        .isPresent()) return HASH;
    // The archive sees a gap only once later diffs arrive, and its copy may also be damaged.
    var diagnoser =
        new RemoteGroupDiagnoser(connection.groupId(), connection.serverRpc(), connection.env());
    boolean needsRecovery =
        diagnoser.diagnose().stream()
            .filter(problem -> problem.subject().volume().equals(Optional.of(volume)))
            .anyMatch(problem ->
                problem.isFixedByVolumeRecovery() && !problem.isDueToUnreachableServer());
    return needsRecovery ? HASH : NONE;
  }

  /** Asks the storage server whether it currently retains the volume's log for an archive. */
  public static boolean isLogSent(ServerRpc servers, VolumeRecord record)
      throws BackstayException, IOException, InterruptedException {
    return queryVolume(servers, record.storage(), record.volume())
        .flatMap(Reply.VolumeInfo::log)
        .filter(Reply.LogInfo::protectedNow)
        .isPresent();
  }

  private static Optional<Reply.VolumeInfo> queryVolume(
      ServerRpc servers, String server, String volume)
      throws BackstayException, IOException, InterruptedException {
    return servers.query(server, new Command.ListVolumes(volume), Reply.Volumes.class).find(volume);
  }
}
