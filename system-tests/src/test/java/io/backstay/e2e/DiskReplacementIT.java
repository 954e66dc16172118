package io.backstay.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.cli.LiveGroup;
import io.backstay.cli.harness.CliResult;
import io.backstay.device.LinuxPoolMounts;
import io.backstay.device.ProgramRunner;
import io.backstay.fake.Await;
import io.backstay.fake.CaseSampler;
import io.backstay.model.ErasureScheme;
import io.backstay.platform.Env;
import io.backstay.pool.Pool;
import io.backstay.wire.Cbor;
import java.io.File;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Rules Q16 and Q17: the procedures of docs/pools.md, with real processes. Each disk is a tmpfs,
 * and is plugged into a slot with a bind mount, so that it keeps its files when it is pulled out.
 */
@Timeout(value = 10, unit = TimeUnit.MINUTES)
@Tag("kill")
class DiskReplacementIT {
  private static final int IMAGE_MEBIBYTES = 24;

  @TempDir private Path directory;
  private final Deque<Path> mounted = new ArrayDeque<>();
  private final Map<Integer, Path> disks = new HashMap<>();
  private LiveGroup group;
  private Path source;

  @AfterEach
  void stop() throws Exception {
    try {
      if (group != null) group.close();
    } finally {
      for (Path at : mounted) DiskErrorIT.sh("umount --lazy " + at);
    }
  }

  @Test
  void aPoolIsRepairedAndItsDisksAreReplacedWithTheDocumentedCommands() throws Exception {
    DiskErrorIT.needRootAnd("mount");
    List<String> slots = new ArrayList<>();
    for (int slot = 1; slot <= 6; slot++) slots.add(plug(slot, newDisk()));
    group =
        LiveGroup.create(
            directory.resolve("group"),
            "--archives",
            "2",
            "--disks",
            "a0=" + String.join(",", slots));
    source = SeededVolumes.create(directory.resolve("source"), IMAGE_MEBIBYTES, CaseSampler.seed());
    group.runChecked(
        "volume",
        "add",
        "vol0",
        "--kind",
        "plain",
        "--device",
        source.toString(),
        "--archive",
        "a0");
    group.runChecked("backup", "full", "vol0");

    aPlainArchiveSaysThatItHasNoPool();
    aCorruptShardIsFoundAndRepaired();
    aDiskIsReplacedInFiveSteps();
    theNewDiskHasItsShards();
    withThreeDisksMissingNoneIsMarkedFailedByMistake();
    aDiskIsDrainedOntoASpare();
  }

  private void aPlainArchiveSaysThatItHasNoPool() {
    for (String line :
        List.of(
            "disk status a1",
            "disk init a1 /mnt/d",
            "disk fail a1 /mnt/d --yes",
            "object verify vol0 --archive a1"))
      assertThat(group.runJson(line.split(" ")).error().path("message").asText())
          .isEqualTo("a1 has no pool of disks");
  }

  private void aCorruptShardIsFoundAndRepaired() throws Exception {
    group.awaitCompaction(1);
    String image =
        group
            .backstay("object", "list", "vol0")
            .successJson("object-list")
            .findValuesAsText("object")
            .stream()
            .filter(name -> name.endsWith("/image-000000/000000"))
            .findFirst()
            .orElseThrow();
    flipABitInTheLargestFile(disks.get(2));

    CliResult found = group.run("object", "verify", image);
    assertThat(found.exitCode()).as("%s", found).isEqualTo(9);
    assertThat(found.out())
        .contains("CORRUPT on " + slot(2), "recoverable: yes (5 of 6 shards intact)");

    JsonNode repaired = group.backstay("object", "repair", "vol0").successJson("object-check");
    assertThat(repaired.at("/found/repaired").asInt()).isOne();
    assertThat(repaired.at("/found/reports")).hasSize(1);
    group.runChecked("object", "verify", "vol0");
  }

  private void aDiskIsReplacedInFiveSteps() throws Exception {
    Path old = pull(3);
    Await.until("the disk is missing", () -> state(3).equals("MISSING"));

    JsonNode unconfirmed = group.runJson("disk", "fail", "a0", slot(3)).error();
    assertThat(unconfirmed.toString()).contains("on the disk " + slot(3));
    assertThat(unconfirmed.path("next").toString()).contains("--yes");
    assertThat(group.runJson("disk", "fail", "a0", slot(1)).error().toString())
        .contains("on the healthy disk " + slot(1));
    CliResult failed = group.run("disk", "fail", "a0", slot(3), "--yes");
    assertThat(failed.exitCode()).as("%s", failed).isZero();
    assertThat(failed.out()).contains("backstay disk init a0 " + slot(3));
    assertThat(group.runJson("disk", "fail", "a0", slot(1), "--yes").error().toString())
        .contains("is healthy");

    unsuitableDisksAreRefused(old);
    plug(3, newDisk());

    group.backstay("disk", "init", "a0", slot(3)).successJson("disk-init");

    String run =
        group.runChecked("disk", "add", "a0", slot(3), "--detach").path("workflowId").asText();
    group.killAndAwaitNext("a0");
    JsonNode added = group.backstay("run", "wait", run).successJson("disk-change");
    assertThat(added.at("/pool/healthy").asBoolean()).as("%s", added).isTrue();
  }

