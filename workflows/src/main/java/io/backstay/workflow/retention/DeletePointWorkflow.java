package io.backstay.workflow.retention;

import io.backstay.model.Names;
import io.backstay.model.OperationKind;
import io.backstay.workflow.core.RunInput;
import io.temporal.workflow.WorkflowInterface;
import io.temporal.workflow.WorkflowMethod;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/** Deletes a point that is neither held nor the newest. Needs operator approval. */
@WorkflowInterface
public interface DeletePointWorkflow {
  String TYPE = "DeletePoint";

  record Input(String volume, Long gid) implements RunInput<Result> {
    public Input {
      Names.requireValid("volume", volume);
      if (gid == null)
        throw new IllegalArgumentException("'gid' is missing: specify the gid of a restore point");
      if (gid < 0) throw new IllegalArgumentException("gid is negative: " + gid);
    }

    @Override
    public OperationKind operationKind() {
      return OperationKind.DELETE_POINT;
    }

    @Override
    public String workflowId() {
      return "delete-point/%s/%d".formatted(volume, gid);
    }

    @Override
    public String summary() {
      return "delete point %d of %s".formatted(gid, volume);
    }
  }

  /**
   * @param bytesFreed an upper limit: the size of the point's data before compression and sharing
   * @param recoverableUntil until this time, the point still uses disk space and can be undeleted
   */
  record Result(String volume, long gid, long bytesFreed, @Nullable Instant recoverableUntil) {}

  @WorkflowMethod(name = TYPE)
  Result run(Input input);
}
