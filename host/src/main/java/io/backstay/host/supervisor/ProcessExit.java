package io.backstay.host.supervisor;

import io.backstay.wire.CrashSeries;
import io.backstay.wire.CrashSeries.Cause;
import java.time.Duration;
import java.time.Instant;
import java.util.Map;
import java.util.Optional;

/**
 * How a process exited.
 *
 * @param code the exit code; empty if an earlier supervisor started the process
 */
record ProcessExit(Optional<Integer> code, Optional<String> lastOutput, Duration uptime) {
  /** A process killed by a signal exits with this value plus the signal number. */
  private static final int SIGNALLED = 128;

  private static final int TERMINATED = SIGNALLED + 15;
  private static final Map<Integer, String> SIGNALS =
      Map.of(1, "HUP", 2, "INT", 4, "ILL", 6, "ABRT", 7, "BUS", 9, "KILL", 11, "SEGV");

  /** A failure within this time after launch counts as a failed start. */
  private static final Duration START = Duration.ofSeconds(30);

  /** Empty if the process stopped cleanly, or if it is not known how it exited. */
  Optional<CrashSeries> toCrash(String name, Instant now) {
    if (code.filter(exitCode -> exitCode == 0 || exitCode == TERMINATED).isPresent())
      return Optional.empty();
    if (lastOutput.filter(words -> words.contains(OutOfMemoryError.class.getName())).isPresent())
      return Optional.of(CrashSeries.single(name, now, Cause.OUT_OF_MEMORY, lastOutput.get()));
    return code.map(exitCode ->
        exitCode > SIGNALLED
            ? CrashSeries.single(name, now, Cause.SIGNAL, signal(exitCode - SIGNALLED))
            : CrashSeries.single(
                name,
                now,
                uptime.compareTo(START) < 0 ? Cause.FAILED_START : Cause.EXCEPTION,
                lastOutput.orElse("exit code " + exitCode)));
  }

  private static String signal(int number) {
    return SIGNALS.containsKey(number) ? "SIG" + SIGNALS.get(number) : "signal " + number;
  }
}
