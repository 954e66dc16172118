package io.backstay.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.cli.LiveGroup;
import io.backstay.fake.CaseSampler;
import java.io.IOException;
import java.nio.file.FileStore;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/**
 * A log or a full backup is blocked because a disk is full or no server accepts it. The reason is
 * reported clearly. Once the cause is fixed, everything resumes automatically, or is repeated if
 * necessary.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Execution(ExecutionMode.CONCURRENT) // with other classes; its own tests run sequentially
@Timeout(value = 6, unit = TimeUnit.MINUTES)
@Tag("kill")
class BlockedBackupIT {
  private static final int SCARCE_MEBIBYTES = 12;
  private static final int PLENTY_MEBIBYTES = 400;
  private static final int PROXY_MEBIBYTES = 24;
  private static final int IMAGES = 6;

  /** Small, so that a log or a disk fills up quickly. */
  private static final Duration FAST = Duration.ofMillis(1);

  /** Large enough that the log does not overflow again on a busy host. */
  private static final Duration SLOW = Duration.ofMillis(20);

  private Path archive;
  private final List<Path> mounted = new ArrayList<>();
  private LiveGroup group;
  private final long seed = CaseSampler.seed();
  private final Random random = new Random(seed);

  @BeforeAll
  void start(@TempDir Path directory) throws IOException, InterruptedException {
    System.out.println("seed=" + seed);
    DiskErrorIT.needRootAnd("mount");
    archive = Files.createDirectories(directory.resolve("group/servers/a0"));
    Path proxy = Files.createDirectories(directory.resolve("group/servers/p0"));
    mount(archive, PLENTY_MEBIBYTES);
    mount(proxy, PROXY_MEBIBYTES);
    group = LiveGroup.create(directory.resolve("group"));
  }

  @AfterAll
  void stop() throws IOException, InterruptedException {
    try {
      if (group == null) return;
      group.close();
    } finally {
      for (Path at : mounted) DiskErrorIT.sh("umount " + at);
    }
  }

  private void mount(Path at, int mebibytes) throws IOException, InterruptedException {
    mounted.add(at);
    DiskErrorIT.sh("mount -t tmpfs -o size=%dm,mode=0700 tmpfs %s".formatted(mebibytes, at));
  }

  /** Resizes the file system so that this much space is free. */
  private static void leaveSpace(Path at, int mebibytes) throws IOException, InterruptedException {
    FileStore store = Files.getFileStore(at);
    long used = (store.getTotalSpace() - store.getUsableSpace()) / SeededVolumes.MIB;
    DiskErrorIT.sh("mount -o remount,size=%dm %s".formatted(used + mebibytes, at));
  }

  private ContinuousVolume add(String name, String... more) throws Exception {
    ContinuousVolume volume = ContinuousVolume.add(group, name, List.of("a0"), seed, more);
    volume.writes().setWriteInterval(FAST);
    return volume;
  }

  @Test
  @Execution(ExecutionMode.SAME_THREAD)
  void aFullBackupThatRunsOutOfSpaceResumesWhenSpaceIsFreed(@TempDir Path directory)
      throws Exception {
    leaveSpace(archive, SCARCE_MEBIBYTES);
    Path source = SeededVolumes.create(directory.resolve("plain.img"), 3 * SCARCE_MEBIBYTES, seed);
    group.runChecked("volume", "add", "plain", "--kind", "plain", "--device", source.toString());
    LiveGroup.RunningCommand backup = group.start("backup", "full", "plain");
    JsonNode waiting = group.awaitWaitReason("full-backup/plain", "space");
    assertThat(waiting.path("waiting").toString()).contains("the archive has no space left");

    leaveSpace(archive, PLENTY_MEBIBYTES);

    assertThat(backup.await().exitCode()).isZero();
    SeededVolumes.assertRestores(group, "plain", source);
  }

  private static JsonNode storage(ContinuousVolume volume)
      throws IOException, InterruptedException {
    return volume.fetchStatus().path("hops").path("storage");
  }

  @Test
  @Execution(ExecutionMode.SAME_THREAD)
  void aFullArchiveIsReportedAndCatchesUpWhenSpaceIsFreed() throws Exception {
    try (ContinuousVolume volume = add("archive")) {
      volume.backUp();
      volume.awaitPoints(IMAGES);
      leaveSpace(archive, SCARCE_MEBIBYTES);
      volume.await(
          "no space at the archive",
          () -> volume.fetchStatus().path("hops").path("proxies").toString().contains("no-space"));
      leaveSpace(archive, PLENTY_MEBIBYTES);

      volume.stopAndAwaitArchives();
      volume.assertImagesAreWhatWasWritten(IMAGES, random);
    }
  }

  @Test
  @Execution(ExecutionMode.SAME_THREAD)
  void aFullProxyIsReportedAndCatchesUpWithItsArchive() throws Exception {
    leaveSpace(archive, PLENTY_MEBIBYTES);
    try (ContinuousVolume volume = add("proxy")) {
      volume.backUp();
      volume.awaitPoints(IMAGES);
      long stopped = group.pid("a0");
      LiveGroup.signal("STOP", stopped);
      volume
          .writes()
          .setWriteInterval(SLOW); // The proxy's disk fills up quickly, but the log does not.
      try {
        volume.await(
            "no space at the proxy",
            () -> storage(volume).path("error").asText().contains("space"));
      } finally {
        LiveGroup.signal("CONT", stopped);
      }

      volume.stopAndAwaitArchives();
      volume.assertImagesAreWhatWasWritten(IMAGES, random);
    }
  }

  /** Rule X5: the pass in progress is repeated in a new session. */
  @Test
  @Execution(ExecutionMode.SAME_THREAD)
  void aLogOverflowDuringAFullBackupRestartsTheBackup() throws Exception {
    leaveSpace(archive, PLENTY_MEBIBYTES);
    try (ContinuousVolume volume = add("overflow", "--log-size", "40M")) {
      LiveGroup.RunningCommand backup =
          group.start("backup", "full", "overflow", "--rate-limit", "1MiB/s");
      TransferProbe.awaitBackedUp(group, "overflow", 2L * SeededVolumes.MIB);
      int session = volume.fetchStatus().path("log").path("session").asInt();
      long stopped = group.pid("p0");
      LiveGroup.signal("STOP", stopped);
      try {
        volume.await(
            "the log is given up",
            () ->
                volume.fetchStatus().path("log").hasNonNull("discarded")
                    || volume.fetchStatus().path("log").path("session").asInt() > session);
        volume.writes().setWriteInterval(SLOW);
      } finally {
        LiveGroup.signal("CONT", stopped);
      }

      LiveGroup.CommandResult answer = backup.await();
      assertThat(answer.exitCode()).as(() -> answer + group.logs()).isZero();
      assertThat(volume.fetchStatus().path("log").path("session").asInt()).isGreaterThan(session);
      volume.awaitPoints(IMAGES);
      volume.stopAndAwaitArchives();
      volume.assertImagesAreWhatWasWritten(IMAGES, random);
    }
  }
}
