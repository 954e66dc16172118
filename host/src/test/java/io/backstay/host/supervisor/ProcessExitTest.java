package io.backstay.host.supervisor;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.host.group.CrashLog;
import io.backstay.host.group.GroupLayout;
import io.backstay.wire.CrashSeries;
import io.backstay.wire.CrashSeries.Cause;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The supervisor's record of crashes (rule G6). */
class ProcessExitTest {
  private static final Instant NOW = Instant.parse("2026-11-21T03:00:00Z");
  private static final String NO_HEAP = "Terminating due to java.lang.OutOfMemoryError: heap";

  private static Optional<String> crash(Integer code, String lastOutput, int seconds) {
    return new ProcessExit(
            Optional.ofNullable(code), Optional.ofNullable(lastOutput), Duration.ofSeconds(seconds))
        .toCrash("a0", NOW)
        .map(crash -> crash.cause() + " " + crash.detail());
  }

  @Test
  void theCauseComesFromTheExitCodeAndTheLastOutput() {
    assertThat(crash(3, NO_HEAP, 1)).contains("OUT_OF_MEMORY " + NO_HEAP);
    assertThat(crash(null, NO_HEAP, 1)).contains("OUT_OF_MEMORY " + NO_HEAP);
    assertThat(crash(137, null, 1)).contains("SIGNAL SIGKILL");
    assertThat(crash(1, "disk is gone", 600)).contains("EXCEPTION disk is gone");
    assertThat(crash(1, null, 1)).contains("FAILED_START exit code 1");
  }

  @Test
  void aCleanStopIsNotACrash() {
    assertThat(crash(0, null, 1)).isEmpty();
    assertThat(crash(143, null, 1)).isEmpty();
    assertThat(crash(null, null, 1)).isEmpty();
  }

  @Test
  void crashesAddUpUntilADayPassesWithoutOne(@TempDir Path directory) throws IOException {
    CrashLog log = new CrashLog(new GroupLayout(directory));
    log.add(CrashSeries.single("a0", NOW.minusSeconds(60), Cause.FAILED_START, "port in use"));
    log.add(CrashSeries.single("a0", NOW, Cause.SIGNAL, "SIGKILL"));
    Instant later = NOW.plus(Duration.ofHours(23));
    log.add(CrashSeries.single("a0", later, Cause.OUT_OF_MEMORY, NO_HEAP));

    assertThat(log.activeAt(later))
        .containsExactly(new CrashSeries("a0", 2, NOW, later, Cause.OUT_OF_MEMORY, NO_HEAP));
    assertThat(log.activeAt(later.plus(Duration.ofDays(1)))).isEmpty();
  }
}
