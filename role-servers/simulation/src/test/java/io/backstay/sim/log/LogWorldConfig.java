package io.backstay.sim.log;

import io.backstay.model.LogFullPolicy;
import io.backstay.storage.log.LogSettings;
import java.time.Duration;
import java.util.random.RandomGenerator;

/**
 * The conditions of a world.
 *
 * @param sectors size of the volume in sectors
 * @param yields how often other threads run first before an operation
 * @param clients the kind of requests that they send
 * @param ringBytes size of the log device's ring
 */
record LogWorldConfig(
    int sectors,
    int tailBytesMax,
    double yields,
    RequestPattern clients,
    long ringBytes,
    LogFullPolicy onFull,
    Duration cutInterval,
    long cutBytes,
    FollowMode followMode) {
  private static final int TAIL_BYTES_MIN = 128 << 10;

  /**
   * The kind of requests. If all are alike, lost log has the same layout as the new log that
   * replaces it.
   */
  enum RequestPattern {
    ANYTHING,

    /** Writes of one block, many at the same time, so packs are alike, too. */
    ALIKE,

    /**
     * One client that flushes after each write of one or two blocks. Each pack is a single record
     * that is written before its flush. As a result, one pack is often lost while the next
     * survives, and the new log fits exactly into the gap (rule L5).
     */
    ALONE
  }

  /** How soon an archive reads the log and releases it. */
  enum FollowMode {
    NEVER,
    SELDOM,
    OFTEN
  }

  static LogWorldConfig random(RandomGenerator random) {
    int tail = TAIL_BYTES_MIN << random.nextInt(3);
    LogFullPolicy onFull = random.nextBoolean() ? LogFullPolicy.OVERFLOW : LogFullPolicy.BLOCK;
    // If writers wait until log is released, some archive must release it.
    int following = onFull == LogFullPolicy.BLOCK ? 1 + random.nextInt(2) : random.nextInt(3);
    return new LogWorldConfig(
        8 * (64 + random.nextInt(192)),
        tail,
        random.nextInt(3) * 0.15,
        requestPattern(random.nextInt(9)),
        4L * tail + 4096L * random.nextInt(100),
        onFull,
        Duration.ofMillis(1000 + random.nextInt(8000)),
        64L << 10 + random.nextInt(5),
        FollowMode.values()[following]);
  }

  private static RequestPattern requestPattern(int choice) {
    if (choice < 2) return RequestPattern.ALONE;
    return choice < 5 ? RequestPattern.ALIKE : RequestPattern.ANYTHING;
  }

  /** The settings for one process. The tail and checkpoints differ from one process to the next. */
  LogSettings settings(RandomGenerator random) {
    int tail = random.nextBoolean() ? tailBytesMax : TAIL_BYTES_MIN;
    Duration checkpoints = Duration.ofMillis(1L << random.nextInt(4, 15));
    return new LogSettings(tail, checkpoints, cutInterval, onFull, cutBytes);
  }

  /** The settings for a new volume. */
  LogSettings initialSettings() {
    return new LogSettings(tailBytesMax, Duration.ofSeconds(1), cutInterval, onFull, cutBytes);
  }

  /**
   * The maximum number of log blocks between two cuts. The pack that reaches the size limit comes
   * before the cut.
   */
  long blocksBetweenCuts() {
    return cutBytes / 4096 + tailBytesMax / 4096 / 4 + 1;
  }
}
