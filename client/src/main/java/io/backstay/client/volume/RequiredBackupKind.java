package io.backstay.client.volume;

import io.backstay.activity.ActivityRpcClient;
import io.backstay.client.connection.ClientConnection;
import io.backstay.client.point.PointBrowser;
import io.backstay.diagnosis.CopyCondition;
import io.backstay.diagnosis.RemedyHostInfo;
import io.backstay.diagnosis.VolumeDiagnoser;
import io.backstay.diagnosis.VolumeEvidence;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.VolumeRecord;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.ServerRpc;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;

/** The kind of backup that brings a volume's archive up to date. */
public enum RequiredBackupKind {
  /** The archive has no restore point yet. */
  FULL,
  /**
   * The volume has no write log, the archive is missing a part of the log, the archive's copy of
   * the volume is damaged, or the caller named the archive.
   */
  HASH,
  /** The archive receives every write, and would refuse a hash backup. */
  NONE;

  /**
   * Queries only the volume's own servers.
   *
   * @param archive null for the primary archive
   * @throws BackstayException {@code unreachable} if the choice depends on a server that does not
   *     respond
   */
  public static RequiredBackupKind determine(
      ClientConnection connection, VolumeRecord record, String archive)
      throws BackstayException, IOException, InterruptedException {
    if (PointBrowser.forVolume(connection.serverRpc(), record, archive).isEmpty()) return FULL;
    boolean hasProxy =
        record.shipping().filter(shipping -> !shipping.allProxies().isEmpty()).isPresent();
    if (archive != null || !hasProxy) return HASH;
    return isLogIntact(collectEvidence(connection, record)) ? NONE : HASH;
  }

  private static VolumeEvidence collectEvidence(ClientConnection connection, VolumeRecord record)
      throws BackstayException {
    Set<String> servers = new TreeSet<>(record.storageAndProxies());
    // Comparing the archives shows whether the primary archive is behind.
    servers.addAll(record.archives());
    Map<String, Reply.Volumes> replies =
        new ActivityRpcClient(connection.serverRpc(), connection.env())
            .callAllReachable(
                servers, new Command.ListVolumes(record.volume()), Reply.Volumes.class);
    for (String server : List.of(record.storage(), record.primary()))
      if (!replies.containsKey(server))
        throw ErrorCode.UNREACHABLE
            .exception(server + " does not respond")
            .attempted("choose the kind of backup for " + record.volume())
            .found("it is unknown whether the volume's log has a gap")
            .next("to find the cause: backstay doctor");
    return new VolumeEvidence(
        ServerRpc.CATALOG,
        CopyCondition.HEALTHY,
        record,
        replies,
        Map.of(),
        connection.env().now());
  }

  /**
   * An intact log on the storage server is not enough: a proxy or the archive may have lost diffs.
   */
  private static boolean isLogIntact(VolumeEvidence evidence) {
    VolumeRecord record = evidence.record();
    boolean isLogRetained =
        evidence.infoFromServer(record.storage()).filter(Reply.VolumeInfo::retainsLog).isPresent();
    boolean isDiffMissing =
        evidence
            .infoFromServer(record.primary())
            .flatMap(Reply.VolumeInfo::diffChainInfo)
            .flatMap(Reply.DiffChainInfo::missing)
            .isPresent();
    if (!isLogRetained || isDiffMissing) return false;
    // The archive detects a missing diff only when a later one arrives. VolumeDiagnoser finds
    // such a gap sooner, by comparing the servers, and also knows about damaged files.
    var otherArchives = record.allArchivesExcept(record.primary());
    var diagnoser = new VolumeDiagnoser(evidence, RemedyHostInfo.UNKNOWN);
    return Stream.concat(
            diagnoser.problemsOfCopies().stream(), diagnoser.serverReportedProblems().stream())
        .filter(problem -> problem.subject().server().filter(otherArchives::contains).isEmpty())
        .noneMatch(
            problem -> problem.isFixedByVolumeRecovery() && !problem.isDueToUnreachableServer());
  }
}
