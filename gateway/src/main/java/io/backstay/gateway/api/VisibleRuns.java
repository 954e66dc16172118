package io.backstay.gateway.api;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.backstay.client.console.ShownRun;
import io.backstay.client.schedule.ListedSchedule;
import io.backstay.model.Names;
import io.backstay.model.Pass;
import io.backstay.wire.Cbor;
import io.backstay.workflow.dqlite.RecoverRaftWorkflow;
import io.backstay.workflow.pool.ChangeDiskWorkflow;
import io.backstay.workflow.pool.CheckObjectsWorkflow;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;

/**
 * Limits runs and schedules to the volumes of a pass that does not cover all of them.
 *
 * @param all the names of the group's volumes
 */
record VisibleRuns(Pass pass, Set<String> all) {
  /**
   * @param volumes a run's volumes, separated by commas. A run for a pattern is never visible
   */
  boolean covers(String workflowType, Optional<String> volumes) {
    // These runs name a cluster or an archive instead of a volume.
    if (Set.of(RecoverRaftWorkflow.TYPE, ChangeDiskWorkflow.TYPE, CheckObjectsWorkflow.TYPE)
        .contains(workflowType)) return false;
    return volumes.isPresent()
        && Stream.of(volumes.get().split(",", -1))
            .allMatch(name -> all.contains(name) && pass.covers(name));
  }

  /** Omits the earlier runs, because the same id may have been used for other volumes. */
  JsonNode limited(ShownRun shown) {
    ObjectNode run = Cbor.json().valueToTree(shown);
    run.putArray("earlier");
    return new OtherVolumes(pass, all).hide(run);
  }

  /** Empty if the schedule selects none of the pass's volumes. */
  Optional<ListedSchedule> limited(ListedSchedule schedule) {
    List<String> own =
        all.stream()
            .filter(Names.matching(schedule.volumes()).asMatchPredicate())
            .filter(pass::covers)
            .sorted()
            .toList();
    if (own.isEmpty()) return Optional.empty();
    // The outcome names the volumes that failed or were skipped.
    boolean isOwn = covers(schedule.run(), Optional.of(schedule.volumes()));
    return Optional.of(
        new ListedSchedule(
            schedule.schedule(),
            schedule.run(),
            schedule.with(),
            String.join(",", own),
            schedule.when(),
            schedule.atOnce(),
            schedule.paused(),
            schedule.next(),
            schedule.last(),
            schedule.outcome().filter(_ -> isOwn),
            schedule.missed()));
  }
}
