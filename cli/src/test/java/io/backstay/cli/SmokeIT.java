package io.backstay.cli;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.cli.harness.TemporalTestServer;
import io.backstay.cli.harness.WorkloadVolume;
import io.backstay.fake.Await;
import io.backstay.host.group.GroupStartOptions;
import io.backstay.model.Role;
import java.io.ByteArrayInputStream;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Random;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.io.TempDir;

/**
 * Backstay's main jobs, with real server processes that the launcher starts. Workflows run on the
 * SDK's test server, so these tests need only a JDK. Each test builds on the previous ones.
 */
@Tag("smoke")
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class SmokeIT {
  private static final int SIZE_BYTES = 32 << 20;

  @TempDir static Path directory;
  private TemporalTestServer temporal;
  @AutoClose private LiveGroup group;
  @AutoClose private WorkloadVolume logged;

  private final Random random = new Random(1);
  private Path disk;
  private int restores;

  @BeforeAll
  void startGroup() throws Exception {
    group = new LiveGroup(directory.resolve("group"));
    temporal =
        TemporalTestServer.createGroup(
            group.layout(), GroupStartOptions.DEFAULT.with(Role.ARCHIVE, 2), group.env());
    group.up();
    disk = Files.write(directory.resolve("disk.img"), randomBytes(SIZE_BYTES));
  }

  @AfterAll
  void stopTemporal() {
    if (temporal != null) temporal.close();
  }

  @Test
  @Order(1)
  void aFullBackupResumesAfterItsArchiveIsKilled() throws Exception {
    group.runChecked(
        "volume",
        "add",
        "plain",
        "--kind",
        "plain",
        "--device",
        disk.toString(),
        "--archive",
        "a0");
    group.runChecked("backup", "full", "plain", "--rate-limit", "4MiB/s", "--detach");
    Await.until("some data is durable", () -> backupRun().at("/progress/bytesDone").asLong() > 0);
    group.kill("a0");
    assertThat(backupRun().hasNonNull("ended")).as("ended before the kill").isFalse();

    JsonNode backup = group.backstay("run", "wait", "full-backup/plain").successJson("backup-full");

    assertThat(backup.path("bytesResent").asLong()).isLessThan(SIZE_BYTES / 2);
    assertThat(Files.mismatch(disk, restore("plain", "--archive", "a0"))).isEqualTo(-1);
  }

  @Test
  @Order(2)
  void aHashBackupSendsOnlyTheChanges() throws Exception {
    try (var file = new RandomAccessFile(disk.toFile(), "rw")) {
      file.seek(SIZE_BYTES / 2);
      file.write(randomBytes(4096));
    }

    JsonNode backup = group.backstay("backup", "hash", "plain").successJson("backup-hash");

    assertThat(backup.path("bytesSent").asLong()).isBetween(4096L, 2L << 20);
    assertThat(Files.mismatch(disk, restore("plain", "--archive", "a0"))).isEqualTo(-1);
  }

  @Test
  @Order(3)
  void aReplicaRestoresTheSameBytes() throws Exception {
    group.runChecked("replicate", "plain", "--to", "a1");

    assertThat(Files.mismatch(disk, restore("plain", "--archive", "a1"))).isEqualTo(-1);
  }

  @Test
  @Order(4)
  void continuousBackupRestoresAMomentBeforeLaterWrites() throws Exception {
    logged = new WorkloadVolume(group, "logged", SIZE_BYTES, random);
    logged.addToGroup("--size", Integer.toString(SIZE_BYTES), "--archive", "a0,a1");
    group.runChecked("backup", "full", "logged");
    writeAndSnapshot();
    Instant moment = group.env().now();
    writeAndSnapshot();

    byte[] image = Files.readAllBytes(restore("logged", "--at", moment.toString()));

    assertThat(logged.writer().findDifference(moment, new ByteArrayInputStream(image))).isEmpty();
    assertThat(logged.writer().findDifference(new ByteArrayInputStream(image))).isPresent();
  }

  @Test
  @Order(5)
  void aLostArchiveIsDiagnosedAndRecovered() throws Exception {
    logged.awaitPoint("a1", logged.pauseAndSnapshot());
    group.simulateServerLoss("a0");
    group.awaitFindings("a lost archive", kinds -> kinds.contains("archive-lost"));

    group.runChecked("recover", "run", "--yes");

    group.awaitHealthy();
    assertThat(Files.mismatch(disk, restore("plain", "--archive", "a0"))).isEqualTo(-1);
    long gid = writeAndSnapshot();
    logged.awaitPoint("a0", gid);
    logged.restoreAndCompare("a0", gid);
  }

  private long writeAndSnapshot() throws Exception {
    logged.writer().continuousWriter().start();
    logged.writer().continuousWriter().awaitMoreWrites(50);
    return logged.pauseAndSnapshot();
  }

  private JsonNode backupRun() {
    return group.runChecked("run", "show", "full-backup/plain");
  }

  private Path restore(String volume, String option, String value) {
    Path target = directory.resolve("restored-" + restores++);
    group.runChecked("restore", volume, option, value, "--to", target.toString());
    return target;
  }

  private byte[] randomBytes(int count) {
    byte[] bytes = new byte[count];
    random.nextBytes(bytes);
    return bytes;
  }
}
