package io.backstay.planning;

import io.backstay.activity.ServerCalls;
import io.backstay.diagnosis.Site;
import io.backstay.diagnosis.VolumeDiagnosis;
import io.backstay.model.ProtectionRecord;
import io.backstay.policy.Plan;
import io.backstay.policy.RecoveryPlan;
import io.backstay.recovery.Condition;
import io.backstay.recovery.Evidence;
import io.backstay.wire.CatalogView;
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
    Evidence evidence =
        new Evidence(
            view.membership().first().orElseThrow().name(),
            Condition.FINE,
            record,
            new ServersAsked(calls).about(volume, servers),
            Map.of(),
            view.confirmed());
    VolumeDiagnosis diagnosis =
        new VolumeDiagnosis(evidence.complete(calls::askIfThere), Site.UNKNOWN);
    return new RecoveryChoice(head, diagnosis, hasWaited).plan();
  }
}
