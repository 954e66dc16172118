package io.backstay.workflow.placement;

import io.backstay.model.Names;
import io.backstay.model.OperationKind;
import io.backstay.workflow.core.RunInput;
import io.temporal.workflow.WorkflowInterface;
import io.temporal.workflow.WorkflowMethod;
import java.util.Objects;
import java.util.Optional;

/**
 * Moves one volume off an archive or a proxy while the volume is in use. The server keeps its copy
 * of the volume, but that copy is no longer needed.
 */
@WorkflowInterface
public interface DrainVolumeWorkflow {
  String TYPE = "DrainVolume";

  /**
   * @param server name of the server to be drained
   * @param to name of the server that takes over; null to pick a server that already has the volume
   * @param acceptGap whether to continue without data that only the drained server has; null for
   *     false
   */
  record Input(String volume, String server, String to, Boolean acceptGap)
      implements RunInput<Result> {
    public Input {
      Names.requireValid("volume", volume);
      if (server == null)
        throw new IllegalArgumentException(
            "'server' is missing: specify the server to move the volume off");
      Names.requireValid("server", server);
      if (to != null) Names.requireValid("server", to);
      acceptGap = Objects.requireNonNullElse(acceptGap, false);
    }

    public DrainPlan.Request toRequest() {
      return new DrainPlan.Request(server, Optional.ofNullable(to), acceptGap);
    }

    @Override
    public OperationKind operationKind() {
      return OperationKind.DRAIN;
    }

    @Override
    public String workflowId() {
      return "drain/%s/%s".formatted(server, volume);
    }

    @Override
    public String summary() {
      return "move %s off %s".formatted(volume, server);
    }
  }

  /**
   * @param moved false if the volume did not need the server
   */
  record Result(String volume, String server, boolean moved) {}

  @WorkflowMethod(name = TYPE)
  Result run(Input input);
}
