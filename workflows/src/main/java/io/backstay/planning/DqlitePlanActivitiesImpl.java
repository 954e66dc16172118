package io.backstay.planning;

import static io.backstay.planning.PlanContext.chosen;

import io.backstay.activity.ServerCalls;
import io.backstay.workflow.dqlite.DqlitePlanActivities;
import io.backstay.workflow.dqlite.RaftPlan;
import io.backstay.workflow.dqlite.RecoverRaftWorkflow;

/** Queries the servers to choose the servers that recover a dqlite cluster. */
public final class DqlitePlanActivitiesImpl implements DqlitePlanActivities {
  private final PlanContext context;
  private final ServerCalls calls;

  public DqlitePlanActivitiesImpl(PlanContext context) {
    this.context = context;
    this.calls = context.calls();
  }

  @Override
  public RaftPlan planRecoverRaft(RecoverRaftWorkflow.Input input) {
    return chosen(
        () -> RaftPlan.choose(context.head(), calls.catalog(), input.cluster(), input.wanted()));
  }
}
