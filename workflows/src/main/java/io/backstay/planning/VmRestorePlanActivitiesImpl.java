package io.backstay.planning;

import static io.backstay.planning.PlanContext.planOrFail;

import io.backstay.activity.ActivityRpcClient;
import io.backstay.workflow.vm.VmRestorePlan;
import io.backstay.workflow.vm.VmRestorePlanActivities;

/** Queries the servers to choose the host on which a virtual machine is restored. */
public final class VmRestorePlanActivitiesImpl implements VmRestorePlanActivities {
  private final PlanContext context;
  private final ActivityRpcClient calls;

  public VmRestorePlanActivitiesImpl(PlanContext context) {
    this.context = context;
    this.calls = context.calls();
  }

  @Override
  public VmRestorePlan planVm(String volume, String storage) {
    return planOrFail(
        () -> VmRestorePlan.choose(context.head(), calls.fetchCatalog(), volume, storage));
  }
}
