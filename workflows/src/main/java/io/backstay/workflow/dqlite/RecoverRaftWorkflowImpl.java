package io.backstay.workflow.dqlite;

import io.backstay.activity.DqliteActivities;
import io.backstay.activity.DqliteActivities.Nodes;
import io.backstay.activity.DqliteActivities.Prepared;
import io.backstay.activity.RefusalFailure;
import io.backstay.model.OperationKind;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.workflow.core.RunSteps;
import io.backstay.workflow.recovery.Decision;
import io.backstay.workflow.recovery.RecoverWorkflow;
import io.temporal.failure.TemporalFailure;
import java.util.Optional;
import java.util.function.Function;

/** Prepares new directories, asks for approval, then swaps them in for the old directories. */
public final class RecoverRaftWorkflowImpl implements RecoverRaftWorkflow {
  /** Number of trailing run id characters in directory names. The leading ones are a timestamp. */
  private static final int CHARACTERS = 8;

  private final RunSteps steps = new RunSteps(OperationKind.RECOVER);

  private final Decision decision = new Decision();

  @Override
  public Result run(Input input) {
    steps.begin(input);
    RaftPlan plan =
        steps.plan(DqlitePlanActivities.class, planner -> planner.planRecoverRaft(input));
    String id = steps.originalRun();
    String run = id.substring(id.length() - CHARACTERS);
    Nodes nodes = new Nodes(input.cluster(), run, plan.places());
    Prepared made;
    try {
      made = step("making new directories", activities -> activities.prepare(nodes));
      requireApproval(input, made);
      step(
          "renaming the old directories",
          activities -> activities.setAside(made.exchange(), steps.originalRun()));
    } catch (TemporalFailure e) {
      steps.runDetached(
          () -> step("rolling back the nodes", activities -> activities.rollBack(nodes)));
      throw e;
    }
    // From here on, the run must complete, because the intermediate states are not stable.
    steps.runDetached(() ->
        step("installing the new directories", activities -> activities.install(made.exchange())));
    steps.notes().over();
    return Result.of(made);
  }

  private <R> R step(String doing, Function<DqliteActivities, R> activity) {
    steps.notes().at(doing);
    R result = steps.await(DqliteActivities.class, doing, activity);
    steps.notes().did(doing);
    return result;
  }

  private void requireApproval(Input input, Prepared made) {
    steps.notes().at("waiting for 'backstay run approve recover/%s'".formatted(input.cluster()));

    RecoverWorkflow.Question question =
        new RecoverWorkflow.Question(
            made.exchange().id(),
            input.cluster(),
            made.finding(),
            made.loses(),
            RecoverRaftWorkflow.TYPE);
    Optional<Boolean> isAccepted = Optional.empty();
    // The prepared directories do not change, so there is nothing to check again.
    while (isAccepted.isEmpty()) isAccepted = decision.ask(question);
    if (isAccepted.get()) return;
    throw RefusalFailure.of(
        Refusal.of(RefusalCode.CANCELLED, "the recovery was not approved")
            .found(made.finding())
            .next("nothing was changed; rerun the command to be asked again"));
  }

  @Override
  public RecoverWorkflow.Question question() {
    return decision.question();
  }

  @Override
  public void check(RecoverWorkflow.Answer answer) {
    decision.check(answer);
  }

  @Override
  public void answer(RecoverWorkflow.Answer answer) {
    decision.answer(answer);
  }
}
