package io.backstay.sim;

import io.backstay.model.ErrorInfo;

/** How a run ended. */
public sealed interface SimulatedRunOutcome {
  record Done(Object result) implements SimulatedRunOutcome {}

  record Refused(ErrorInfo error) implements SimulatedRunOutcome {}

  record Cancelled() implements SimulatedRunOutcome {}

  /** Terminated externally, without the run being notified. */
  record Terminated() implements SimulatedRunOutcome {}
}
