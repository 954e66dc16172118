package io.backstay.workflow.recovery;

import io.backstay.activity.RefusalFailure;
import io.backstay.model.OperationKind;
import io.backstay.workflow.core.RunSteps;
import io.backstay.workflow.verification.VerifySourceWorkflow;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/** Plans the next step and executes it, until nothing is wrong (see {@code RecoveryPlanner}). */
public final class RecoverWorkflowImpl implements RecoverWorkflow {
  /** A recovery usually takes three steps, but something else may fail in the meantime. */
  private static final int STEPS_MAX = 20;

  private final RunSteps steps = new RunSteps(OperationKind.RECOVER);

  private final Decision decision = new Decision();

  @Override
  public Result run(Input input) {
    steps.begin(input);
    List<String> did = new ArrayList<>();
    Set<String> lost = new LinkedHashSet<>();
    RecoverySteps taking = new RecoverySteps(steps, input);
    while (true) {
      RecoveryPlan plan =
          steps.plan(
              RecoveryActivities.class, planner -> planner.planRecover(input, taking.hasWaited()));
      if (taking.isOver(plan)) {
        VerifySourceWorkflow.Result proof = did.isEmpty() ? null : taking.prove(plan);
        steps.notes().over();
        return Result.of(plan, did, List.copyOf(lost), proof);
      }
      boolean didNotHelp = plan.step() == RecoveryPlan.Step.RUN && did.contains(plan.words());
      if (didNotHelp || did.size() == STEPS_MAX) throw RefusalFailure.of(plan.unsolved());
      boolean isDone = plan.step() == RecoveryPlan.Step.ASK ? ask(plan, taking) : taking.take(plan);
      if (!isDone) continue;
      did.add(plan.words());
      if (!plan.loses().isEmpty()) lost.add(plan.loses());
    }
  }

  /**
   * The volume is not reserved while waiting, so other runs may use it. After an approval, the
   * servers are queried again, and the approval is valid only if the question is still the same.
   *
   * @return whether the step was executed
   */
  private boolean ask(RecoveryPlan plan, RecoverySteps taking) {
    boolean needsRun = !plan.run().isEmpty();
    if (needsRun && decision.approves(plan.key())) {
      decision.use();
      return taking.approved(plan);
    }
    steps.notes().at("waiting for 'backstay recover approve %s'".formatted(plan.volume()));
    Optional<Boolean> isAccepted = decision.ask(Question.of(plan));
    if (isAccepted.isEmpty()) return false;
    if (!isAccepted.get()) throw RefusalFailure.of(plan.unsolved());
    if (needsRun) return false;
    decision.use();
    return true;
  }

  @Override
  public Question question() {
    return decision.question();
  }

  @Override
  public void check(Answer answer) {
    decision.check(answer);
  }

  @Override
  public void answer(Answer answer) {
    decision.answer(answer);
  }
}
