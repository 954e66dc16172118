package io.backstay.workflow.placement;

import io.backstay.model.Names;
import io.backstay.model.OperationKind;
import io.backstay.workflow.core.RunInput;
import io.temporal.workflow.WorkflowInterface;
import io.temporal.workflow.WorkflowMethod;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/**
 * Moves all volumes off a server, a few at a time, so that the server can be shut down. If one
 * volume fails, the others continue. The next run handles the remaining volumes.
 */
@WorkflowInterface
public interface DrainWorkflow {
  String TYPE = "Drain";

  /**
   * @param server name of the server to be drained
   * @param to name of the server that takes over; null to choose one
   * @param acceptGap whether to continue without data that only the drained server has; null for
   *     false
   */
  record Input(String server, String to, Boolean acceptGap) implements RunInput<Result> {
    public Input {
      if (server == null)
        throw new IllegalArgumentException("'server' is missing: specify the server to drain");
      Names.requireValid("server", server);
      if (to != null) Names.requireValid("server", to);
      acceptGap = Objects.requireNonNullElse(acceptGap, false);
    }

    /** All volumes, because the ones that depend on the server are only determined later. */
    @Override
    public String volume() {
      return "*";
    }

    @Override
    public OperationKind operationKind() {
      return OperationKind.DRAIN;
    }

    @Override
    public String workflowId() {
      return "drain/" + server;
    }

    @Override
    public String summary() {
      return "move all volumes off " + server;
    }
  }

  /**
   * @param moved volumes that no longer need the server
   * @param nothingToDo volumes that did not need the server
   * @param failed volumes that still need the server, with the reasons
   */
  record Result(
      String server, List<String> moved, List<String> nothingToDo, Map<String, String> failed) {}

  @WorkflowMethod(name = TYPE)
  Result run(Input input);
}
