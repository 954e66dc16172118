package io.backstay.planning;

import io.backstay.activity.ServerCalls;
import io.backstay.diagnosis.Condition;
import io.backstay.diagnosis.Evidence;
import io.backstay.diagnosis.Site;
import io.backstay.diagnosis.VolumeDiagnosis;
import io.backstay.model.OperationKind;
import io.backstay.model.ProtectionRecord;
import io.backstay.policy.Plan;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Reply;
import io.backstay.workflow.recovery.RecoveryPlan;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;

/** Queries a volume's servers for the facts that {@link RecoveryChoice} needs. */
record RecoveryPlanner(ServerCalls calls) {

  RecoveryPlan next(Plan.Head head, String volume, boolean hasWaited) {
    CatalogView view = calls.catalog();
    ProtectionRecord record = calls.volume(volume);
    Set<String> servers = new TreeSet<>(record.copies());
    servers.addAll(record.storages());
    servers.addAll(record.senders());
    Map<String, Reply.Volumes> heard =
        new HashMap<>(new ServersAsked(calls).about(volume, servers));
    if (view.reservations().stream().noneMatch(held -> held.volume().equals(volume)))
      heard.computeIfPresent(record.storage(), (_, answer) -> withoutBackups(answer));
    Evidence evidence =
        new Evidence(
            view.membership().first().orElseThrow().name(),
            Condition.FINE,
            record,
            heard,
            Map.of(),
            view.confirmed());
    VolumeDiagnosis diagnosis =
        new VolumeDiagnosis(evidence.complete(calls::askIfThere), Site.UNKNOWN);
    return new RecoveryChoice(head, diagnosis, hasWaited).plan();
  }

  /**
   * A backup without a reservation belongs to a run that Temporal has lost, such as a child of this
   * recovery (rule C1). The server would park it, so the recovery must not rely on it.
   */
  private static Reply.Volumes withoutBackups(Reply.Volumes answer) {
    return new Reply.Volumes(
        answer.volumes().stream().map(RecoveryPlanner::withoutBackups).toList());
  }

  private static Reply.VolumeFacts withoutBackups(Reply.VolumeFacts facts) {
    Set<String> backups =
        Set.of(OperationKind.FULL_BACKUP.word(), OperationKind.HASH_BACKUP.word());
    return new Reply.VolumeFacts(
        facts.volume(),
        facts.kind(),
        facts.sizeBytes(),
        facts.state(),
        facts.recordVersion(),
        facts.epoch(),
        facts.running().stream().filter(kind -> !backups.contains(kind)).toList(),
        facts.troubles(),
        facts.log(),
        facts.spool(),
        facts.archive(),
        facts.attachment());
  }
}
