package io.backstay.supervisor;

import io.backstay.wire.Crashes;
import io.backstay.wire.Crashes.Cause;
import java.time.Duration;
import java.time.Instant;
import java.util.Map;
import java.util.Optional;

/**
 * How a process ended.
 *
 * @param code its exit code; unknown if another supervisor had started it
 * @param lastWords its last output
 */
record Exit(Optional<Integer> code, Optional<String> lastWords, Duration lived) {
  /** The exit code after a signal is this plus the number of the signal. */
  private static final int SIGNALLED = 128;

  private static final int TERMINATED = SIGNALLED + 15;
  private static final Map<Integer, String> SIGNALS =
      Map.of(1, "HUP", 2, "INT", 4, "ILL", 6, "ABRT", 7, "BUS", 9, "KILL", 11, "SEGV");

  /** An error within this time is a failure to start. */
  private static final Duration START = Duration.ofSeconds(30);

  /** Empty if the process stopped cleanly, or nothing is known. */
  Optional<Crashes> crash(String name, Instant now) {
    if (code.filter(its -> its == 0 || its == TERMINATED).isPresent()) return Optional.empty();
    if (lastWords.filter(words -> words.contains(OutOfMemoryError.class.getName())).isPresent())
      return Optional.of(Crashes.one(name, now, Cause.OUT_OF_MEMORY, lastWords.get()));
    return code.map(its ->
        its > SIGNALLED
            ? Crashes.one(name, now, Cause.SIGNAL, signal(its - SIGNALLED))
            : Crashes.one(
                name,
                now,
                lived.compareTo(START) < 0 ? Cause.FAILED_START : Cause.EXCEPTION,
                lastWords.orElse("exit code " + its)));
  }

  private static String signal(int number) {
    return SIGNALS.containsKey(number) ? "SIG" + SIGNALS.get(number) : "signal " + number;
  }
}
