package io.backstay.storage.log;

import io.backstay.model.LogFullPolicy;
import io.backstay.wlog.LogLayout;
import java.time.Duration;
import java.util.Objects;

/**
 * The settings of a volume's log.
 *
 * @param tailBytes memory for the newest writes: a multiple of 4 KiB, between 128 KiB and 1 GiB; a
 *     change applies after the next clean stop. A tail under 16 MiB also reduces the size of packs
 *     and records
 * @param checkpointInterval maximum time between two flushes of the data device; limits the redo
 *     after a crash
 * @param cutInterval time between cuts while clients are writing, at least 1 s
 * @param cutBytes amount of log after which a cut is made automatically, at least 64 KiB
 */
public record LogSettings(
    int tailBytes,
    Duration checkpointInterval,
    Duration cutInterval,
    LogFullPolicy onFull,
    long cutBytes) {
  public static final long CUT_BYTES = 32 << 20;
  private static final long CUT_BYTES_MIN = 64 << 10;
  public static final Duration CUT_INTERVAL = Duration.ofSeconds(5);
  public static final Duration CUT_INTERVAL_MIN = Duration.ofSeconds(1);
  public static final LogSettings DEFAULTS = new LogSettings(64 << 20, Duration.ofSeconds(10));

  private static final int TAIL_BYTES_MIN = 128 << 10;
  private static final int TAIL_BYTES_MAX = 1 << 30;

  public LogSettings {
    Objects.requireNonNull(checkpointInterval, "checkpointInterval");
    Objects.requireNonNull(onFull, "onFull");
    if (cutInterval.compareTo(CUT_INTERVAL_MIN) < 0)
      throw new IllegalArgumentException(
          "the cut interval is %s, but must be at least %s"
              .formatted(cutInterval, CUT_INTERVAL_MIN));
    if (cutBytes < CUT_BYTES_MIN || cutBytes % LogLayout.LOG_BLOCK != 0)
      throw new IllegalArgumentException(
          "invalid distance between cuts: %d bytes of log".formatted(cutBytes));
    if (tailBytes % LogLayout.LOG_BLOCK != 0
        || tailBytes < TAIL_BYTES_MIN
        || tailBytes > TAIL_BYTES_MAX) {
      throw new IllegalArgumentException(
          "invalid tail size of %d bytes: it must be a multiple of %d between %d and %d"
              .formatted(tailBytes, LogLayout.LOG_BLOCK, TAIL_BYTES_MIN, TAIL_BYTES_MAX));
    }
    if (!checkpointInterval.isPositive())
      throw new IllegalArgumentException("checkpoint interval " + checkpointInterval);
  }

  public LogSettings(
      int tailBytes, Duration checkpointInterval, Duration cutInterval, LogFullPolicy onFull) {
    this(tailBytes, checkpointInterval, cutInterval, onFull, CUT_BYTES);
  }

  public LogSettings(int tailBytes, Duration checkpointInterval) {
    this(tailBytes, checkpointInterval, CUT_INTERVAL, LogFullPolicy.OVERFLOW);
  }

  int tailBlocks() {
    return tailBytes / LogLayout.LOG_BLOCK;
  }

  long cutBlocks() {
    return cutBytes / LogLayout.LOG_BLOCK;
  }
}
