package io.backstay.workflow.volume;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.backstay.model.Names;
import io.backstay.model.OperationKind;
import io.backstay.workflow.core.RunInput;
import io.temporal.workflow.WorkflowInterface;
import io.temporal.workflow.WorkflowMethod;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Recovers a deleted volume with all its points. */
@WorkflowInterface
public interface UndeleteWorkflow {
  String TYPE = "Undelete";

  /**
   * @param copy the copy to recover if several volumes with this name were deleted, such as
   *     "vol0~2026-12-23"; null for the newest
   */
  record Input(String volume, String copy) implements RunInput<Result> {
    public Input {
      Names.requireValidUnquarantined("volume", volume);
      if (copy != null
          && !Names.nameBeforeQuarantine(Names.requireValid("volume", copy)).equals(volume))
        throw new IllegalArgumentException("%s is not a copy of %s".formatted(copy, volume));
    }

    /** Accepts the name of a volume or of one of its retained copies. */
    public static Input of(String name) {
      return new Input(Names.nameBeforeQuarantine(name), Names.isQuarantined(name) ? name : null);
    }

    /** The name as the user specifies it. */
    public String volumeOrCopyName() {
      return copy == null ? volume : copy;
    }

    @Override
    public OperationKind operationKind() {
      return OperationKind.ADD_VOLUME;
    }

    @Override
    public String workflowId() {
      return "undelete/" + volume;
    }

    @Override
    public String summary() {
      return "bring %s back".formatted(volumeOrCopyName());
    }
  }

  /**
   * @param archives archives that have recovered the volume's points
   * @param storage the storage server that should serve or read the volume
   * @param error why that server does not have the volume; null if it does
   */
  @JsonInclude(JsonInclude.Include.NON_NULL)
  record Result(String volume, List<String> archives, String storage, @Nullable String error) {}

  @WorkflowMethod(name = TYPE)
  Result run(Input input);
}
