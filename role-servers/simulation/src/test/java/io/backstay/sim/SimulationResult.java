package io.backstay.sim;

import io.backstay.model.ErrorInfo;

/** How a run ended. */
public sealed interface SimulationResult {
  record Done(Object result) implements SimulationResult {}

  record Refused(ErrorInfo error) implements SimulationResult {}

  record Cancelled() implements SimulationResult {}

  /** Terminated externally, without the run being notified. */
  record Terminated() implements SimulationResult {}
}
