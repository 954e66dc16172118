package io.backstay.planning;

import static io.backstay.planning.PlanContext.planOrFail;

import io.backstay.activity.ActivityRpcClient;
import io.backstay.model.VolumeRecord;
import io.backstay.workflow.backup.FullBackupPlan;
import io.backstay.workflow.standby.ChangeStandbyWorkflow;
import io.backstay.workflow.standby.StandbyPlan;
import io.backstay.workflow.standby.StandbyPlanActivities;
import io.backstay.workflow.standby.SwitchTargetPlan;
import io.backstay.workflow.standby.SwitchTargetWorkflow;
import java.util.Optional;

/** Queries the servers to choose the changes to a volume's standby and target. */
public final class StandbyPlanActivitiesImpl implements StandbyPlanActivities {
  private final PlanContext context;
  private final ActivityRpcClient calls;

  public StandbyPlanActivitiesImpl(PlanContext context) {
    this.context = context;
    this.calls = context.calls();
  }

  @Override
  public StandbyPlan planStandby(ChangeStandbyWorkflow.Input input) {
    return planOrFail(() -> new StandbyPlanner(calls).planStandby(context.head(), input));
  }

  @Override
  public SwitchTargetPlan planSwitchTarget(
      SwitchTargetWorkflow.Input input, SwitchTargetPlan.Step step) {
    return planOrFail(
        () -> new StandbyPlanner(calls).planSwitchTarget(context.head(), input, step));
  }

  @Override
  public FullBackupPlan planSuccessorBackup(SwitchTargetWorkflow.Input input) {
    VolumeRecord now = calls.lookUpVolume(input.volume());
    VolumeRecord record =
        now.storage().equals(input.to()) ? now : now.withTargetStorage(input.to());
    return planOrFail(() ->
        FullBackupPlan.choose(context.head(), calls.fetchCatalog(), record, Optional.empty(), 0));
  }
}
