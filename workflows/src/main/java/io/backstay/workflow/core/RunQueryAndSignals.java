package io.backstay.workflow.core;

import io.backstay.activity.ProgressUpdate;
import io.temporal.workflow.QueryMethod;
import io.temporal.workflow.SignalMethod;

/** The query and the signals that every run supports. {@link RunSteps} registers them. */
public interface RunQueryAndSignals {
  @QueryMethod(name = "status", description = "the status of the run, as one JSON object")
  RunStatus status();

  /**
   * @param text which operation is stalled, and since when; empty once progress resumes
   */
  @SignalMethod(name = "alarm", description = "sent by the watcher when the run stalls or resumes")
  void alarm(String text);

  /** The progress of the step and, if it is waiting, the reason. */
  @SignalMethod(
      name = "progress",
      description = "sent by an activity to report its progress and what it is waiting for")
  void progressUpdate(ProgressUpdate update);
}
