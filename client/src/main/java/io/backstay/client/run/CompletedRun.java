package io.backstay.client.run;

import com.fasterxml.jackson.annotation.JsonUnwrapped;

/**
 * A run that has succeeded. In JSON, the fields of the result follow the two ids.
 *
 * @param workflowId id of the run that did the work; this may be another run with the same input
 */
public record CompletedRun<R>(String workflowId, String runId, @JsonUnwrapped R result) {}
