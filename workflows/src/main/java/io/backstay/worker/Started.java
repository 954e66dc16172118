package io.backstay.worker;

import java.util.Objects;

/**
 * A running workflow that processes a given input.
 *
 * @param how whether the call started the run or attached to an existing run with the same input
 * @param inputHash hash of the input without its grant, so that {@link Runs#await} can switch to
 *     the run that holds the volume
 */
public record Started(RunKey run, How how, String inputHash) {
  /** Whether this call started the run. */
  public enum How {
    STARTED,
    /** A run with an equal input was already running. */
    ATTACHED
  }

  public Started {
    Objects.requireNonNull(run, "run");
    Objects.requireNonNull(how, "how");
    Objects.requireNonNull(inputHash, "inputHash");
  }
}
