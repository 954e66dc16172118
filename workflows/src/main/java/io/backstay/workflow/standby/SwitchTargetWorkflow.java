package io.backstay.workflow.standby;

import io.backstay.model.Names;
import io.backstay.model.OperationKind;
import io.backstay.workflow.core.RunInput;
import io.temporal.workflow.WorkflowInterface;
import io.temporal.workflow.WorkflowMethod;
import java.util.Objects;

/**
 * Promotes a volume's standby to target, the server whose log goes to the archives. The old target
 * protects the volume until a backup from the new target is complete, and then becomes the standby.
 */
@WorkflowInterface
public interface SwitchTargetWorkflow {
  String TYPE = "SwitchTarget";

  /**
   * @param to server name of the standby
   * @param acceptDifference true to skip the comparison, so that the old target need not be
   *     reachable; null for false
   */
  record Input(String volume, String to, Boolean acceptDifference) implements RunInput<Result> {
    public Input {
      Names.requireValid("volume", volume);
      if (to == null)
        throw new IllegalArgumentException(
            "'to' is missing: specify the new target storage server");
      Names.requireValid("server", to);
      acceptDifference = Objects.requireNonNullElse(acceptDifference, false);
    }

    @Override
    public OperationKind operationKind() {
      return OperationKind.SET_VOLUME;
    }

    @Override
    public String workflowId() {
      return "switch-target/" + volume;
    }

    @Override
    public String summary() {
      return "make %s the target of %s".formatted(to, volume);
    }
  }

  /**
   * @param before the previous target
   * @param version version of the volume's record
   * @param gid first point from the new target; null if the archive already had one
   * @param bytesSent bytes sent to create that point
   */
  record Result(
      String volume, String target, String before, long version, Long gid, long bytesSent) {}

  @WorkflowMethod(name = TYPE)
  Result run(Input input);
}
