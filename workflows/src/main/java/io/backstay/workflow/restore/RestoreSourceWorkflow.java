package io.backstay.workflow.restore;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.backstay.model.Names;
import io.backstay.model.OperationKind;
import io.backstay.workflow.core.PointSelector;
import io.backstay.workflow.core.RunInput;
import io.temporal.workflow.WorkflowInterface;
import io.temporal.workflow.WorkflowMethod;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/**
 * Restores a volume in place, overwriting its own file or device with the data of a point. An
 * operator has to approve this. For a logged volume, the current content is first saved as a point.
 */
@WorkflowInterface
public interface RestoreSourceWorkflow {
  String TYPE = "RestoreSource";

  /**
   * Specify at most one of gid, at and label. The default is the newest point.
   *
   * @param at selects the newest point that is valid for this time
   * @param maxGap longest period of missing writes before {@code at}, such as "15m"; null for the
   *     volume's default
   * @param archive server name; null for the volume's primary archive
   * @param discard true if the current data is not needed; null for false. If false, data that is
   *     not in any point is copied first, provided there is enough space
   */
  record Input(
      String volume,
      Long gid,
      Instant at,
      String label,
      String maxGap,
      String archive,
      Boolean discard)
      implements RunInput<Result> {
    public Input {
      Names.requireValid("volume", volume);
      new PointSelector(gid, at, label, maxGap);
      if (archive != null) Names.requireValid("server", archive);
    }

    public PointSelector pointSelector() {
      return new PointSelector(gid, at, label, maxGap);
    }

    @Override
    public OperationKind operationKind() {
      return OperationKind.RESTORE_SOURCE;
    }

    @Override
    public String summary() {
      return "restore %s in place to %s".formatted(volume, pointSelector());
    }
  }

  /**
   * @param formerGid point with the previous content; null if there is none
   * @param formerCopy file on the storage server with the previous content; null if there is none
   */
  @JsonInclude(JsonInclude.Include.NON_NULL)
  record Result(
      String volume,
      long gid,
      String archive,
      long bytesWritten,
      double seconds,
      Long formerGid,
      @Nullable String formerCopy) {}

  @WorkflowMethod(name = TYPE)
  Result run(Input input);
}
