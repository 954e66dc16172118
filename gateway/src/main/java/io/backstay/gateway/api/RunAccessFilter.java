package io.backstay.gateway.api;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.backstay.client.console.RunView;
import io.backstay.client.schedule.ScheduleSummary;
import io.backstay.model.AccessToken;
import io.backstay.model.Names;
import io.backstay.wire.Cbor;
import io.backstay.workflow.dqlite.RecoverDqliteWorkflow;
import io.backstay.workflow.pool.ChangeDiskWorkflow;
import io.backstay.workflow.pool.CheckObjectsWorkflow;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;

/**
 * Limits runs and schedules to the volumes of a token that does not cover all of them.
 *
 * @param allVolumes the names of the group's volumes
 */
record RunAccessFilter(AccessToken token, Set<String> allVolumes) {
  /**
   * @param volumes a run's volumes, separated by commas. A run for a pattern is never visible
   */
  boolean covers(String workflowType, Optional<String> volumes) {
    // These runs name a cluster or an archive instead of a volume.
    if (Set.of(RecoverDqliteWorkflow.TYPE, ChangeDiskWorkflow.TYPE, CheckObjectsWorkflow.TYPE)
        .contains(workflowType)) return false;
    return volumes.isPresent()
        && Stream.of(volumes.get().split(",", -1))
            .allMatch(name -> allVolumes.contains(name) && token.coversVolume(name));
  }

  /** Omits the earlier runs, because the same id may have been used for other volumes. */
  JsonNode restrict(RunView shown) {
    ObjectNode run = Cbor.jsonMapper().valueToTree(shown);
    run.putArray("earlier");
    return new VolumeNameRedactor(token, allVolumes).redact(run);
  }

  /** Empty if the schedule selects none of the token's volumes. */
  Optional<ScheduleSummary> restrict(ScheduleSummary schedule) {
    List<String> own =
        allVolumes.stream()
            .filter(Names.selectorPattern(schedule.volumes()).asMatchPredicate())
            .filter(token::coversVolume)
            .sorted()
            .toList();
    if (own.isEmpty()) return Optional.empty();
    // The outcome names the volumes that failed or were skipped.
    boolean isOwn = covers(schedule.run(), Optional.of(schedule.volumes()));
    return Optional.of(
        new ScheduleSummary(
            schedule.schedule(),
            schedule.run(),
            schedule.with(),
            String.join(",", own),
            schedule.when(),
            schedule.concurrency(),
            schedule.paused(),
            schedule.next(),
            schedule.last(),
            schedule.outcome().filter(_ -> isOwn),
            schedule.missed()));
  }
}
