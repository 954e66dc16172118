package io.backstay.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.cli.LiveGroup;
import io.backstay.fake.CaseSampler;
import io.backstay.fake.Prerequisites;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/**
 * Disks that cannot be read or written. The error is clear, and operations that wait for the disk
 * resume automatically when it recovers.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Execution(ExecutionMode.CONCURRENT) // with other classes; its own tests run sequentially
@Tag("system")
class DiskErrorIT {
  private static final int MEBIBYTES = 32;
  private static final int IMAGES = 4;

  @AutoClose private LiveGroup group;

  @BeforeAll
  void start(@TempDir Path directory) throws IOException, InterruptedException {
    needRootAnd("nbdkit", "nbdfuse");
    group = LiveGroup.create(directory.resolve("group"));
  }

  @Test
  @Execution(ExecutionMode.SAME_THREAD)
  void anUnreadableBlockIsNamedAndTheBackupResumesAfterRepair(@TempDir Path directory)
      throws Exception {
    Path image = SeededVolumes.create(directory.resolve("disk.img"), MEBIBYTES, 2);
    Path flag = Files.createFile(directory.resolve("broken"));
    long bad = 20L * SeededVolumes.MIB + 65536;
    try (FailingDisk disk =
        FailingDisk.mount(
            directory,
            "-r",
            "eval",
            "get_size=echo " + (long) MEBIBYTES * SeededVolumes.MIB,
            "can_extents=exit 3",
            "pread=if [ -e %s ] && [ $4 -le %d ] && [ $(($4 + $3)) -gt %d ]; then echo 'EIO bad sector' >&2; exit 1; fi; dd if=%s iflag=skip_bytes,count_bytes skip=$4 count=$3 bs=1M status=none"
                .formatted(flag, bad, bad, image))) {
      group.runChecked("volume", "add", "unreadable", "--kind", "plain", "--device", disk.path());
      LiveGroup.RunningCommand backup = group.start("backup", "full", "unreadable");
      JsonNode waiting = group.awaitWaitReason("full-backup/unreadable", "offset");
      assertThat(waiting.path("waiting").toString()).contains(Long.toString(bad));

      Files.delete(flag);

      assertThat(backup.await().exitCode()).isZero();
      SeededVolumes.assertRestores(group, "unreadable", image);
    }
  }

  /** Rule L4: the same process reapplies from the log any data that the device did not accept. */
  @Test
  @Execution(ExecutionMode.SAME_THREAD)
  void aVolumeIsServedAgainWhenItsFailedDeviceRecovers(@TempDir Path directory) throws Exception {
    Path image = directory.resolve("disk.img");
    try (RandomAccessFile made = new RandomAccessFile(image.toFile(), "rw")) {
      made.setLength(ContinuousVolume.SIZE);
    }
    Path flag = directory.resolve("broken");
    long seed = CaseSampler.seed();
    System.out.println("seed=" + seed);
    try (FailingDisk disk =
            FailingDisk.mount(
                directory,
                "--filter=error",
                "file",
                image.toString(),
                "error-pwrite-rate=100%",
                "error-pwrite-file=" + flag);
        ContinuousVolume volume =
            ContinuousVolume.add(
                group, "unwritable", List.of("a0"), seed, "--device", disk.path())) {
      volume.backUp();
      volume.writes().awaitMoreWrites(10);
      Files.createFile(flag);
      volume.await(
          "an error", () -> volume.fetchStatus().path("errors").toString().contains("error"));
      Files.delete(flag);
      volume.writes().awaitMoreWrites(10);
      volume.awaitPoints(IMAGES);

      volume.stopAndAwaitArchives();
      volume.assertImagesAreWhatWasWritten(IMAGES, new Random(seed));
    }
  }

  /** A disk that nbdkit serves, and that can be made to fail. */
  private record FailingDisk(Process process, Path mount) implements AutoCloseable {
    static FailingDisk mount(Path directory, String... nbdkit)
        throws IOException, InterruptedException {
      Path mount = Files.createDirectory(directory.resolve("m"));
      List<String> line = new ArrayList<>(List.of("nbdfuse", mount + "/disk", "--command"));
      line.addAll(List.of("nbdkit", "-s"));
      line.addAll(List.of(nbdkit));
      Process process = new ProcessBuilder(line).inheritIO().start();
      NbdDisk.awaitServed(mount.resolve("disk"), process);
      return new FailingDisk(process, mount);
    }

    String path() {
      return mount + "/disk";
    }

    @Override
    public void close() throws IOException, InterruptedException {
      sh("umount %s || umount -l %s".formatted(mount, mount));
      process.waitFor(10, TimeUnit.SECONDS);
      process.destroyForcibly();
    }
  }

  static void needRootAnd(String... tools) {
    Prerequisites.requireRoot();
    Prerequisites.requirePrograms(tools);
  }

  static int sh(String command) throws IOException, InterruptedException {
    return new ProcessBuilder(List.of("sh", "-c", command))
        .redirectErrorStream(true)
        .redirectOutput(ProcessBuilder.Redirect.DISCARD)
        .start()
        .waitFor();
  }
}
