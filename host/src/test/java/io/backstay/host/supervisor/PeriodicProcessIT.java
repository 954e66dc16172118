package io.backstay.host.supervisor;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

import io.backstay.fake.Await;
import io.backstay.host.group.GroupLayout;
import io.backstay.host.group.ProcessLauncher;
import io.backstay.host.group.ProcessSpec;
import io.backstay.platform.Env;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Rule CF6: a notifier that fails or hangs is reported. */
class PeriodicProcessIT {
  private static final Duration AMPLE = Duration.ofHours(1);

  @TempDir private Path directory;

  private PeriodicProcess repeat(String... command) {
    return new PeriodicProcess(
        new GroupLayout(directory),
        ProcessLauncher.fromCurrentProcess(),
        Env.system(),
        new ProcessSpec("notify", List.of(command)),
        Duration.ZERO,
        () -> !Files.exists(directory.resolve("off")));
  }

  private static Throwable poll(PeriodicProcess process, Duration timeout) {
    process.startIfDue();
    return catchThrowable(() -> process.requireHealthy(timeout));
  }

  @Test
  void aFailureIsReportedUntilALaterProcessSucceeds() throws Exception {
    PeriodicProcess process = repeat("test", "-e", "repaired");

    Await.until("a failure", () -> poll(process, AMPLE) != null);
    assertThat(poll(process, AMPLE)).hasMessageContaining("exited with code 1");

    Files.createFile(directory.resolve("repaired"));
    Await.until("a success", () -> poll(process, AMPLE) == null);
  }

  @Test
  void aHungProcessIsKilledAndReportedWhileItIsNeeded() throws Exception {
    PeriodicProcess process = repeat("sleep", "infinity");

    Await.until("a failure", () -> poll(process, Duration.ZERO) != null);

    Files.createFile(directory.resolve("off"));
    Await.until("no failure", () -> poll(process, Duration.ZERO) == null);
  }
}
