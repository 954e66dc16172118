package io.backstay.activity;

import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.temporal.activity.ActivityInterface;
import io.temporal.activity.ActivityMethod;
import java.util.Objects;
import java.util.Optional;

/** Controls operations on servers: start or attach, watch, stop. */
@ActivityInterface
public interface OperationActivities {
  /**
   * One operation on one server.
   *
   * @param operation original run id + "/" + step
   * @param epoch epoch of the run's reservation; 0 if the work uses a hold instead
   * @param heldGid the point to hold while the work runs, if it uses a hold
   */
  record OperationRequest(
      String server,
      String operation,
      String volume,
      long epoch,
      Work work,
      Optional<Long> heldGid) {
    public OperationRequest {
      Objects.requireNonNull(server, "server");
      Objects.requireNonNull(heldGid, "heldGid");
    }
  }

  /**
   * Starts or attaches to the operation, and watches it to completion. If the activity exits early,
   * the operation continues, and the next attempt reattaches.
   */
  @ActivityMethod(name = "ExecuteOperation")
  WorkResult execute(OperationRequest request);

  /**
   * Waits until an operator has permitted the run to destroy data. The grant stays in the catalog
   * and never enters the workflow history.
   */
  @ActivityMethod(name = "AwaitGrant")
  void awaitGrant(String originalRunId);

  /** Stops the operation, leaving a steady state. Does nothing if it has already finished. */
  @ActivityMethod(name = "CancelOperation")
  void cancel(OperationRequest request);

  /** Places a hold on the order's point for the duration of the operation. */
  @ActivityMethod(name = "TakeHold")
  void takeHold(OperationRequest request);

  @ActivityMethod(name = "ReleaseHold")
  void releaseHold(OperationRequest request);
}
