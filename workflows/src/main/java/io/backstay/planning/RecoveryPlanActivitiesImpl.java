package io.backstay.planning;

import static io.backstay.planning.PlanContext.planOrFail;

import io.backstay.activity.ActivityRpcClient;
import io.backstay.model.VolumeRecord;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.workflow.recovery.DamageRepairPlan;
import io.backstay.workflow.recovery.HealPlan;
import io.backstay.workflow.recovery.HealWorkflow;
import io.backstay.workflow.recovery.RecoverWorkflow;
import io.backstay.workflow.recovery.RecoveryPlan;
import io.backstay.workflow.recovery.RecoveryPlanActivities;
import io.backstay.workflow.recovery.RepairDamageWorkflow;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;

/** Queries the servers to choose the next step of a recovery. */
public final class RecoveryPlanActivitiesImpl implements RecoveryPlanActivities {
  private final PlanContext context;
  private final ActivityRpcClient calls;

  public RecoveryPlanActivitiesImpl(PlanContext context) {
    this.context = context;
    this.calls = context.calls();
  }

  @Override
  public RecoveryPlan planRecover(RecoverWorkflow.Input input, boolean hasWaited) {
    return new RecoveryPlanner(calls).planNextStep(context.head(), input.volume(), hasWaited);
  }

  @Override
  public Duration awaitPlanChange(
      RecoverWorkflow.Input input, RecoveryPlan plan, Duration timeout) {
    return new RecoveryPlanPoller(context.env(), () -> planRecover(input, false))
        .awaitChange(plan, timeout);
  }

  @Override
  public HealPlan planHeal(HealWorkflow.Input input) {
    VolumeRecord record = calls.lookUpVolume(input.volume());
    String archive = context.chooseArchive(record, input.archive());
    return planOrFail(
        () -> HealPlan.choose(context.head(), calls.fetchCatalog(), record, archive, input.from()));
  }

  @Override
  public DamageRepairPlan examineDamage(RepairDamageWorkflow.Input input) {
    VolumeRecord record = calls.lookUpVolume(input.volume());
    Map<String, Reply.Volumes> archives =
        new HashMap<>(
            calls.callAllReachable(
                record.allArchivesExcept(input.archive()),
                new Command.ListVolumes(input.volume()),
                Reply.Volumes.class));
    archives.put(
        input.archive(),
        calls.call(input.archive(), new Command.ListVolumes(), Reply.Volumes.class));
    return DamageRepairPlan.choose(record, input.archive(), archives);
  }
}
