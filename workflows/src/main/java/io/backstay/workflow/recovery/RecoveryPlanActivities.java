package io.backstay.workflow.recovery;

import io.temporal.activity.ActivityInterface;
import java.time.Duration;

/**
 * Chooses the next step of a recovery. The choice is recorded in the run's history, so a replay
 * does not repeat it.
 */
@ActivityInterface
public interface RecoveryPlanActivities {
  /**
   * @param hasWaited whether the run has waited long enough for unreachable servers
   */
  RecoveryPlan planRecover(RecoverWorkflow.Input input, boolean hasWaited);

  /**
   * Replans at least every 20 s until the recovery's next step changes or the timeout expires. This
   * is a single step in the run's history, regardless of its duration.
   *
   * @return duration of the wait
   */
  Duration awaitPlanChange(RecoverWorkflow.Input input, RecoveryPlan plan, Duration timeout);

  HealPlan planHeal(HealWorkflow.Input input);

  DamageRepairPlan examineDamage(RepairDamageWorkflow.Input input);
}
