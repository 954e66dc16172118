package io.backstay.wire;

import com.fasterxml.jackson.annotation.JsonEnumDefaultValue;
import java.time.Duration;
import java.time.Instant;
import java.util.Objects;

/**
 * A series of crashes of one process, as observed by the supervisor on its host. A day without a
 * crash ends the series.
 *
 * @param server name of a server, or "temporal"
 * @param cause cause of the last crash
 * @param detail human-readable: the name of the signal, or the last output of the process
 */
public record CrashSeries(
    String server, int count, Instant first, Instant last, Cause cause, String detail) {
  private static final Duration SERIES_ENDS_AFTER = Duration.ofDays(1);
  private static final int DETAIL_CHARACTERS_MAX = 300;

  /** Why a process exited. */
  public enum Cause {
    OUT_OF_MEMORY,
    SIGNAL,
    @JsonEnumDefaultValue
    EXCEPTION,
    /** The process exited with an error right after starting, e.g. because its port is in use. */
    FAILED_START
  }

  public CrashSeries {
    Objects.requireNonNull(server, "server");
    Objects.requireNonNull(first, "first");
    Objects.requireNonNull(last, "last");
    Objects.requireNonNull(cause, "cause");
    detail = detail.substring(0, Math.min(detail.length(), DETAIL_CHARACTERS_MAX));
  }

  /** A single crash. */
  public static CrashSeries single(String server, Instant at, Cause cause, String detail) {
    return new CrashSeries(server, 1, at, at, cause, detail);
  }

  /** Adds a crash. Failed starts form a separate series, which ends at a successful start. */
  public CrashSeries append(CrashSeries next) {
    boolean continues =
        !hasEnded(next.last) && (cause == Cause.FAILED_START) == (next.cause == Cause.FAILED_START);
    return continues
        ? new CrashSeries(server, count + next.count, first, next.last, next.cause, next.detail)
        : next;
  }

  public boolean hasEnded(Instant now) {
    return !isLastCrashWithin(SERIES_ENDS_AFTER, now);
  }

  /** Whether the last crash was within {@code duration} of now. Tolerates clock skew. */
  public boolean isLastCrashWithin(Duration duration, Instant now) {
    return Duration.between(last, now).abs().compareTo(duration) < 0;
  }
}
