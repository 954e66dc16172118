package io.backstay.workflow.recovery;

import io.backstay.activity.RefusalFailure;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.temporal.workflow.Workflow;
import java.time.Duration;
import java.util.Optional;

/**
 * A question for an operator, and the answer (rule P10). Only an answer to the current question is
 * accepted. For workflow code only.
 */
public final class Decision {
  private static final Duration ANSWER_WITHIN = Duration.ofDays(30);

  /** How often to query the servers again, in case the volume was repaired manually. */
  private static final Duration LOOK_AGAIN = Duration.ofHours(1);

  private RecoverWorkflow.Question question;
  private RecoverWorkflow.Answer answer;
  private Duration waited = Duration.ZERO;

  /**
   * Waits for the answer.
   *
   * @return true if the loss is accepted; false if it is refused or nobody answers for weeks; empty
   *     if the servers must be queried again
   */
  public Optional<Boolean> ask(RecoverWorkflow.Question next) {
    boolean isSame = question != null && question.id().equals(next.id());
    if (!isSame) answer = null;
    question = next;
    if (!Workflow.await(LOOK_AGAIN, () -> answer != null)) {
      waited = waited.plus(LOOK_AGAIN);
      return waited.compareTo(ANSWER_WITHIN) < 0 ? Optional.empty() : Optional.of(false);
    }
    return Optional.of(answer.approved());
  }

  /** The open question; null if there is none. */
  public RecoverWorkflow.Question question() {
    return answer == null ? question : null;
  }

  boolean approves(String id) {
    return answer != null && answer.approved() && answer.question().equals(id);
  }

  /** Consumes the approval, which is valid for only one attempt. */
  void use() {
    question = null;
    answer = null;
  }

  public void answer(RecoverWorkflow.Answer given) {
    answer = given;
  }

  /** Refuses an answer that does not match the question. The run keeps waiting. */
  public void check(RecoverWorkflow.Answer given) {
    RecoverWorkflow.Question asked = question();
    if (asked == null)
      throw refusal(RefusalCode.WRONG_STATE, "the recovery has no pending question", "");
    if (given == null || given.question() == null || given.approved() == null)
      throw refusal(
          RefusalCode.BAD_INPUT,
          "an answer must be one JSON object with 'question' and 'approved'",
          "the pending question has id " + asked.id());
    if (!given.question().equals(asked.id()))
      throw refusal(
          RefusalCode.VERSION_CONFLICT,
          "that is not the recovery's pending question",
          "the pending question has id %s: %s".formatted(asked.id(), asked.finding()));
  }

  private static RuntimeException refusal(RefusalCode code, String message, String found) {
    return RefusalFailure.of(
        Refusal.of(code, message)
            .attempted("answer a recovery")
            .found(found)
            .next(
                "run 'backstay run list --waiting' to see the question and 'backstay run approve' to answer it"));
  }
}
