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
 * Makes one new copy of each volume that lacks one because an archive is unreachable: a few at a
 * time, and those with the fewest copies first. If one volume fails, the others continue.
 */
@WorkflowInterface
public interface NewCopiesWorkflow {
  String TYPE = "NewCopies";

  /**
   * @param volumes names; null or empty for all volumes
   * @param automatic true if no operator has asked for the run, which then makes no copy while most
   *     archives are unreachable; null for false
   */
  record Input(List<String> volumes, Boolean automatic) implements RunInput<Result> {
    public Input {
      volumes = volumes == null ? List.of() : volumes;
      volumes.forEach(volume -> Names.requireValid("volume", volume));
      volumes = List.copyOf(volumes);
      automatic = Objects.requireNonNullElse(automatic, false);
    }

    /** The affected volumes are only determined later. */
    @Override
    public String volume() {
      return "*";
    }

    @Override
    public OperationKind operationKind() {
      return OperationKind.FOR_EACH_VOLUME;
    }

    @Override
    public String workflowId() {
      return automatic ? "repair/automatic" : "repair/now";
    }

    @Override
    public String summary() {
      return "replace the copies on unreachable archives";
    }
  }

  /**
   * @param copied volumes that got a new copy
   * @param waiting volumes that cannot get one now, with the reasons
   * @param failed volumes whose copy failed, with the reasons
   */
  record Result(List<String> copied, Map<String, String> waiting, Map<String, String> failed) {}

  @WorkflowMethod(name = TYPE)
  Result run(Input input);
}
