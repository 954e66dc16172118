package io.backstay.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.cli.LiveGroup;
import io.backstay.e2e.ContinuousVolume.Point;
import io.backstay.e2e.ContinuousVolume.RestoredImage;
import io.backstay.fake.CaseSampler;
import io.backstay.fake.Prerequisites;
import io.backstay.nbd.NbdClient;
import io.backstay.nbd.RawClient;
import io.backstay.platform.Env;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/**
 * Uses all commands for points of a logged volume with real processes, while a client writes. Each
 * image is compared with the recorded writes.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Execution(ExecutionMode.CONCURRENT) // with other classes; its own tests run sequentially
@Timeout(value = 4, unit = TimeUnit.MINUTES)
@Tag("kill")
class PointsEndToEndIT {
  private static final int SOME_POINTS = 4;
  private static final int MOMENTS = 3;
  private static final int SOME_WRITES = 100;
  private static final Duration CUT_INTERVAL = Duration.ofSeconds(1);

  /**
   * The position of the payloads in a sorted wdiff, after its header and the header of its first
   * pack.
   */
  private static final long IN_A_PAYLOAD = 32 + 4096 + 100;

  @AutoClose private LiveGroup group;
  private final long seed = CaseSampler.seed();

  @BeforeAll
  void start(@TempDir Path directory) throws IOException, InterruptedException {
    System.out.println("seed=" + seed);
    group = LiveGroup.create(directory.resolve("group"), "--archives", "2");
  }

  /** Makes a full backup and some later points. The client continues to write. */
  private ContinuousVolume add(String name, String... archives) throws Exception {
    ContinuousVolume volume = ContinuousVolume.add(group, name, List.of(archives), seed);
    volume.backUp();
    volume.awaitPoints(SOME_POINTS);
    return volume;
  }

  /** Rule M4. */
  @Test
  @Execution(ExecutionMode.SAME_THREAD)
  void anyMomentIsRestoredByItsTimeAndANamedOneByItsLabel() throws Exception {
    try (ContinuousVolume volume = add("moments", "a0")) {
      List<Instant> moments = new ArrayList<>();
      for (int i = 0; i < MOMENTS; i++) {
        moments.add(Env.system().now());
        volume.writes().awaitMoreWrites(SOME_WRITES);
      }
      long labelled = volume.snapshot("before-upgrade");
      volume.writes().awaitMoreWrites(SOME_WRITES);
      volume.stopAndAwaitArchives();

      for (Instant moment : moments) {
        RestoredImage restored = volume.restore("--at", moment.toString());
        assertThat(restored.time()).isBeforeOrEqualTo(moment);
        assertThat(restored.time()).isAfter(moment.minus(CUT_INTERVAL.multipliedBy(2)));
        volume.assertWritten(restored.time(), restored.image());
      }
      RestoredImage upgrade = volume.restore("--label", "before-upgrade");
      assertThat(upgrade.gid()).isEqualTo(labelled);
      volume.assertWritten(upgrade.time(), upgrade.image());
      Instant end = volume.points("a0").getLast().time();
      RestoredImage now = volume.restore("--at", end.plusMillis(1).toString());
      volume.assertWritten(end, now.image());
      LiveGroup.CommandResult early = volume.tryRestore("--at", "2026-01-01T00:00:00Z");
      assertThat(early.exitCode()).as("%s", early).isEqualTo(13);
      assertNobodyWritesTo("servers/s0/storage/volumes/moments/data");
      assertNobodyWritesTo("servers/a0/archive/volumes/moments/image-000000/000000");
    }
  }

  /** Rule K9. Regression test: this command changed a point, and only 'verify' detected it. */
  private void assertNobodyWritesTo(String used) {
    String path = group.directory().resolve(used).toString();
    LiveGroup.CommandResult restored =
        group.backstay("restore", "moments", "--to", path, "--overwrite", "--yes");
    assertThat(restored.exitCode()).as("%s", restored).isEqualTo(7);
    LiveGroup.CommandResult applied = group.backstay("tool", "apply-wdiff", path, path);
    assertThat(applied.exitCode()).as("%s", applied).isEqualTo(7);
  }

  /** Rule P13. */
  @Test
  @Execution(ExecutionMode.SAME_THREAD)
  void theArchiveIsComparedWithTheSourceWhileAClientWrites() throws Exception {
    try (ContinuousVolume volume = add("proven", "a0")) {
      JsonNode proof = group.runChecked("verify", "proven", "--source");
      assertThat(proof.path("proven").asBoolean()).isTrue();
      assertThat(proof.path("bytesCompared").asLong()).isEqualTo(ContinuousVolume.SIZE);
      JsonNode shown = group.runChecked("volume", "show", "proven").path("volume");
      assertThat(shown.path("proven")).isEqualTo(proof.path("time"));
      volume.stopAndAwaitArchives();
    }
  }

  /**
   * Rules X8, X9 and X10: while a point is read, an apply rewrites the base before it, and a merge
   * combines the diffs after it.
   */
  @Test
  @Execution(ExecutionMode.SAME_THREAD)
  void anExportIsAvailableImmediatelyAndUnchangedWhileItsChainIsCompacted() throws Exception {
    try (ContinuousVolume volume = add("folded", "a0")) {
      List<Point> points = volume.points("a0");
      Point base = points.get(1);
      Point served = points.get(SOME_POINTS / 2);
      JsonNode export = group.runChecked("export", "open", "folded", "--gid", "" + served.gid());
      byte[] first = ContinuousVolume.read(export);

      readWhile(export, first, "apply", "folded", "--gid", "" + base.gid(), "--yes");
      Point newest = volume.points("a0").getLast();
      String from = Long.toString(served.gid());
      String to = Long.toString(newest.gid());
      readWhile(export, first, "merge", "folded", "--between", from, to, "--yes");
      LiveGroup.CommandResult over = group.backstay("apply", "folded", "--gid", to, "--yes");
      assertThat(over.exitCode()).as("what is served is held: %s", over).isEqualTo(7);

      volume.close(export);
      volume.stopAndAwaitArchives();
      volume.assertWritten(served.time(), first);
      assertThat(volume.points("a0").getFirst()).isEqualTo(base);
      volume.assertImagesAreWhatWasWritten(2, new Random(seed));
    }
  }

  private void readWhile(JsonNode export, byte[] expected, String... command) throws Exception {
    LiveGroup.RunningCommand folding = group.start(command);
    do assertThat(Arrays.equals(ContinuousVolume.read(export), expected)).isTrue();
    while (folding.process().isAlive());
    LiveGroup.CommandResult answer = folding.await();
    assertThat(answer.exitCode()).as("%s", answer).isZero();
  }

  @Test
  @Execution(ExecutionMode.SAME_THREAD)
  void aWritableExportKeepsItsWritesAfterAnArchiveCrashAndLeavesThePointUnchanged()
      throws Exception {
    try (ContinuousVolume volume = add("lab", "a0")) {
      Point point = volume.points("a0").get(2);
      String gid = Long.toString(point.gid());
      JsonNode export = group.runChecked("export", "open", "lab", "--gid", gid, "--writable");
      byte[] expected = ContinuousVolume.read(export);
      byte[] own = new byte[70_000 / 512 * 512];
      new Random(seed).nextBytes(own);
      try (RawClient client = ContinuousVolume.client(export)) {
        client.writeAndWait(5 * 512, own);
        client.discard(SeededVolumes.MIB, SeededVolumes.MIB);
        client.flush();
      }
      System.arraycopy(own, 0, expected, 5 * 512, own.length);
      Arrays.fill(expected, SeededVolumes.MIB, 2 * SeededVolumes.MIB, (byte) 0);
      assertThat(Arrays.equals(ContinuousVolume.read(export), expected)).isTrue();

      group.killAndAwaitNext("a0");
      volume.await("its next process serves it", () -> isServed(export));
      assertThat(Arrays.equals(ContinuousVolume.read(export), expected)).isTrue();

      volume.close(export);
      volume.stopAndAwaitArchives();
      volume.assertWritten(point.time(), volume.restoredBytes(point));
    }
  }

  private static boolean isServed(JsonNode export) {
    try (RawClient client = ContinuousVolume.client(export)) {
      return client.read(0, 512).length > 0;
    } catch (IOException e) {
      return false; // The socket exists, but nothing answers yet.
    }
  }

  /**
   * Rules X9, P19: a damaged byte is reported and never returned, and the other archive heals it.
   */
  @Test
  @Execution(ExecutionMode.SAME_THREAD)
  void aCorruptDiffIsRefusedAndNamedAndTheOtherArchiveRestores() throws Exception {
    try (ContinuousVolume volume = add("rotten", "a0", "a1")) {
      volume.stopAndAwaitArchives();
      List<Point> points = volume.points("a0");
      Point last = points.getLast();
      Path rotten = diffTo(volume, "a0", last.gid());
      flip(rotten);

      LiveGroup.CommandResult refused = volume.tryRestore("--gid", "" + last.gid());
      assertThat(refused.exitCode()).as("%s", refused).isEqualTo(9);
      assertThat(refused.err()).contains(rotten.getFileName().toString());
      LiveGroup.CommandResult verified =
          group.backstay("verify", "rotten", "--gid", "" + last.gid());
      assertThat(verified.exitCode()).as("%s", verified).isEqualTo(9);
      Point before = points.get(points.size() - 2);
      volume.assertWritten(before.time(), volume.restoredBytes(before));
      group.runChecked("verify", "rotten", "--gid", "" + last.gid(), "--archive", "a1");
      RestoredImage other = volume.restore("--gid", "" + last.gid(), "--archive", "a1");
      volume.assertWritten(last.time(), other.image());
      assertThat(group.runChecked("repair", "start", "rotten").at("/heals/0/healed").asLong())
          .isEqualTo(1);
      volume.assertWritten(last.time(), volume.restoredBytes(last));
    }
  }

  private static Path diffTo(ContinuousVolume volume, String archive, long gid) throws IOException {
    try (Stream<Path> files = Files.list(volume.directoryAt(archive, "archive").resolve("diffs"))) {
      return files
          .filter(file -> file.toString().endsWith("-" + gid + ".wdiff"))
          .findFirst()
          .orElseThrow();
    }
  }

  private static void flip(Path file) throws IOException {
    byte[] content = Files.readAllBytes(file);
    content[(int) Math.min(IN_A_PAYLOAD, content.length / 2)] ^= 1;
    try (FileChannel channel = FileChannel.open(file, StandardOpenOption.WRITE)) {
      channel.write(java.nio.ByteBuffer.wrap(content), 0);
    }
  }

  /** Rule X3: a foreign file never counts as a diff, and is never deleted. */
  @Test
  @Execution(ExecutionMode.SAME_THREAD)
  void foreignFilesAmongTheDiffsAreReportedAndLeftAlone() throws Exception {
    try (ContinuousVolume volume = add("strange", "a0")) {
      volume.stopAndAwaitArchives();
      Path diffs = volume.directoryAt("a0", "archive").resolve("diffs");
      long gid = volume.points("a0").getLast().gid();
      Path real = diffTo(volume, "a0", gid);
      List<Path> strange = new ArrayList<>();
      strange.add(Files.writeString(diffs.resolve("README"), "of somebody"));
      strange.add(Files.copy(real, diffs.resolve(real.getFileName() + ".bak")));
      strange.add(
          Files.copy(real, diffs.resolve("20200101000000-M--%d-%d.wdiff".formatted(gid, gid + 1))));
      strange.add(Files.write(diffs.resolve("20200101000001-M--0-1.wdiff"), new byte[100]));
      strange.add(Files.createDirectory(diffs.resolve("old")));

      group.killAndAwaitNext("a0");
      volume.await("it is back", () -> volume.newestGid("a0") == gid);

      assertThat(strange).allSatisfy(file -> assertThat(file).exists());
      assertThat(volume.fetchStatus().path("errors").toString())
          .contains(strange.get(2).getFileName() + "");
      volume.assertImagesAreWhatWasWritten(4, new Random(seed));
    }
  }

  /** Rule X4 with an independent client: the backup has the state of the volume at its end. */
  @Test
  @Execution(ExecutionMode.SAME_THREAD)
  void aVolumeIsBackedUpWhileFioWritesToIt() throws Exception {
    Prerequisites.requirePrograms("fio");
    group.runChecked(
        "volume",
        "add",
        "busy",
        "--kind",
        "logged",
        "--size",
        "64M",
        "--archive",
        "a0",
        "--cut-interval",
        "1s");
    String uri = group.runChecked("volume", "show", "busy").path("volume").path("nbdUri").asText();
    Process fio =
        new ProcessBuilder(
                "fio",
                "--name=busy",
                "--ioengine=nbd",
                "--uri=" + uri,
                "--rw=randwrite",
                "--bsrange=4k-32k",
                "--iodepth=16",
                "--size=64m",
                "--fsync=64",
                "--rate=12m",
                "--time_based",
                "--runtime=600",
                "--randseed=" + Math.abs(seed))
            .redirectErrorStream(true)
            .redirectOutput(ProcessBuilder.Redirect.DISCARD)
            .start();
    try {
      JsonNode backup = group.runChecked("backup", "full", "busy", "--rate-limit", "16MiB/s");
      assertThat(fio.isAlive()).as("it wrote all the time").isTrue();
      group.runChecked("verify", "busy", "--gid", backup.path("gid").asText());
    } finally {
      fio.destroy();
      fio.waitFor();
    }
    group.runChecked("snapshot", "take", "busy", "--label", "end");
    Path target = group.directory().resolveSibling("busy.img");
    group.runChecked("restore", "busy", "--label", "end", "--to", target.toString());
    byte[] live = new byte[64 * SeededVolumes.MIB];
    try (RawClient client = RawClient.openSimple("busy", NbdClient.parseSocketAddress(uri))) {
      for (int at = 0; at < live.length; at += SeededVolumes.MIB)
        System.arraycopy(client.read(at, SeededVolumes.MIB), 0, live, at, SeededVolumes.MIB);
    }
    assertThat(Arrays.mismatch(Files.readAllBytes(target), live)).isEqualTo(-1);
  }
}
