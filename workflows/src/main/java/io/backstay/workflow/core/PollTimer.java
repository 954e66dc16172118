package io.backstay.workflow.core;

import io.temporal.workflow.Workflow;
import java.time.Duration;

/**
 * Pauses between polls. Each pause is at least a fraction of the time so far, by default a tenth,
 * so the history stays short. For workflow code only.
 */
public final class PollTimer {
  private static final int DEFAULT_DIVISOR = 10;

  private final long beganMillis = Workflow.currentTimeMillis();
  private final Duration pauseMin;
  private final int divisor;

  public PollTimer(Duration pauseMin) {
    this(pauseMin, DEFAULT_DIVISOR);
  }

  public PollTimer(Duration pauseMin, int divisor) {
    this.pauseMin = pauseMin;
    this.divisor = divisor;
  }

  /** The time since this timer was created. */
  public Duration elapsed() {
    return Duration.ofMillis(Workflow.currentTimeMillis() - beganMillis);
  }

  public void sleep() {
    Workflow.sleep(Math.max(pauseMin.toMillis(), elapsed().toMillis() / divisor));
  }
}
