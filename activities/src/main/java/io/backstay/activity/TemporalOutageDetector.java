package io.backstay.activity;

import io.temporal.client.ActivityCanceledException;
import io.temporal.failure.ApplicationFailure;
import io.temporal.failure.TimeoutFailure;

/**
 * Distinguishes two cases for which the SDK throws the same exception: the run was cancelled, or
 * Temporal did not accept heartbeats for a while. If an outage were reported as a cancellation,
 * Temporal would reject the report, and the next attempt would have to wait for a timeout.
 */
public final class TemporalOutageDetector {
  private TemporalOutageDetector() {}

  /**
   * The exception to throw from the attempt.
   *
   * @param continuation text that says what keeps running and how watching will resume
   */
  public static RuntimeException translateCancellation(
      ActivityCanceledException cancelled, String continuation) {
    return cancelled.getCause() instanceof TimeoutFailure
        ? ApplicationFailure.newFailureWithCause(
            "Temporal did not accept a heartbeat; " + continuation,
            "temporal-unreachable",
            cancelled)
        : cancelled;
  }
}
