package io.backstay.planning;

import static io.backstay.planning.PlanContext.planOrFail;

import io.backstay.activity.ActivityRpcClient;
import io.backstay.workflow.dqlite.DqliteRecoveryPlan;
import io.backstay.workflow.dqlite.DqliteRecoveryPlanActivities;
import io.backstay.workflow.dqlite.RecoverDqliteWorkflow;

/** Queries the servers to choose the servers that recover a dqlite cluster. */
public final class DqliteRecoveryPlanActivitiesImpl implements DqliteRecoveryPlanActivities {
  private final PlanContext context;
  private final ActivityRpcClient calls;

  public DqliteRecoveryPlanActivitiesImpl(PlanContext context) {
    this.context = context;
    this.calls = context.calls();
  }

  @Override
  public DqliteRecoveryPlan planRecoverDqlite(RecoverDqliteWorkflow.Input input) {
    return planOrFail(() ->
        DqliteRecoveryPlan.choose(
            context.head(), calls.fetchCatalog(), input.cluster(), input.nodeSpecs()));
  }
}
