package io.backstay.host.supervisor;

import io.backstay.platform.ExponentialBackoff;
import java.time.Duration;

/** Decides how long to wait before restarting a process that has exited. */
final class RestartBackoff {
  static final Duration INITIAL_DELAY = Duration.ofSeconds(1);
  static final Duration DELAY_MAX = Duration.ofSeconds(30);

  /** An exit after this much uptime resets the count of consecutive exits. */
  static final Duration HEALTHY_UPTIME = Duration.ofSeconds(5);

  private static final int CRASH_LOOP_EXITS = 3;

  private int consecutiveExits;

  /** Whether the process has exited so many times in a row that another restart will not help. */
  boolean isCrashLooping() {
    return consecutiveExits >= CRASH_LOOP_EXITS;
  }

  /** Records that a process exited after running this long. Returns the restart delay. */
  Duration recordExit(Duration uptime) {
    consecutiveExits =
        uptime.compareTo(HEALTHY_UPTIME) >= 0 ? 1 : Math.min(consecutiveExits + 1, 30);
    return ExponentialBackoff.delayAfterDoublings(INITIAL_DELAY, consecutiveExits - 1, DELAY_MAX);
  }
}
