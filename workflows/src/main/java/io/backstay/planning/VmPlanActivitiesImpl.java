package io.backstay.planning;

import static io.backstay.planning.PlanContext.planOrFail;

import io.backstay.activity.ActivityRpcClient;
import io.backstay.workflow.vm.VmPlanActivities;
import io.backstay.workflow.vm.VmRestorePlan;

/** Queries the servers to choose the host on which a virtual machine is restored. */
public final class VmPlanActivitiesImpl implements VmPlanActivities {
  private final PlanContext context;
  private final ActivityRpcClient calls;

  public VmPlanActivitiesImpl(PlanContext context) {
    this.context = context;
    this.calls = context.calls();
  }

  @Override
  public VmRestorePlan planVm(String volume, String storage) {
    return planOrFail(
        () -> VmRestorePlan.choose(context.head(), calls.fetchCatalog(), volume, storage));
  }
}
