package io.backstay.workflow.placement;

import io.backstay.model.Names;
import io.backstay.model.OperationKind;
import io.backstay.workflow.core.RunInput;
import io.temporal.workflow.WorkflowInterface;
import io.temporal.workflow.WorkflowMethod;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Copies a volume to an archive that substitutes for an unreachable one, unless that one has
 * returned. It deletes nothing, and does not change the primary archive.
 */
@WorkflowInterface
public interface NewCopyWorkflow {
  String TYPE = "NewCopy";

  /**
   * @param from server name of an archive that has the volume
   * @param to server name of the archive that gets the copy
   * @param automatic see {@link NewCopiesWorkflow.Input}
   */
  record Input(String volume, String from, String to, Boolean automatic)
      implements RunInput<Result> {
    public Input {
      Names.requireValid("volume", volume);
      if (from == null || to == null)
        throw new IllegalArgumentException("'from' or 'to' is missing: specify both archives");
      Names.requireValid("server", from);
      Names.requireValid("server", to);
      automatic = Objects.requireNonNullElse(automatic, false);
    }

    @Override
    public OperationKind operationKind() {
      return OperationKind.REPLICATE;
    }

    /** One id per volume, so that two repairs never both add a copy. */
    @Override
    public String workflowId() {
      return "new-copy/" + volume;
    }

    @Override
    public String summary() {
      return "make a new copy of %s on %s".formatted(volume, to);
    }
  }

  /**
   * @param copied false if the copy was no longer needed, or not possible
   * @param waiting why it was not possible; null otherwise
   */
  record Result(String volume, String to, boolean copied, @Nullable String waiting) {}

  @WorkflowMethod(name = TYPE)
  Result run(Input input);
}
