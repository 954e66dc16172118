package io.backstay.workflow.core;

import io.temporal.workflow.Workflow;
import java.time.Duration;

/**
 * Pauses between polls. Each pause is at least a tenth of the time so far, so the history stays
 * short. For workflow code only.
 */
public final class PollTimer {
  private static final int FRACTION = 10;

  private final long beganMillis = Workflow.currentTimeMillis();
  private final Duration pauseMin;

  public PollTimer(Duration pauseMin) {
    this.pauseMin = pauseMin;
  }

  /** The time since this timer was created. */
  public Duration elapsed() {
    return Duration.ofMillis(Workflow.currentTimeMillis() - beganMillis);
  }

  public void sleep() {
    Workflow.sleep(Math.max(pauseMin.toMillis(), elapsed().toMillis() / FRACTION));
  }
}
