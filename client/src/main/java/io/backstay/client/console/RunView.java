package io.backstay.client.console;

import com.fasterxml.jackson.annotation.JsonUnwrapped;
import io.backstay.client.run.RunReport;
import java.util.Optional;

/**
 * A run, as the console shows it.
 *
 * @param bytesPerSecond recent speed of the current step; empty if the step reports no progress
 * @param secondsLeft estimate for the current step; empty if it is unknown or the run is waiting
 * @param temporalUrl leads to the run in Temporal's web UI, and contains no secret; empty if the
 *     worker's host does not serve the web UI
 */
public record RunView(
    @JsonUnwrapped RunReport run,
    Optional<Long> bytesPerSecond,
    Optional<Long> secondsLeft,
    Optional<String> temporalUrl) {}
