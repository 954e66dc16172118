package io.backstay.workflow.recovery;

import io.backstay.activity.ApplicationFailures;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.temporal.workflow.Workflow;
import java.time.Duration;
import java.util.Optional;

/**
 * A question for an operator, and the answer. Only an answer to the current question is accepted.
 * For workflow code only.
 */
public final class PendingApproval {
  private static final Duration RESPONSE_TIMEOUT = Duration.ofDays(30);

  /** How often to query the servers again, in case the volume was repaired manually. */
  private static final Duration RECHECK_INTERVAL = Duration.ofHours(1);

  private RecoverWorkflow.ApprovalRequest pendingRequest;
  private RecoverWorkflow.ApprovalResponse answer;
  private Duration waited = Duration.ZERO;

  /**
   * Waits for the answer.
   *
   * @return true if the loss is accepted; false if it is refused or nobody answers for weeks; empty
   *     if the servers must be queried again
   */
  public Optional<Boolean> requestAndAwaitApproval(RecoverWorkflow.ApprovalRequest next) {
    boolean isSame = pendingRequest != null && pendingRequest.id().equals(next.id());
    if (!isSame) answer = null;
    pendingRequest = next;
    if (!Workflow.await(RECHECK_INTERVAL, () -> answer != null)) {
      waited = waited.plus(RECHECK_INTERVAL);
      return waited.compareTo(RESPONSE_TIMEOUT) < 0 ? Optional.empty() : Optional.of(false);
    }
    return Optional.of(answer.approved());
  }

  /** The open question; null if there is none. */
  public RecoverWorkflow.ApprovalRequest pendingRequest() {
    return answer == null ? pendingRequest : null;
  }

  boolean isApproved(String id) {
    return answer != null && answer.approved() && answer.question().equals(id);
  }

  /** Consumes the approval, which is valid for only one attempt. */
  void consumeApproval() {
    pendingRequest = null;
    answer = null;
  }

  public void recordResponse(RecoverWorkflow.ApprovalResponse given) {
    answer = given;
  }

  /** Refuses an answer that does not match the question. The run keeps waiting. */
  public void validateResponse(RecoverWorkflow.ApprovalResponse given) {
    RecoverWorkflow.ApprovalRequest asked = pendingRequest();
    if (asked == null)
      throw error(ErrorCode.WRONG_STATE, "the recovery has no pending question", "");
    if (given == null || given.question() == null || given.approved() == null)
      throw error(
          ErrorCode.BAD_INPUT,
          "an answer must be one JSON object with 'question' and 'approved'",
          "the pending question has id " + asked.id());
    if (!given.question().equals(asked.id()))
      throw error(
          ErrorCode.VERSION_CONFLICT,
          "that is not the recovery's pending question",
          "the pending question has id %s: %s".formatted(asked.id(), asked.finding()));
  }

  private static RuntimeException error(ErrorCode code, String message, String found) {
    return ApplicationFailures.of(
        ErrorInfo.of(code, message)
            .attempted("answer a recovery")
            .found(found)
            .next(
                "run 'backstay run list --waiting' to see the question and 'backstay run approve' to answer it"));
  }
}
