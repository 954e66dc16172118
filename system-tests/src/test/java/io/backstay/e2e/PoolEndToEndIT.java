package io.backstay.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.cli.LiveGroup;
import io.backstay.device.LinuxPoolMounts;
import io.backstay.e2e.ContinuousVolume.Point;
import io.backstay.fake.CaseSampler;
import io.backstay.fake.TmpfsDisks;
import java.io.File;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.Random;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/**
 * Rules Q15 and Q17: a 4+2 pool with real processes and file systems. A client writes all the time,
 * while disks are removed, filled, corrupted and put back. Every restored byte is compared with
 * what it wrote.
 */
@Timeout(value = 10, unit = TimeUnit.MINUTES)
@Tag("pool")
@Tag("gate")
class PoolEndToEndIT {
  private static final int DISK_MEBIBYTES = 768;
  private static final int IMAGES = 6;

  /** Makes a transfer last long enough for a disk to fail in the middle of it. */
  private static final String SLOWLY = "--rate-limit=3M";

  @RegisterExtension private final TmpfsDisks mounts = new TmpfsDisks();
  @TempDir private Path directory;
  private final long seed = CaseSampler.seed();
  private List<String> disks;
  private LiveGroup group;
  private ContinuousVolume volume;
  private Path source;

  @Test
  void everyPointSurvivesDisksThatAreRemovedFilledAndCorrupted() throws Exception {
    System.out.println("seed=" + seed);
    disks = mounts.mount(6, DISK_MEBIBYTES);
    try (LiveGroup launched =
            LiveGroup.create(directory.resolve("group"), "--disks", String.join(",", disks));
        ContinuousVolume written = ContinuousVolume.add(launched, "vol0", List.of("a0"), seed)) {
      group = launched;
      volume = written;
      source = SeededVolumes.create(directory.resolve("source"), ContinuousVolume.MEBIBYTES, seed);
      group.runChecked("volume", "add", "plain", "--kind", "plain", "--device", source.toString());
      volume.backUp();

      aFullBackupSurvivesTheLossOfADiskAndCorruption();
      withTwoDisksMissingRestoresWorkAndBackupsWait();
      anApplyAndARepairSurviveTheLossOfADiskAndAKill();
      backupsWaitForAFullDiskAndRestoresWork();
      aRebuildSurvivesTheLossOfAnotherDisk();
      aFullVerificationRepairsTheShards();

      // Without these two, every repaired or rebuilt shard is needed.
      volume.stopAndAwaitArchives();
      mounts.remove(disks.get(0));
      mounts.remove(disks.get(4));
      awaitPool("RESTORE_ONLY");
      volume.assertImagesAreWhatWasWritten(IMAGES, new Random(seed));
      SeededVolumes.assertRestores(group, "plain", source);
    }
  }

  private void aFullBackupSurvivesTheLossOfADiskAndCorruption() throws Exception {
    String backup = detach("backup", "full", "plain", SLOWLY);
    awaitProgress(backup);
    mounts.remove(disks.get(0));
    corrupt(1);
    group.runChecked("run", "wait", backup);
    volume.snapshot("degraded");
    assertNewestPointIsRight();
    mounts.reinsert(disks.get(0));
    awaitPool("HEALTHY");
    repairShards();
  }

  private void withTwoDisksMissingRestoresWorkAndBackupsWait() throws Exception {
    Path target = directory.resolve("restored");
    String restore = detach("restore", "plain", "--to", target.toString(), SLOWLY);
    awaitProgress(restore);
    mounts.remove(disks.get(2));
    mounts.remove(disks.get(3));
    awaitPool("RESTORE_ONLY");
    group.runChecked("run", "wait", restore);
    SeededVolumes.assertSameBytes(source, target);
    assertNewestPointIsRight();

    String backup = detach("backup", "hash", "plain");
    group.awaitWaitReason(backup, "no redundancy");
    mounts.reinsert(disks.get(2));
    group.runChecked("run", "wait", backup);
    volume.snapshot("resumed");
    mounts.reinsert(disks.get(3));
    awaitPool("HEALTHY");
  }

