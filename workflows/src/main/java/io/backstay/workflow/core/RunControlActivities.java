package io.backstay.workflow.core;

import io.backstay.policy.PerServerRunLimiter;
import io.temporal.activity.ActivityInterface;
import io.temporal.activity.ActivityMethod;
import java.util.List;
import java.util.Map;

/** Requests to Temporal about other runs. */
@ActivityInterface
public interface RunControlActivities {
  /**
   * @param superseded whether the schedule has already started a later round
   * @param first volumes that the earlier round did not reach, in queue order
   */
  record RoundHandoverResult(boolean superseded, List<String> first) {}

  /**
   * Tells the previous round of the same schedule to stop starting runs. Runs that have already
   * started continue.
   *
   * @param startedMillis start time of the calling round, in milliseconds since the epoch
   */
  @ActivityMethod(name = "TakeOverRound")
  RoundHandoverResult takeOverRound(long startedMillis);

  /** The open runs of these workflow types, by workflow id. */
  @ActivityMethod(name = "FindOpenRuns")
  Map<String, PerServerRunLimiter.RunState> findOpenRuns(List<String> types);

  /** Terminates a run without any cleanup. Returns false if it had already ended. */
  @ActivityMethod(name = "TerminateRun")
  boolean terminate(String workflowId, String reason);

  /**
   * Waits until the latest run with this id has ended. Returns why it failed; empty if it
   * completed.
   */
  String awaitRun(String workflowId);
}
