package io.backstay.host.group;

import io.backstay.device.AtomicFiles;
import io.backstay.platform.MonitoredEnv;
import io.backstay.platform.PeriodicTask;
import io.backstay.platform.TaskFailure;
import io.backstay.wire.Cbor;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;

/** The supervisor accepts no connections, so it reports its failing tasks in a file. */
public final class TaskFailureFile {
  private static final Duration INTERVAL = Duration.ofSeconds(10);

  private final GroupLayout layout;

  public TaskFailureFile(GroupLayout layout) {
    this.layout = layout;
  }

  /** Keeps the file up to date, on a separate thread so that a hung task is reported too. */
  public void startPublishing(MonitoredEnv time) {
    new PeriodicTask(time, "report failing tasks", INTERVAL, () -> publish(time.failures()))
        .startNow();
  }

  private void publish(List<TaskFailure> failures) throws IOException {
    if (failures.isEmpty()) Files.deleteIfExists(file());
    else if (!failures.equals(failures()))
      AtomicFiles.replace(file(), Cbor.jsonMapper().writeValueAsBytes(failures));
  }

  /** Empty if the file is missing or unreadable. */
  public List<TaskFailure> failures() {
    try {
      return List.of(
          Cbor.jsonMapper().readValue(AtomicFiles.readUntrusted(file()), TaskFailure[].class));
    } catch (IOException e) {
      return List.of();
    }
  }

  private Path file() {
    return layout.directory().resolve("failing-tasks.json");
  }
}
