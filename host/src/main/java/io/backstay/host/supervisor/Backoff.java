package io.backstay.host.supervisor;

import java.time.Duration;

/** Decides how long to wait before restarting a process that has exited. */
final class Backoff {
  static final Duration FIRST = Duration.ofSeconds(1);
  static final Duration LONGEST = Duration.ofSeconds(30);

  /** An exit after this much uptime resets the count of consecutive exits. */
  static final Duration WELL = Duration.ofSeconds(5);

  private static final int HOPELESS = 3;

  private int endsInARow;

  /** Whether the process has exited so many times in a row that another restart will not help. */
  boolean isHopeless() {
    return endsInARow >= HOPELESS;
  }

  /** Records that a process exited after running this long. Returns the restart delay. */
  Duration ended(Duration lived) {
    endsInARow = lived.compareTo(WELL) >= 0 ? 1 : Math.min(endsInARow + 1, 30);
    Duration delay = FIRST.multipliedBy(1L << (endsInARow - 1));
    return delay.compareTo(LONGEST) > 0 ? LONGEST : delay;
  }
}
