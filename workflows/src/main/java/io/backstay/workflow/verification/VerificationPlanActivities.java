package io.backstay.workflow.verification;

import io.temporal.activity.ActivityInterface;

/**
 * Chooses the copies that a full verification reads. The choice is recorded in the run's history,
 * so a replay does not repeat it.
 */
@ActivityInterface
public interface VerificationPlanActivities {
  ScrubPlan planScrub(VerifyAllWorkflow.Input input);
}
