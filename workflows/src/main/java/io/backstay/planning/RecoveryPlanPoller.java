package io.backstay.planning;

import io.backstay.activity.TemporalOutageDetector;
import io.backstay.platform.Env;
import io.backstay.workflow.recovery.RecoveryAction;
import io.backstay.workflow.recovery.RecoveryPlan;
import io.temporal.activity.Activity;
import io.temporal.activity.ActivityExecutionContext;
import io.temporal.client.ActivityCanceledException;
import io.temporal.failure.ApplicationFailure;
import java.time.Duration;
import java.util.function.Supplier;

/** Waits in an activity while a recovery has nothing else to do. */
public final class RecoveryPlanPoller {
  private static final Duration HEARTBEAT_INTERVAL = Duration.ofSeconds(5);

  /** Number of heartbeats between two plans. */
  private static final int HEARTBEATS = 4;

  /** Most waits are short, so during this time there is a new plan every second. */
  private static final Duration EARLY = Duration.ofSeconds(20);

  private final Env env;
  private final Supplier<RecoveryPlan> planner;

  /**
   * @param planner makes the next plan
   */
  public RecoveryPlanPoller(Env env, Supplier<RecoveryPlan> planner) {
    this.env = env;
    this.planner = planner;
  }

  /** Returns the total duration of all attempts. */
  public Duration awaitChange(RecoveryPlan plan, Duration timeout) {
    ActivityExecutionContext context = Activity.getExecutionContext();
    int beats = plan.action() == RecoveryAction.AWAIT_CHANGES ? 1 : HEARTBEATS;
    Duration waited = context.getHeartbeatDetails(Duration.class).orElse(Duration.ZERO);
    try {
      while (waited.compareTo(timeout) < 0) {
        boolean isEarly = waited.compareTo(EARLY) < 0;
        Duration pause = isEarly ? Duration.ofSeconds(1) : HEARTBEAT_INTERVAL;
        for (int beat = 0; beat < (isEarly ? 1 : beats); beat++) {
          env.sleep(pause);
          waited = waited.plus(pause);
          context.heartbeat(waited);
        }
        if (!isUnchanged(plan)) return waited;
      }
      return waited;
    } catch (ActivityCanceledException e) {
      throw TemporalOutageDetector.translateCancellation(e, "the recovery is still waiting");
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw Activity.wrap(e);
    }
  }

  private boolean isUnchanged(RecoveryPlan plan) {
    try {
      return planner.get().isSameStepAs(plan);
    } catch (ApplicationFailure e) {
      return !e.isNonRetryable(); // The catalog is unreachable too.
    }
  }
}
