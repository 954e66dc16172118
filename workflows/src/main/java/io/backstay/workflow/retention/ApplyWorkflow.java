package io.backstay.workflow.retention;

import io.backstay.model.Names;
import io.backstay.model.OperationKind;
import io.backstay.workflow.core.PointSelector;
import io.backstay.workflow.core.RunInput;
import io.temporal.workflow.WorkflowInterface;
import io.temporal.workflow.WorkflowMethod;
import java.time.Instant;

/**
 * Writes the diffs up to a point into the base image. Earlier points can no longer be restored, so
 * an operator has to approve the run.
 */
@WorkflowInterface
public interface ApplyWorkflow {
  String TYPE = "Apply";

  /**
   * Specify exactly one of gid, at and label.
   *
   * @param at selects the newest point that is valid for this time
   * @param maxGap longest period of missing writes before {@code at}, such as "15m"; null for the
   *     volume's default
   * @param archive server name; null for the volume's primary archive
   */
  record Input(String volume, Long gid, Instant at, String label, String maxGap, String archive)
      implements RunInput<Result> {
    public Input {
      Names.requireValid("volume", volume);
      new PointSelector(gid, at, label, maxGap).requireSpecified();
      if (archive != null) Names.requireValid("server", archive);
    }

    PointSelector pointSelector() {
      return new PointSelector(gid, at, label, maxGap);
    }

    @Override
    public OperationKind operationKind() {
      return OperationKind.APPLY;
    }

    @Override
    public String summary() {
      return "apply diffs of %s up to %s".formatted(volume, pointSelector());
    }
  }

  /**
   * @param gid gid of the new oldest point; less than requested if no diff ends exactly there
   * @param diffs number of diffs that were written into the base image
   * @param pointsDestroyed number of points that can no longer be restored
   */
  record Result(
      String volume,
      long gid,
      String archive,
      int diffs,
      long pointsDestroyed,
      long bytesFreed,
      double seconds) {}

  @WorkflowMethod(name = TYPE)
  Result run(Input input);
}
