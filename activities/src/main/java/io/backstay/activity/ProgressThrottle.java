package io.backstay.activity;

import java.time.Duration;
import java.time.Instant;
import java.util.Objects;

/**
 * The last status update that a run received. Each update adds four events to the run's history, so
 * updates must stay rare even if the run is long or keeps losing its connection.
 *
 * @param begun when watching started
 * @param times number of updates so far
 * @param waiting reason for waiting at the time of the update, or null
 */
public record ProgressThrottle(
    Instant begun, Instant at, int times, long bytesDone, String waiting) {
  static final Duration INTERVAL_MIN = Duration.ofSeconds(10);

  /** Progress is reported again after a tenth of the run's elapsed time. */
  private static final int ELAPSED_DIVISOR = 10;

  /** Only this many switches between waiting and running are reported immediately. */
  private static final int IMMEDIATE_UPDATES_MAX = 50;

  static ProgressThrottle initial(Instant begun) {
    return new ProgressThrottle(begun, begun, 0, 0, null);
  }

  ProgressThrottle afterUpdate(Instant now, long newBytesDone, String newWaiting) {
    return new ProgressThrottle(begun, now, times + 1, newBytesDone, newWaiting);
  }

  boolean isDue(Instant now, long newBytesDone, String newWaiting) {
    boolean changed = !Objects.equals(waiting, newWaiting);
    if (!changed && newBytesDone == bytesDone) return false;
    Duration quiet = Duration.between(at, now);
    if (quiet.compareTo(INTERVAL_MIN) < 0) return false;
    if (changed && times < IMMEDIATE_UPDATES_MAX) return true;
    return quiet.multipliedBy(ELAPSED_DIVISOR).compareTo(Duration.between(begun, now)) >= 0;
  }
}
