package io.backstay.workflow.recovery;

import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonProperty;
import io.backstay.model.Names;
import io.backstay.model.OperationKind;
import io.backstay.workflow.batch.ForEachVolumeWorkflow;
import io.backstay.workflow.core.DurationParser;
import io.backstay.workflow.core.RunInput;
import io.backstay.workflow.core.StrictlyParsed;
import io.backstay.workflow.verification.VerifySourceWorkflow;
import io.temporal.workflow.QueryMethod;
import io.temporal.workflow.UpdateMethod;
import io.temporal.workflow.UpdateValidatorMethod;
import io.temporal.workflow.WorkflowInterface;
import io.temporal.workflow.WorkflowMethod;
import java.time.Duration;
import java.util.List;

/**
 * Finds out what is wrong with a volume and repairs it with ordinary runs, one after another, until
 * all its copies are healthy. Waits for an operator's approval before any step that loses data.
 */
@WorkflowInterface
public interface RecoverWorkflow {
  String TYPE = "Recover";

  /**
   * @param maxWait maximum time to wait for a server that may have the missing data, see {@link
   *     DurationParser}; null for 15 minutes
   */
  record Input(String volume, String maxWait) implements RunInput<Result> {
    private static final Duration MAX_WAIT_DEFAULT = Duration.ofMinutes(15);

    public Input {
      Names.requireValid("volume", volume);
      if (maxWait != null) DurationParser.parse(maxWait);
    }

    Duration maxWaitDuration() {
      return maxWaitDuration(maxWait);
    }

    static Duration maxWaitDuration(String maxWait) {
      return maxWait == null ? MAX_WAIT_DEFAULT : DurationParser.parse(maxWait);
    }

    @Override
    public OperationKind operationKind() {
      return OperationKind.RECOVER;
    }

    @Override
    public String summary() {
      return "recover " + volume;
    }
  }

  /**
   * A question for an operator.
   *
   * @param id id to use in the {@link ApprovalResponse}; it changes when the situation changes
   * @param finding description of the problem
   * @param loses data that will be lost if the operator approves
   * @param run workflow type to start if approved; empty if the operator's command is enough
   */
  record ApprovalRequest(String id, String volume, String finding, String loses, String run) {
    static ApprovalRequest of(RecoveryPlan plan) {
      String run = plan.run() == null ? "" : plan.run().workflowType();
      return new ApprovalRequest(
          plan.actionKey(), plan.volume(), plan.cause().description(), plan.loses(), run);
    }
  }

  /**
   * An operator's answer.
   *
   * @param question id of the question
   * @param approved whether the loss is accepted. A step that destroys data also needs an
   *     operator's grant, which 'backstay run approve' issues
   */
  record ApprovalResponse(String question, Boolean approved) implements StrictlyParsed {}

  /**
   * @param steps completed steps in order; empty if nothing was wrong
   * @param lost describes what these steps could not recover
   * @param gid newest point that was compared with the source; null if nothing was compared
   * @param proven whether that point fully matches the source; null if nothing was compared
   * @param left remaining problems that do not affect the protection of the volume
   */
  @JsonInclude(JsonInclude.Include.NON_NULL)
  record Result(
      String volume,
      List<String> steps,
      @JsonProperty(ForEachVolumeWorkflow.LOST_FIELD) @JsonInclude(JsonInclude.Include.NON_EMPTY)
          List<String> lost,
      Long gid,
      Boolean proven,
      @JsonProperty(ForEachVolumeWorkflow.WARNINGS_FIELD) List<String> left) {
    public Result {
      lost = lost == null ? List.of() : List.copyOf(lost);
    }

    static Result of(
        RecoveryPlan last,
        List<String> steps,
        List<String> lost,
        VerifySourceWorkflow.Result proof) {
      return new Result(
          last.volume(),
          steps,
          lost,
          proof == null ? null : proof.gid(),
          proof == null ? null : proof.proven(),
          last.left());
    }
  }

  @WorkflowMethod(name = TYPE)
  Result run(Input input);

  /** The open question; null if there is none. */
  @QueryMethod(
      name = "approvalRequest",
      description = "the question that an operator must answer, or null")
  ApprovalRequest pendingRequest();

  /** After an approval, the servers are queried again before any data is lost. */
  @UpdateMethod(
      name = "respond",
      description =
          "accepts or refuses the data loss: use 'backstay run approve' or"
              + " 'backstay run reject'")
  void respond(ApprovalResponse response);

  @UpdateValidatorMethod(updateName = "respond")
  void validateResponse(ApprovalResponse response);
}
