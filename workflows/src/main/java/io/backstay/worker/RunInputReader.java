package io.backstay.worker;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.MissingNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.backstay.activity.LatestRunInfo;
import io.backstay.wire.Cbor;
import io.backstay.workflow.RunType;
import io.backstay.workflow.core.RunInput;
import io.backstay.workflow.core.RunPayloads;
import java.io.IOException;
import java.util.Optional;

final class RunInputReader {
  private RunInputReader() {}

  /** Empty if the run is not a Backstay run or its input is invalid. */
  static Optional<RunInput<?>> read(LatestRunInfo run) {
    Optional<RunType> type = RunType.byName(run.startEvent().getWorkflowType().getName());
    if (type.isEmpty() || run.startEvent().getInput().getPayloadsCount() == 0)
      return Optional.empty();
    try {
      return Optional.of(RunPayloads.read(json(run), type.get().input()));
    } catch (IOException e) {
      return Optional.empty();
    }
  }

  /** The original JSON for display, without the grant. */
  static JsonNode withoutGrant(LatestRunInfo run) {
    if (run.startEvent().getInput().getPayloadsCount() == 0) return MissingNode.getInstance();
    try {
      JsonNode input = Cbor.jsonMapper().readTree(json(run));
      // A run for several volumes has its grant in the field "with".
      for (JsonNode parent : input.findParents("grant")) ((ObjectNode) parent).remove("grant");
      return input;
    } catch (IOException e) {
      return MissingNode.getInstance();
    }
  }

  private static byte[] json(LatestRunInfo run) {
    return run.startEvent().getInput().getPayloads(0).getData().toByteArray();
  }

  /** The static details of a run for the web UI, in Markdown. */
  static String staticDetails(RunInput<?> input, String workflowId, String starter) {
    return """
    **%s**, started by %3$s.

    Follow it: `backstay run show %s` or `backstay temporal workflow query --type status --workflow-id '%2$s'`
    """
        .formatted(input.summary(), workflowId, starter);
  }
}
