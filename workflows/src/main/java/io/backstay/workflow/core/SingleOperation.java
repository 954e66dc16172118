package io.backstay.workflow.core;

import io.backstay.activity.OperationActivities.Order;
import io.backstay.model.Exclusion;
import io.backstay.model.OperationKind;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.policy.Plan;
import io.backstay.policy.PointPlan;
import java.util.function.BiFunction;
import java.util.function.Function;

/**
 * The body of a workflow that makes a plan, executes one operation on one server, and returns the
 * result. If the operation needs a reservation, the run reserves the volume (rule K2). Otherwise,
 * the run holds the point that it reads (rule X10).
 */
public final class SingleOperation {
  private final OperationKind kind;
  private final RunSteps steps;

  public SingleOperation(OperationKind kind) {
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
    steps.begin(input);
    if (input.needsGrant()) steps.awaitGrant();
    R answer;
    if (Exclusion.reserves(kind))
      answer =
          steps.reserved(epoch -> {
            P plan = steps.plan(activities, planning);
            Order order = steps.order(plan.server(), kind.word(), epoch, work.apply(plan));
            return result.apply(plan, steps.carryOut(order, doing(input, plan), type));
          });
    else if (input.needsGrant())
      answer =
          steps.once(() ->
              withoutReservation(input, steps.plan(activities, planning), work, type, result));
    else answer = withoutReservation(input, steps.plan(activities, planning), work, type, result);
    steps.notes().over();
    return answer;
  }

  private <P extends Plan, W extends WorkResult, R> R withoutReservation(
      RunInput<?> input,
      P plan,
      Function<P, Work> work,
      Class<W> type,
      BiFunction<P, W, R> result) {
    if (plan instanceof PointPlan point && point.bucket().isEmpty()) {
      Order order = steps.orderHolding(plan.server(), kind.word(), point.gid(), work.apply(plan));
      return result.apply(
          plan, steps.holding(order, () -> steps.carryOut(order, doing(input, plan), type)));
    }
    Order order = steps.order(plan.server(), kind.word(), 0, work.apply(plan));
    return result.apply(plan, steps.carryOut(order, doing(input, plan), type));
  }

  private static String doing(RunInput<?> input, Plan plan) {
    return "%s at %s".formatted(input.summary(), plan.server());
  }
}
