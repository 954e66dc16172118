package io.backstay.workflow.core;

import io.backstay.activity.OperationActivities.OperationRequest;
import io.backstay.model.ConcurrencyRules;
import io.backstay.model.OperationKind;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.policy.Plan;
import io.backstay.policy.PointPlan;
import java.util.function.BiFunction;
import java.util.function.Function;

/**
 * The body of a workflow that makes a plan, executes one operation on one server, and returns the
 * result. If the operation needs a reservation, the run reserves the volume. Otherwise, the run
 * holds the point that it reads.
 */
public final class SingleOperationRunner {
  private final OperationKind kind;
  private final RunSteps steps;

  public SingleOperationRunner(OperationKind kind) {
    this.kind = kind;
    this.steps = new RunSteps(kind);
  }

  /**
   * @param planning chooses the server, in an activity
   * @param work work for the server
   * @param type class of the work's result
   */
  public <A, P extends Plan, W extends WorkResult, R> R run(
      RunInput<?> input,
      Class<A> activities,
      Function<A, P> planning,
      Function<P, Work> work,
      Class<W> type,
      BiFunction<P, W, R> result) {
    steps.beginRun(input);
    if (input.needsGrant()) steps.awaitGrant();
    R toResult;
    if (ConcurrencyRules.needsReservation(kind))
      toResult =
          steps.withReservation(epoch -> {
            P plan = steps.runPlanActivity(activities, planning);
            OperationRequest request =
                steps.newOperationRequest(
                    plan.server(), kind.externalName(), epoch, work.apply(plan));
            return result.apply(
                plan, steps.executeOperation(request, stepDescription(input, plan), type));
          });
    else if (input.needsGrant())
      toResult =
          steps.withSingleUseGrant(() ->
              withoutReservation(
                  input, steps.runPlanActivity(activities, planning), work, type, result));
    else
      toResult =
          withoutReservation(
              input, steps.runPlanActivity(activities, planning), work, type, result);
    steps.progressLog().finish();
    return toResult;
  }

  private <P extends Plan, W extends WorkResult, R> R withoutReservation(
      RunInput<?> input,
      P plan,
      Function<P, Work> work,
      Class<W> type,
      BiFunction<P, W, R> result) {
    if (plan instanceof PointPlan point && point.bucket().isEmpty()) {
      OperationRequest request =
          steps.newRequestWithHold(
              plan.server(), kind.externalName(), point.gid(), work.apply(plan));
      return result.apply(
          plan,
          steps.withPointHold(
              request, () -> steps.executeOperation(request, stepDescription(input, plan), type)));
    }
    OperationRequest request =
        steps.newOperationRequest(plan.server(), kind.externalName(), 0, work.apply(plan));
    return result.apply(plan, steps.executeOperation(request, stepDescription(input, plan), type));
  }

  private static String stepDescription(RunInput<?> input, Plan plan) {
    return "%s at %s".formatted(input.summary(), plan.server());
  }
}
