package io.backstay.planning;

import static io.backstay.planning.PlanContext.chosen;

import io.backstay.activity.ServerCalls;
import io.backstay.model.ProtectionRecord;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.workflow.recovery.DamagePlan;
import io.backstay.workflow.recovery.HealPlan;
import io.backstay.workflow.recovery.HealWorkflow;
import io.backstay.workflow.recovery.RecoverWorkflow;
import io.backstay.workflow.recovery.RecoveryActivities;
import io.backstay.workflow.recovery.RecoveryPlan;
import io.backstay.workflow.recovery.RepairDamageWorkflow;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;

/** Queries the servers to choose the next step of a recovery. */
public final class RecoveryActivitiesImpl implements RecoveryActivities {
  private final PlanContext context;
  private final ServerCalls calls;

  public RecoveryActivitiesImpl(PlanContext context) {
    this.context = context;
    this.calls = context.calls();
  }

  @Override
  public RecoveryPlan planRecover(RecoverWorkflow.Input input, boolean hasWaited) {
    return new RecoveryPlanner(calls).next(context.head(), input.volume(), hasWaited);
  }

  @Override
  public Duration awaitRecovery(RecoverWorkflow.Input input, RecoveryPlan plan, Duration atMost) {
    return new RecoveryWait(context.time(), () -> planRecover(input, false))
        .whileSame(plan, atMost);
  }

  @Override
  public HealPlan planHeal(HealWorkflow.Input input) {
    ProtectionRecord record = calls.volume(input.volume());
    String archive = context.archive(record, input.archive());
    return chosen(
        () -> HealPlan.choose(context.head(), calls.catalog(), record, archive, input.from()));
  }

  @Override
  public DamagePlan examineDamage(RepairDamageWorkflow.Input input) {
    ProtectionRecord record = calls.volume(input.volume());
    Map<String, Reply.Volumes> archives =
        new HashMap<>(
            calls.askThoseThere(
                record.copiesBut(input.archive()),
                new Command.ListVolumes(input.volume()),
                Reply.Volumes.class));
    archives.put(
        input.archive(),
        calls.ask(input.archive(), new Command.ListVolumes(), Reply.Volumes.class));
    return DamagePlan.choose(record, input.archive(), archives);
  }
}
