package io.backstay.worker;

import java.util.Objects;

/**
 * A running workflow that processes a given input.
 *
 * @param mode whether the call started the run or attached to an existing run with the same input
 * @param inputHash hash of the input without its grant, so that {@link TemporalRunClient#await} can
 *     switch to the run that holds the volume
 */
public record StartResult(RunKey run, StartedOrAttached mode, String inputHash) {
  /** Whether this call started the run. */
  public enum StartedOrAttached {
    STARTED,
    /** A run with an equal input was already running. */
    ATTACHED
  }

  public StartResult {
    Objects.requireNonNull(run, "run");
    Objects.requireNonNull(mode, "mode");
    Objects.requireNonNull(inputHash, "inputHash");
  }
}
