package io.backstay.e2e;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.parallel.ResourceAccessMode.READ;
import static org.junit.jupiter.api.parallel.ResourceAccessMode.READ_WRITE;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.cli.LiveGroup;
import io.backstay.fake.CaseSampler;
import io.backstay.platform.Env;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.api.parallel.ResourceLock;
import org.junit.jupiter.api.parallel.ResourceLockTarget;

/**
 * Failures during a backup or restore with real processes. Each one produces a clear message, and
 * every byte is correct in the end.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Execution(ExecutionMode.CONCURRENT)
@ResourceLock(value = FailuresIT.TEMPORAL, mode = READ, target = ResourceLockTarget.CHILDREN)
@Tag("kill")
class FailuresIT {
  /**
   * Lock for the files and servers that all tests need. One test makes them unavailable to the
   * others.
   */
  static final String TEMPORAL = "Temporal of the group of FailuresIT";

  private static final int MEBIBYTES = 48;
  private static final long SIZE = (long) MEBIBYTES * SeededVolumes.MIB;

  /**
   * Makes a transfer last a few seconds, for events that occur right after a part becomes durable.
   */
  private static final String SLOW = "4MiB/s";

  /** Makes a transfer outlast any command, for a run that the test cancels. */
  private static final String LASTING = "1MiB/s";

  private static final long SOON = 3L * SeededVolumes.MIB;

  private Path directory;
  @AutoClose private LiveGroup group;
  private final AtomicInteger volumes = new AtomicInteger();

  /** Each test has its own volume. */
  private record Volume(String name, Path source) {
    String backup() {
      return "full-backup/" + name;
    }
  }

  @BeforeAll
  void start(@TempDir Path made) throws IOException, InterruptedException {
    directory = made;
    group = LiveGroup.create(directory.resolve("group"));
  }

  private Volume add() throws IOException, InterruptedException {
    return add(MEBIBYTES);
  }

  private Volume add(int mebibytes) throws IOException, InterruptedException {
    int number = volumes.getAndIncrement();
    String name = "vol" + number;
    Path source = SeededVolumes.create(directory.resolve(name + ".img"), mebibytes, number);
    group.runChecked("volume", "add", name, "--kind", "plain", "--device", source.toString());
    return new Volume(name, source);
  }

  /** Resets a run to its beginning, like a user who wants to repeat it. */
  private LiveGroup.CommandResult reset(String workflowId)
      throws IOException, InterruptedException {
    return group.temporal(
        "workflow",
        "reset",
        "--workflow-id",
        workflowId,
        "--type",
        "FirstWorkflowTask",
        "--reason",
        "proof");
  }

  private void assertRestores(Volume volume) throws IOException {
    SeededVolumes.assertRestores(group, volume.name, volume.source);
  }

  @Test
  void twoStartsWithTheSameInputAreOneRunAndAnotherInputIsRefusedRuleK2() throws Exception {
    Volume volume = add();
    String[] same = {"backup", "full", volume.name, "--rate-limit", LASTING, "--detach"};
    JsonNode first = group.runChecked(same);
    JsonNode second = group.runChecked(same);
    LiveGroup.CommandResult other = group.backstay("backup", "full", volume.name);

    assertThat(first.path("how").asText()).isEqualTo("STARTED");
    assertThat(second.path("how").asText()).isEqualTo("ATTACHED");
    assertThat(second.path("runId")).isEqualTo(first.path("runId"));
    assertThat(other.exitCode()).as(other.toString()).isEqualTo(7);
    assertThat(other.error().path("code").asText()).isEqualTo("already-running");
    group.runChecked("run", "cancel", volume.backup());
    group.runChecked("backup", "full", volume.name);
    assertThat(group.runChecked("point", "list", volume.name)).hasSize(1);
    assertRestores(volume);
  }

  @Test
  void aTerminatedRunIsSupersededAndItsDurableDataIsAdoptedRuleK2() throws Exception {
    Volume volume = add();
    LiveGroup.RunningCommand first =
        group.start("backup", "full", volume.name, "--rate-limit", LASTING);
    long durable = TransferProbe.awaitBackedUp(group, volume.name, SOON);
    LiveGroup.CommandResult terminated =
        group.temporal("workflow", "terminate", "--workflow-id", volume.backup());
    assertThat(terminated.exitCode()).as(terminated.toString()).isZero();
    assertThat(first.await().exitCode()).isNotZero();

    JsonNode second = group.runChecked("backup", "full", volume.name);

    assertThat(second.path("bytesSent").asLong())
        .as("what is durable is not sent again")
        .isLessThanOrEqualTo(SeededVolumes.dataBytes(durable, SIZE));
    assertRestores(volume);
  }

  @Test
  void aResetRunResumesItsOperationRuleK3() throws Exception {
    Volume volume = add();
    LiveGroup.RunningCommand command =
        group.start("backup", "full", volume.name, "--rate-limit", SLOW);
    TransferProbe.awaitBackedUp(group, volume.name, SIZE / 4);
    LiveGroup.CommandResult reset = reset(volume.backup());
    assertThat(reset.exitCode()).as(reset.toString()).isZero();
    command.await();

    JsonNode again = group.runChecked("run", "wait", volume.backup());

    assertThat(again.path("gid").asLong(-1)).isZero();
    assertThat(group.runChecked("point", "list", volume.name)).hasSize(1);
    assertRestores(volume);
  }

  @Test
  void aFinishedAddVolumeReturnsTheSameResultAfterAResetRuleK3() throws Exception {
    Volume volume = add();
    String run = "add-volume/" + volume.name;
    JsonNode before = group.runChecked("run", "wait", run);
    LiveGroup.CommandResult reset = reset(run);
    assertThat(reset.exitCode()).as(reset.toString()).isZero();

    JsonNode after = group.runChecked("run", "wait", run);

    assertThat(after.path("runId")).isNotEqualTo(before.path("runId"));
    assertThat(after.path("device")).isEqualTo(before.path("device"));
    assertThat(after.path("archives")).isEqualTo(before.path("archives"));
    assertThat(group.runChecked("point", "list", volume.name)).isEmpty();
  }

  /** Twenty seconds, or two minutes with {@code -Psoak}. */
  @Test
  @ResourceLock(value = TEMPORAL, mode = READ_WRITE)
  void theTransferContinuesWhileTemporalIsUnreachableRuleK3() throws Exception {
    int outageSeconds = CaseSampler.isSoak() ? 120 : 20;
    Volume volume = add(outageSeconds + 12);
    LiveGroup.RunningCommand command =
        group.start("backup", "full", volume.name, "--rate-limit", "1MiB/s");
    long before = TransferProbe.awaitBackedUp(group, volume.name, 4L * SeededVolumes.MIB);
    long temporal = group.pid("temporal");
    LiveGroup.signal("STOP", temporal);
    long stopped = System.nanoTime();
    try {
      TransferProbe.awaitBackedUp(
          group, volume.name, before + (long) outageSeconds / 2 * SeededVolumes.MIB);
      Duration left = Duration.ofSeconds(outageSeconds).minusNanos(System.nanoTime() - stopped);
      if (left.isPositive()) Env.system().sleep(left);
    } finally {
      LiveGroup.signal("CONT", temporal);
    }
    JsonNode result = command.await().json();
    assertThat(result.path("bytesResent").asLong()).as("%s", result).isZero();
    assertRestores(volume);
  }

  @Test
  void aCancelledBackupLeavesBothServersSteadyAndTheNextAdoptsItsDurableDataRuleK3()
      throws Exception {
    Volume volume = add();
    LiveGroup.RunningCommand command =
        group.start("backup", "full", volume.name, "--rate-limit", LASTING);
    long durable = TransferProbe.awaitBackedUp(group, volume.name, SOON);

    JsonNode cancelled = group.runChecked("run", "cancel", volume.backup());

    assertThat(cancelled.path("state").asText()).isEqualTo("CANCELLED");
    assertThat(command.await().exitCode()).isEqualTo(5);
    assertThat(TransferProbe.states(group, volume.name))
        .as("invariant 6")
        .containsExactly("s0 READY", "a0 SYNC_READY, receiving");
    JsonNode second = group.runChecked("backup", "full", volume.name);
    assertThat(second.path("bytesSent").asLong())
        .as("what is durable is not sent again")
        .isLessThanOrEqualTo(SeededVolumes.dataBytes(durable, SIZE));
    assertThat(TransferProbe.states(group, volume.name)).containsExactly("s0 READY", "a0 ARCHIVED");
    assertRestores(volume);
  }

  @Test
  void aCancelledRestoreLeavesBothServersSteadyAndHoldsNothingRuleX10() throws Exception {
    Volume volume = add();
    JsonNode first = group.runChecked("backup", "full", volume.name);
    group.runChecked("backup", "full", volume.name);
    String gid = first.path("gid").asText();
    Path target = directory.resolve(volume.name + ".cancelled");
    LiveGroup.RunningCommand command =
        group.start(
            "restore",
            volume.name,
            "--gid",
            gid,
            "--to",
            target.toString(),
            "--rate-limit",
            LASTING);
    TransferProbe.awaitRestored(group, target, SOON);

    JsonNode cancelled =
        group.runChecked("run", "cancel", "restore/" + volume.name + target.toString());

    assertThat(cancelled.path("state").asText()).isEqualTo("CANCELLED");
    assertThat(command.await().exitCode()).isEqualTo(5);
    assertThat(TransferProbe.states(group, volume.name))
        .as("invariant 6")
        .containsExactly("s0 READY", "a0 ARCHIVED");
    assertRestores(volume);
    group.runChecked("point", "delete", volume.name, "--gid", gid, "--yes");
  }

  @Test
  void aSourceWrittenDuringTheBackupCreatesNoPointRuleL10() throws Exception {
    Volume volume = add();
    LiveGroup.RunningCommand command =
        group.start("backup", "full", volume.name, "--rate-limit", SLOW);
    TransferProbe.awaitBackedUp(group, volume.name, SIZE / 4);
    try (FileChannel channel = FileChannel.open(volume.source, StandardOpenOption.WRITE)) {
      channel.write(ByteBuffer.wrap(new byte[] {1, 2, 3}), 4096);
    }

    LiveGroup.CommandResult answer = command.await();

    assertThat(answer.exitCode()).as(() -> answer + group.logs()).isEqualTo(1);
    assertThat(answer.error().path("code").asText()).isEqualTo("source-changed");
    assertThat(group.runChecked("point", "list", volume.name)).isEmpty();
    group.runChecked("backup", "full", volume.name);
    assertRestores(volume);
  }

  @Test
  void aSourceThatShrankIsRefusedWithBothSizes() throws Exception {
    Volume volume = add();
    try (FileChannel channel = FileChannel.open(volume.source, StandardOpenOption.WRITE)) {
      channel.truncate(SIZE / 2);
    }
    LiveGroup.CommandResult answer = group.backstay("backup", "full", volume.name);
    assertThat(answer.exitCode()).isEqualTo(1);
    assertThat(answer.error().path("code").asText()).isEqualTo("source-too-small");
    assertThat(answer.error().toString())
        .contains(Long.toString(SIZE))
        .contains(Long.toString(SIZE / 2));
  }

  @Test
  void badInputFromTheTemporalCommandLineEndsInAClearFailureRuleF3() throws Exception {
    assertFails("not valid", "FullBackup", "{\"volum\":\"vol0\"}");
    assertFails("not a valid volume name", "FullBackup", "{\"volume\":\"a/b\"}");
    assertFails("there is no volume", "FullBackup", "{\"volume\":\"nobody\"}");
    assertFails("FullBackup, ", "FulBackup", "{\"volume\":\"vol0\"}");
  }

  private void assertFails(String word, String type, String input)
      throws IOException, InterruptedException {
    LiveGroup.CommandResult answer =
        group.temporal(
            "workflow", "execute", "--type", type, "--task-queue", "backstay", "--input", input);
    assertThat(answer.exitCode()).as(() -> answer + group.logs()).isNotZero();
    assertThat(answer.out() + answer.err()).containsIgnoringCase(word);
  }

  @Test
  void aBackupStartedByTheTemporalCommandLineIsLikeAnyOther() throws Exception {
    Volume volume = add();
    LiveGroup.CommandResult answer =
        group.temporal(
            "workflow",
            "execute",
            "--type",
            "FullBackup",
            "--task-queue",
            "backstay",
            "--input",
            "{\"volume\":\"%s\"}".formatted(volume.name));
    assertThat(answer.exitCode()).as(() -> answer + group.logs()).isZero();
    assertRestores(volume);
  }
}
