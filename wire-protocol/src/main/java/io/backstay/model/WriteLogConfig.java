package io.backstay.model;

import java.time.Duration;
import java.util.Objects;

/**
 * Settings of a logged volume's write log: its path, its size, and what happens when it is full.
 *
 * @param path absolute path of the log device on the storage host
 * @param sizeBytes size of the log device, or of the log file that is created
 * @param tailBytes memory for the newest writes
 * @param onFull behaviour when the log is full because no archive is accepting data
 * @param cutSeconds time between cuts while there are writes, which is roughly the archive's
 *     maximum lag
 */
public record WriteLogConfig(
    String path, long sizeBytes, long tailBytes, LogFullPolicy onFull, int cutSeconds) {
  public static final int CUT_SECONDS = 5;
  public static final int CUT_SECONDS_MAX = 86_400;

  public WriteLogConfig {
    Objects.requireNonNull(path, "path");
    onFull = onFull == null ? LogFullPolicy.OVERFLOW : onFull;
    if (!path.startsWith("/"))
      throw new IllegalArgumentException("log path is not absolute: " + path);
    if (sizeBytes <= 0 || tailBytes <= 0) {
      throw new IllegalArgumentException(
          "invalid log size %d or tail size %d for %s".formatted(sizeBytes, tailBytes, path));
    }
    if (cutSeconds < 1 || cutSeconds > CUT_SECONDS_MAX)
      throw new IllegalArgumentException(
          "the cut interval must be between 1 and %d seconds; got %d"
              .formatted(CUT_SECONDS_MAX, cutSeconds));
  }

  /** A copy of this plan with different settings. */
  public WriteLogConfig withPolicyAndCutInterval(LogFullPolicy newOnFull, int newCutSeconds) {
    return new WriteLogConfig(path, sizeBytes, tailBytes, newOnFull, newCutSeconds);
  }

  public Duration cutInterval() {
    return Duration.ofSeconds(cutSeconds);
  }
}
