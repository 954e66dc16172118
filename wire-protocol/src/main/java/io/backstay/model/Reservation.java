package io.backstay.model;

import java.time.Instant;
import java.util.Objects;

/**
 * Identifies the run that is currently allowed to change a volume. The catalog grants one
 * reservation per volume.
 *
 * @param workflowId workflow id of the holder
 * @param originalRunId id of the holder's run before any reset. Our workflows never use
 *     continue-as-new, because that would change this id
 * @param inputHash SHA-256, in hex, of the run's canonical input, so that a repeated request with
 *     the same input can attach to the run
 * @param epoch increases with each reservation of the volume; the first one is 1
 */
public record Reservation(
    String volume,
    OperationKind operation,
    String workflowId,
    String originalRunId,
    String inputHash,
    long epoch,
    Instant since) {
  public Reservation {
    Names.requireValid("volume", volume);
    Objects.requireNonNull(operation, "operation");
    Objects.requireNonNull(workflowId, "workflowId");
    Objects.requireNonNull(originalRunId, "originalRunId");
    Objects.requireNonNull(inputHash, "inputHash");
    Objects.requireNonNull(since, "since");
    if (epoch < 1)
      throw new IllegalArgumentException("epoch of " + volume + " is below 1: " + epoch);
  }
}
