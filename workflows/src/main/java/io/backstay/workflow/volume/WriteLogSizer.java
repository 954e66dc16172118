package io.backstay.workflow.volume;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.LogFullPolicy;
import io.backstay.model.WriteLogConfig;
import io.backstay.platform.DeviceInfo;
import io.backstay.policy.Plan;

/** The default sizes of a log and its tail. */
final class WriteLogSizer {
  private static final long MIB = 1L << 20;

  /**
   * The default tail size. Small volumes use an eighth of their size instead, so that hundreds of
   * tails fit in memory.
   */
  private static final long TAIL_BYTES = 64 * MIB;

  private static final long TAIL_BYTES_MIN = 8 * MIB;
  private static final long TAIL_BYTES_MAX = 1024 * MIB;

  /** The ring must hold at least four tails. */
  private static final int TAILS = 4;

  /**
   * The usual minimum log size. A small volume's log may be smaller, but is then at least eight
   * times the volume's size.
   */
  private static final long LOG_BYTES_MIN = 512 * MIB;

  private static final long LOG_BYTES_MAX = 8192 * MIB;

  private WriteLogSizer() {}

  /**
   * Sizes the log: by default an eighth of the volume, between 512 MiB and 8 GiB. An existing log
   * device keeps its size.
   *
   * @throws BackstayException {@code bad-input}
   */
  static WriteLogConfig plan(AddVolumePlan.WriteLogSpec wanted, DeviceInfo found, long volumeBytes)
      throws BackstayException {
    long eighth = volumeBytes / 8 / MIB * MIB;
    long tail = wanted.tailBytes().orElse(Math.clamp(eighth, TAIL_BYTES_MIN, TAIL_BYTES));
    if (tail % MIB != 0 || tail < TAIL_BYTES_MIN || tail > TAIL_BYTES_MAX) {
      throw error(
          "the tail size must be a whole number of MiB, from 8 MiB to 1 GiB",
          "%d bytes".formatted(tail),
          "specify a different --tail-size, such as 64M");
    }
    long least = TAILS * tail + MIB;
    long usual =
        Math.clamp(eighth, Math.min(LOG_BYTES_MIN, volumeBytes / MIB * MIB * 8), LOG_BYTES_MAX);
    long log =
        found.sizeBytes() > 0
            ? found.sizeBytes()
            : wanted.sizeBytes().orElse(Math.max(usual, (TAILS + 1) * tail));
    if (log < least) {
      String larger = found.sizeBytes() > 0 ? "a larger log device" : "a larger --log-size";
      throw error(
          "the log is too small for a tail of " + Plan.formatBytes(tail),
          "%s at %s".formatted(Plan.formatBytes(log), found.path()),
          "give %s, %dM at least".formatted(larger, least / MIB));
    }
    return new WriteLogConfig(
        found.path(),
        log,
        tail,
        wanted.onFull().orElse(LogFullPolicy.OVERFLOW),
        wanted.cutSeconds().orElse(WriteLogConfig.CUT_SECONDS));
  }

  private static BackstayException error(String message, String found, String next) {
    return ErrorCode.BAD_INPUT.exception(message).found(found).next(next);
  }
}
