package io.backstay.planning;

import io.backstay.activity.ActivityRpcClient;
import io.backstay.diagnosis.CopyCondition;
import io.backstay.diagnosis.RemedyHostInfo;
import io.backstay.diagnosis.VolumeDiagnoser;
import io.backstay.diagnosis.VolumeEvidence;
import io.backstay.model.OperationKind;
import io.backstay.model.VolumeRecord;
import io.backstay.policy.Plan;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Reply;
import io.backstay.workflow.recovery.RecoveryPlan;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;

/** Queries a volume's servers for the facts that {@link RecoveryStepSelector} needs. */
final class RecoveryPlanner {
  private final ActivityRpcClient calls;

  RecoveryPlanner(ActivityRpcClient calls) {
    this.calls = calls;
  }

  RecoveryPlan planNextStep(Plan.Head head, String volume, boolean hasWaited) {
    CatalogView view = calls.fetchCatalog();
    VolumeRecord record = calls.lookUpVolume(volume);
    Set<String> servers = new TreeSet<>(record.allArchives());
    servers.addAll(record.storages());
    servers.addAll(record.storageAndProxies());
    Map<String, Reply.Volumes> replies =
        new HashMap<>(new ServerQueries(calls).queryVolume(volume, servers));
    if (view.reservations().stream().noneMatch(held -> held.volume().equals(volume)))
      replies.computeIfPresent(record.storage(), (_, reply) -> withoutBackups(reply));
    VolumeEvidence evidence =
        new VolumeEvidence(
            view.membership().catalogNodeOnFirstHost().orElseThrow().name(),
            CopyCondition.HEALTHY,
            record,
            replies,
            Map.of(),
            view.confirmed());
    VolumeDiagnoser diagnosis =
        new VolumeDiagnoser(
            evidence.withFetchedDeviceInfo(calls::callIfReachable), RemedyHostInfo.UNKNOWN);
    return new RecoveryStepSelector(head, diagnosis, hasWaited).plan();
  }

  /**
   * A backup without a reservation belongs to a run that Temporal has lost, such as a child of this
   * recovery. The server would park it, so the recovery must not rely on it.
   */
  private static Reply.Volumes withoutBackups(Reply.Volumes reply) {
    return new Reply.Volumes(
        reply.volumes().stream().map(RecoveryPlanner::withoutBackups).toList());
  }

  private static Reply.VolumeInfo withoutBackups(Reply.VolumeInfo info) {
    Set<String> backups =
        Set.of(OperationKind.FULL_BACKUP.externalName(), OperationKind.HASH_BACKUP.externalName());
    return new Reply.VolumeInfo(
        info.volume(),
        info.kind(),
        info.sizeBytes(),
        info.state(),
        info.recordVersion(),
        info.epoch(),
        info.running().stream().filter(kind -> !backups.contains(kind)).toList(),
        info.problems(),
        info.log(),
        info.spool(),
        info.archive(),
        info.attachment());
  }
}
