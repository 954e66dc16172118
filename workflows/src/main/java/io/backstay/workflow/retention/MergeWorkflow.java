package io.backstay.workflow.retention;

import io.backstay.model.Names;
import io.backstay.model.OperationKind;
import io.backstay.workflow.core.RunInput;
import io.temporal.workflow.WorkflowInterface;
import io.temporal.workflow.WorkflowMethod;

/**
 * Merges adjacent diffs, keeping only explicit snapshots and held points. The other points in the
 * range can no longer be restored, so an operator has to approve the run.
 */
@WorkflowInterface
public interface MergeWorkflow {
  String TYPE = "Merge";

  /**
   * @param fromGid the first point to keep
   * @param toGid the last point to keep
   * @param archive server name; null for the volume's primary archive
   */
  record Input(String volume, Long fromGid, Long toGid, String archive)
      implements RunInput<Result> {
    public Input {
      Names.requireValid("volume", volume);
      if (fromGid == null || toGid == null)
        throw new IllegalArgumentException("specify both fromGid and toGid");
      if (fromGid < 0 || fromGid >= toGid)
        throw new IllegalArgumentException(
            "there is nothing between gid %d and gid %d".formatted(fromGid, toGid));
      if (archive != null) Names.requireValid("server", archive);
    }

    /** The target of a grant for this merge. */
    public String grantTarget() {
      return "%d-%d".formatted(fromGid, toGid);
    }

    @Override
    public OperationKind operationKind() {
      return OperationKind.MERGE;
    }

    @Override
    public String summary() {
      return "merge of %s from gid %d to gid %d".formatted(volume, fromGid, toGid);
    }
  }

  /**
   * @param diffsBefore number of diffs in that range before the merge
   * @param pointsDestroyed number of points that can no longer be restored
   */
  record Result(
      String volume,
      long fromGid,
      long toGid,
      String archive,
      int diffsBefore,
      int diffsAfter,
      long bytesBefore,
      long bytesAfter,
      long pointsDestroyed,
      double seconds) {}

  @WorkflowMethod(name = TYPE)
  Result run(Input input);
}
