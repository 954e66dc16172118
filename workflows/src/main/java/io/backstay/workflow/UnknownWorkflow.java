package io.backstay.workflow;

import io.backstay.activity.ApplicationFailures;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.temporal.common.converter.EncodedValues;
import io.temporal.workflow.DynamicWorkflow;
import io.temporal.workflow.Workflow;

/** Fails a run of unknown type so that it does not hang. Lists the known types. */
public final class UnknownWorkflow implements DynamicWorkflow {
  @Override
  public Object execute(EncodedValues args) {
    throw ApplicationFailures.of(
        ErrorInfo.of(
                ErrorCode.UNKNOWN_WORKFLOW,
                "there is no workflow '%s'".formatted(Workflow.getInfo().getWorkflowType()))
            .found("there are " + String.join(", ", RunType.names()))
            .next("use one of these names, exactly as shown"));
  }
}