  private void unsuitableDisksAreRefused(Path stale) throws Exception {
    isRefusedAndUnchanged(Path.of(slot(3)));

    Path used = newDisk();
    Files.writeString(used.resolve("notes.txt"), "somebody's data");
    Path foreign = newDisk();
    Pool.createOnBlankDisks(
        new Pool.Definition("other/a0", new ErasureScheme(1, 0), List.of(foreign.toString())),
        new LinuxPoolMounts(new ProgramRunner("")),
        Env.system());
    for (Path disk : List.of(used, foreign, stale)) {
      plug(3, disk);
      isRefusedAndUnchanged(disk);
      pull(3);
    }
  }

  private void isRefusedAndUnchanged(Path disk) throws IOException {
    Map<Path, String> before = contents(disk);
    for (String verb : List.of("init", "add")) {
      CliResult refused = group.runJson("disk", verb, "a0", slot(3));
      assertThat(refused.exitCode()).as("%s", refused).isEqualTo(4);
      assertThat(refused.error().path("message").asText()).contains(slot(3));
    }
    assertThat(contents(disk)).isEqualTo(before);
  }

  /** Without two of the old disks, every stripe needs the new one. */
  private void theNewDiskHasItsShards() throws Exception {
    pull(1);
    pull(2);
    Await.until("no redundancy is left", () -> poolState().equals("RESTORE_ONLY"));
    restoreIsRight("restored-1");
  }

  private void withThreeDisksMissingNoneIsMarkedFailedByMistake() throws Exception {
    pull(4);
    Await.until("the pool is unavailable", () -> poolState().equals("UNAVAILABLE"));
    CliResult refused = group.runJson("disk", "fail", "a0", slot(4), "--yes", "--accept-loss");
    assertThat(refused.exitCode()).as("%s", refused).isEqualTo(4);
    assertThat(refused.err()).contains("only 3 disks would be left");

    for (int slot : List.of(1, 2, 4)) plug(slot, disks.get(slot));
    Await.until("the pool is healthy", () -> poolState().equals("HEALTHY"));
  }

  private void aDiskIsDrainedOntoASpare() throws Exception {
    plug(7, newDisk());
    group.runChecked("disk", "init", "a0", slot(7));
    group.runChecked("disk", "add", "a0", slot(7));
    group.runChecked("disk", "drain", "a0", slot(5));
    pull(5);
    assertThat(state(5)).isEmpty();
    group.runChecked("object", "verify", "vol0");
    restoreIsRight("restored-2");
  }

  private void restoreIsRight(String name) throws IOException {
    Path restored = directory.resolve(name);
    group.runChecked("restore", "vol0", "--to", restored.toString());
    assertThat(Files.mismatch(source, restored)).isEqualTo(-1);
  }

  /** Missing while the archive restarts. */
  private JsonNode pool() {
    LiveGroup.CommandResult status = group.backstay("disk", "status", "a0");
    return (status.exitCode() == 0 ? status.successJson("disk-status") : status.json())
        .at("/0/pool");
  }

  private String poolState() {
    return pool().path("state").asText();
  }

  private String state(int slot) {
    for (JsonNode disk : pool().path("disks"))
      if (disk.path("path").asText().equals(slot(slot))) return disk.path("state").asText();
    return "";
  }

  private String slot(int number) {
    return directory.resolve("d" + number).toString();
  }

  private Path newDisk() throws Exception {
    Path disk = Files.createTempDirectory(directory, "disk");
    mount("-t tmpfs -o size=512m,mode=0700 tmpfs", disk);
    return disk;
  }

  private String plug(int slot, Path disk) throws Exception {
    mount("--bind " + disk, Files.createDirectories(Path.of(slot(slot))));
    disks.put(slot, disk);
    return slot(slot);
  }

  private void mount(String what, Path at) throws Exception {
    assertThat(DiskErrorIT.sh("mount %s %s".formatted(what, at))).isZero();
    mounted.push(at);
  }

  private Path pull(int slot) throws Exception {
    assertThat(DiskErrorIT.sh("umount --lazy " + slot(slot))).isZero();
    mounted.remove(Path.of(slot(slot)));
    return disks.get(slot);
  }

  /** The time of the last change of each file and directory, and the hash of each file. */
  private static Map<Path, String> contents(Path disk) throws IOException {
    Map<Path, String> contents = new TreeMap<>();
    try (Stream<Path> all = Files.walk(disk)) {
      for (Path path : all.toList())
        contents.put(
            path,
            Files.getLastModifiedTime(path)
                + (Files.isDirectory(path) ? "" : Cbor.hash(Files.readAllBytes(path))));
    }
    return contents;
  }

  private static void flipABitInTheLargestFile(Path disk) throws IOException {
    File largest;
    try (Stream<Path> all = Files.walk(disk.resolve(LinuxPoolMounts.DIRECTORY).resolve("shards"))) {
      largest = all.map(Path::toFile).max(Comparator.comparingLong(File::length)).orElseThrow();
    }
    try (RandomAccessFile file = new RandomAccessFile(largest, "rw")) {
      long middle = file.length() / 2;
      file.seek(middle);
      int old = file.read();
      file.seek(middle);
      file.write(old ^ 1);
    }
  }
}
