package io.backstay.workflow;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.backstay.model.Names;
import io.backstay.model.OperationKind;
import io.backstay.policy.RecoveryPlan;
import io.temporal.workflow.QueryMethod;
import io.temporal.workflow.UpdateMethod;
import io.temporal.workflow.UpdateValidatorMethod;
import io.temporal.workflow.WorkflowInterface;
import io.temporal.workflow.WorkflowMethod;
import java.time.Duration;
import java.util.List;
import java.util.Map;

/**
 * Finds out what is wrong with a volume and repairs it with ordinary runs, one after another, until
 * all its copies are fine (rules P6, P9). If data would be lost, it waits for a person (rule P10).
 */
@WorkflowInterface
public interface Recover extends Run {
  /**
   * @param patience maximum time to wait for a server that may have the missing data (rule P7), see
   *     {@link Span}; null for 15 minutes
   */
  record Input(String volume, String patience) implements RunInput {
    private static final Duration PATIENCE = Duration.ofMinutes(15);

    public Input {
      Names.require("volume", volume);
      if (patience != null) Span.parse(patience);
    }

    Duration waitAtMost() {
      return patience == null ? PATIENCE : Span.parse(patience);
    }

    @Override
    public OperationKind kindOfRun() {
      return OperationKind.RECOVER;
    }

    @Override
    public String summary() {
      return "recover " + volume;
    }
  }

  /**
   * A question to a person.
   *
   * @param id for the {@link Answer}; in another situation, the question has another id
   * @param finding description of the problem
   * @param loses data that will be lost after an approval
   * @param run workflow type that is started then; empty if the operator's command is enough
   * @param input of that run, as JSON
   */
  record Question(
      String id,
      String volume,
      String finding,
      String loses,
      String run,
      Map<String, Object> input) {
    static Question of(RecoveryPlan plan) {
      return new Question(
          plan.key(), plan.volume(), plan.finding(), plan.loses(), plan.run(), plan.input());
    }
  }

  /**
   * The answer of a person.
   *
   * @param question id of the question
   * @param approved whether the loss is accepted. What destroys data also needs an operator's
   *     grant, which 'backstay recover approve' gives (rule U3)
   */
  record Answer(String question, Boolean approved) implements StrictJson {}

  /**
   * @param steps completed steps in order; empty if nothing was wrong
   * @param lost what these steps could not bring back, for people
   * @param gid newest point that was compared with the source; null if nothing was done
   * @param proven whether all of it is equal; null if nothing was done
   * @param left remaining problems that do not affect the protection of the volume
   */
  @JsonInclude(JsonInclude.Include.NON_NULL)
  record Result(
      String volume,
      List<String> steps,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) List<String> lost,
      Long gid,
      Boolean proven,
      List<String> left) {
    public Result {
      lost = lost == null ? List.of() : List.copyOf(lost);
    }

    static Result of(
        RecoveryPlan last, List<String> steps, List<String> lost, VerifySource.Result proof) {
      return new Result(
          last.volume(),
          steps,
          lost,
          proof == null ? null : proof.gid(),
          proof == null ? null : proof.proven(),
          last.left());
    }
  }

  @WorkflowMethod(name = "Recover")
  Result run(Input input);

  /** The open question; null if there is none. */
  @QueryMethod(name = "question", description = "what a person has to decide, or null")
  Question question();

  /** After an approval, the servers are asked again before data are lost. */
  @UpdateMethod(
      name = "answer",
      description = "whether the loss is accepted: use 'backstay recover approve' or 'refuse'")
  void answer(Answer answer);

  @UpdateValidatorMethod(updateName = "answer")
  void check(Answer answer);
}
