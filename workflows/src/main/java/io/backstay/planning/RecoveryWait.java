package io.backstay.planning;

import io.backstay.activity.TemporalOutage;
import io.backstay.seam.Time;
import io.backstay.workflow.recovery.RecoveryAction;
import io.backstay.workflow.recovery.RecoveryPlan;
import io.temporal.activity.Activity;
import io.temporal.activity.ActivityExecutionContext;
import io.temporal.client.ActivityCanceledException;
import io.temporal.failure.ApplicationFailure;
import java.time.Duration;
import java.util.function.Supplier;

/**
 * Waits in an activity while a recovery has nothing else to do.
 *
 * @param planning makes the next plan
 */
public record RecoveryWait(Time time, Supplier<RecoveryPlan> planning) {
  private static final Duration BEAT = Duration.ofSeconds(5);

  /** Number of heartbeats between two plans. */
  private static final int BEATS = 4;

  /** Most waits are short, so during this time there is a new plan every second. */
  private static final Duration EARLY = Duration.ofSeconds(20);

  /** Returns the total duration of all attempts. */
  public Duration whileSame(RecoveryPlan plan, Duration atMost) {
    ActivityExecutionContext context = Activity.getExecutionContext();
    int beats = plan.action() == RecoveryAction.AWAIT_CHANGES ? 1 : BEATS;
    Duration waited = context.getHeartbeatDetails(Duration.class).orElse(Duration.ZERO);
    try {
      while (waited.compareTo(atMost) < 0) {
        boolean isEarly = waited.compareTo(EARLY) < 0;
        Duration pause = isEarly ? Duration.ofSeconds(1) : BEAT;
        for (int beat = 0; beat < (isEarly ? 1 : beats); beat++) {
          time.sleep(pause);
          waited = waited.plus(pause);
          context.heartbeat(waited);
        }
        if (!isStill(plan)) return waited;
      }
      return waited;
    } catch (ActivityCanceledException e) {
      throw TemporalOutage.or(e, "the recovery is still waiting");
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw Activity.wrap(e);
    }
  }

  private boolean isStill(RecoveryPlan plan) {
    try {
      return planning.get().isSameStepAs(plan);
    } catch (ApplicationFailure e) {
      return !e.isNonRetryable(); // The catalog is unreachable too.
    }
  }
}
