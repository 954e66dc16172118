package io.backstay.sim;

import io.backstay.model.Refusal;

/** How a run ended. */
public sealed interface SimulationResult {
  record Done(Object result) implements SimulationResult {}

  record Refused(Refusal refusal) implements SimulationResult {}

  record Cancelled() implements SimulationResult {}

  /** Terminated externally, without the run being notified. */
  record Terminated() implements SimulationResult {}
}
