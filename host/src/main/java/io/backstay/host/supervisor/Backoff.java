package io.backstay.host.supervisor;

import io.backstay.seam.Delays;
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
    return Delays.exponential(FIRST, endsInARow - 1, LONGEST);
  }
}
