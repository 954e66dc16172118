package io.backstay.workflow.core;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.backstay.model.OperationKind;

/**
 * The result of the {@code status} query: the current step of a run. For the progress of an
 * operation, ask its server with {@link io.backstay.wire.Command.WatchOperation}.
 *
 * @param step description, such as "reserving", "sending vol0 to a0", "done"
 * @param plan description of the decisions; null before the plan is made
 * @param server the server that runs the current operation; null between operations
 * @param operation the operation's id at that server; null between operations
 * @param child id of the run that this one waits for; null if there is none
 * @param alarm present if there is no progress
 * @param waiting what the run is waiting for, why, and since when; null if the run is not waiting
 * @param share the step's part of the bytes of the whole run; null if each operation has its own
 *     progress
 */
@JsonInclude(JsonInclude.Include.NON_NULL)
public record RunStatus(
    OperationKind kind,
    String volume,
    String step,
    String plan,
    String server,
    String operation,
    String child,
    String alarm,
    String waiting,
    ProgressSlice share) {
  /**
   * @param doneBytes the bytes of the earlier steps
   * @param stepBytes the bytes of this step
   */
  public record ProgressSlice(long doneBytes, long stepBytes, long totalBytes) {
    /** The run's progress when the step's operation has got this far. */
    public long overallBytesDone(long done, long total) {
      return total <= 0
          ? doneBytes
          : doneBytes + Math.round(stepBytes * Math.min(1, (double) done / total));
    }
  }
}
