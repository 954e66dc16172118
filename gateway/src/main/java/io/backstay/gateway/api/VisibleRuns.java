package io.backstay.gateway.api;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import com.fasterxml.jackson.databind.node.TextNode;
import io.backstay.client.console.ShownRun;
import io.backstay.client.schedule.ListedSchedule;
import io.backstay.model.Names;
import io.backstay.model.Pass;
import io.backstay.wire.Cbor;
import io.backstay.workflow.RecoverRaft;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Limits runs and schedules to the volumes of a pass that does not cover all of them.
 *
 * @param all the names of the group's volumes
 */
record VisibleRuns(Pass pass, Set<String> all) {
  private static final Pattern WORD = Pattern.compile("[A-Za-z0-9_-]+");

  /** The fields of a run that quote servers, which may name another volume that is in the way. */
  private static final List<String> QUOTING = List.of("waiting", "alarm", "error");

  /**
   * @param volumes a run's volumes, separated by commas. A run for a pattern is never visible
   */
  boolean covers(String workflowType, Optional<String> volumes) {
    // This run names a cluster instead of a volume.
    if (workflowType.equals(RecoverRaft.class.getSimpleName())) return false;
    return volumes.isPresent()
        && Stream.of(volumes.get().split(",", -1))
            .allMatch(name -> all.contains(name) && pass.covers(name));
  }

  /** Omits the earlier runs, because the same id may have been used for other volumes. */
  JsonNode limited(ShownRun shown) {
    ObjectNode run = Cbor.json().valueToTree(shown);
    run.putArray("earlier");
    for (String field : QUOTING) run.set(field, masked(run.get(field)));
    return run;
  }

  private JsonNode masked(JsonNode value) {
    return switch (value) {
      case ObjectNode object -> {
        object.properties().stream()
            .filter(field -> !field.getKey().equals("code"))
            .forEach(field -> field.setValue(masked(field.getValue())));
        yield object;
      }
      case ArrayNode array ->
          array.arrayNode().addAll(array.valueStream().map(this::masked).toList());
      case TextNode text ->
          new TextNode(
              WORD.matcher(text.asText())
                  .replaceAll(word -> isHidden(word.group()) ? "(another volume)" : word.group()));
      default -> value;
    };
  }

  private boolean isHidden(String name) {
    return all.contains(name) && !pass.covers(name);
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
