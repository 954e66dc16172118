package io.backstay.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.cli.LiveGroup;
import io.backstay.host.group.CrashLog;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Rule S5: a process is killed during a multi-volume snapshot, and the run still ends with one
 * instant. The hook of vol1 reads a named pipe, which stops the run while vol0 is ready to hold its
 * writes.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Tag("kill")
class KilledMultiVolumeSnapshotIT {
  @AutoClose private LiveGroup group;
  @AutoClose private NumberedRecordWriter records;
  private Path pipe;

  @BeforeAll
  void start(@TempDir Path directory) throws Exception {
    group = LiveGroup.create(directory.resolve("group"), "--storages", "2");
    records = new NumberedRecordWriter(group);
    pipe = directory.resolve("pipe");
    group.runChecked(
        "volume", "set", "vol1", "--before-cut", "test ! -p %1$s || cat %1$s".formatted(pipe));
  }

  @ParameterizedTest(name = "{0} is killed")
  @ValueSource(strings = {"w0", "s0", "s1", "temporal"})
  void theRunEndsWithOneInstant(String party) throws Exception {
    long acknowledged = records.awaitNext();
    LiveGroup.RunningCommand command = startUpToHook(party);
    try (OutputStream _ = awaitHook()) {
      group.kill(party);
    }
    assertCommon(command, acknowledged, party);
  }

  /** The kill comes as soon as s0 reports its release: around the time when the labels are set. */
  @ParameterizedTest(name = "{0} is killed")
  @ValueSource(strings = {"w0", "s1"})
  void aKillAfterTheHoldLeavesNoLabelWithoutItsInstant(String party) throws Exception {
    String label = "late-" + party;
    long acknowledged = records.awaitNext();
    ProcessHandle process = ProcessHandle.of(group.pid(party)).orElseThrow();
    new CrashLog(group.layout()).clear(party);
    LiveGroup.RunningCommand command = startUpToHook(label);
    try (FileChannel log = FileChannel.open(group.directory().resolve("logs/s0.log"))) {
      long before;
      try (OutputStream _ = awaitHook()) {
        before = log.size();
      }
      while (log.size() == before && command.process().isAlive()) Thread.onSpinWait();
      process.destroyForcibly();
    }
    assertCommon(command, acknowledged, label);

    for (String volume : NumberedRecordWriter.VOLUMES)
      for (JsonNode point : group.runChecked("point", "list", volume, "--snapshots"))
        if (point.path("label").asText().equals(label))
          records.assertOneInstant(acknowledged, "--at", point.path("time").asText());
  }

  private LiveGroup.RunningCommand startUpToHook(String label)
      throws IOException, InterruptedException {
    NbdDisk.shellOutput("mkfifo " + pipe);
    return group.start("snapshot", "take", "vol0", "vol1", "--label", label);
  }

  /** The hook returns when the stream is closed. It does not stop later attempts. */
  private OutputStream awaitHook() throws IOException {
    OutputStream hook = Files.newOutputStream(pipe);
    Files.delete(pipe);
    return hook;
  }

  private void assertCommon(LiveGroup.RunningCommand command, long acknowledged, String label)
      throws Exception {
    LiveGroup.CommandResult answer = command.await();
    assertThat(answer.exitCode()).as("%s%n%s", answer, group.logs()).isZero();
    records.assertOneInstant(acknowledged, "--label", label);
    records.assertOneInstant(acknowledged, "--at", answer.json().path("time").asText());
  }
}