  private void anApplyAndARepairSurviveTheLossOfADiskAndAKill() throws Exception {
    corrupt(5);
    String apply = applyUpTo(volume.snapshot("first"));
    mounts.remove(disks.get(4));
    group.runChecked("run", "wait", apply);

    apply = applyUpTo(volume.snapshot("second"));
    mounts.reinsert(disks.get(4));
    corrupt(5);
    group.killAndAwaitNext("a0");
    group.runChecked("run", "wait", apply);
    awaitPool("HEALTHY");
    assertNewestPointIsRight();
    repairShards();
  }

  private void backupsWaitForAFullDiskAndRestoresWork() throws Exception {
    Path filler = Path.of(disks.get(3), "filler");
    DiskErrorIT.sh("cat /dev/zero > " + filler);
    String backup = detach("backup", "hash", "plain");
    group.awaitWaitReason(backup, "space");
    assertNewestPointIsRight();
    Files.delete(filler);
    group.runChecked("run", "wait", backup);
    volume.snapshot("room");
    awaitPool("HEALTHY");
  }

  private void aRebuildSurvivesTheLossOfAnotherDisk() throws Exception {
    String replacement = mounts.mount(1, DISK_MEBIBYTES).getFirst();
    mounts.remove(disks.get(3));
    group.runChecked("disk", "fail", "a0", disks.get(3), "--yes");
    group.runChecked("disk", "init", "a0", replacement);
    String add = detach("disk", "add", "a0", replacement);
    volume.await(
        "the new disk is a member",
        () ->
            !group.runChecked("disk", "status").findValuesAsText("state").contains("INITIALIZED"));
    mounts.remove(disks.get(1));
    assertNewestPointIsRight();
    mounts.reinsert(disks.get(1));
    group.runChecked("run", "wait", add);
    awaitPool("HEALTHY");
  }

  private void aFullVerificationRepairsTheShards() throws Exception {
    corrupt(2);
    assertThat(group.runJson("object", "verify", "plain").exitCode()).isEqualTo(9);
    group.runChecked("verify", "--full");
    group.runChecked("object", "verify", "plain");
    group.runChecked("object", "verify", "vol0");
  }

  /**
   * A restore heals only the units that it reads. Corruption that remained would be a third fault
   * in its stripe when a later step removes two disks.
   */
  private void repairShards() {
    group.runChecked("object", "repair", "vol0");
    group.runChecked("object", "repair", "plain");
  }

  private String applyUpTo(long gid) {
    return detach("apply", "vol0", "--gid", Long.toString(gid), "--yes");
  }

  private String detach(String... line) {
    return group
        .runChecked(Stream.concat(Stream.of(line), Stream.of("--detach")).toArray(String[]::new))
        .path("workflowId")
        .asText();
  }

  private void awaitProgress(String run) throws Exception {
    volume.await(
        run + " has begun to copy",
        () -> {
          JsonNode shown = group.runChecked("run", "show", run);
          assertThat(shown.hasNonNull("ended")).as("%s", shown).isFalse();
          return shown.at("/progress/bytesDone").asLong() > 0;
        });
  }

  private void awaitPool(String state) throws Exception {
    volume.await(
        "the pool is " + state,
        () -> group.runJson("disk", "status").json().at("/0/pool/state").asText().equals(state));
  }

  private void assertNewestPointIsRight() throws Exception {
    Point newest = volume.points("a0").getLast();
    volume.assertWritten(newest.time(), volume.restoredBytes(newest));
  }

  /**
   * Increments a byte in the middle of every shard of a disk. Inverting the byte instead would undo
   * an earlier corruption.
   */
  private void corrupt(int disk) throws IOException {
    Path shards = Path.of(disks.get(disk), LinuxPoolMounts.DIRECTORY, "shards");
    for (File bucket : shards.toFile().listFiles())
      for (File shard : bucket.listFiles())
        try (FileChannel file =
            FileChannel.open(shard.toPath(), StandardOpenOption.READ, StandardOpenOption.WRITE)) {
          ByteBuffer one = ByteBuffer.allocate(1);
          long middle = file.size() / 2;
          if (file.read(one, middle) == 1)
            file.write(ByteBuffer.wrap(new byte[] {(byte) (one.get(0) + 1)}), middle);
        } catch (NoSuchFileException e) {
          // The archive has just deleted it.
        }
  }
}
