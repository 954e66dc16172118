package io.backstay.planning;

import static io.backstay.planning.PlanContext.chosen;

import io.backstay.activity.ServerCalls;
import io.backstay.workflow.vm.MachinePlan;
import io.backstay.workflow.vm.VmPlanActivities;

/** Queries the servers to choose the host on which a virtual machine is restored. */
public final class VmPlanActivitiesImpl implements VmPlanActivities {
  private final PlanContext context;
  private final ServerCalls calls;

  public VmPlanActivitiesImpl(PlanContext context) {
    this.context = context;
    this.calls = context.calls();
  }

  @Override
  public MachinePlan planMachine(String volume, String storage) {
    return chosen(() -> MachinePlan.choose(context.head(), calls.catalog(), volume, storage));
  }
}
