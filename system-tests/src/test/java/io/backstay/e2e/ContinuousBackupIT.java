package io.backstay.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.cli.LiveGroup;
import io.backstay.client.connection.VolumeLookup;
import io.backstay.client.volume.RequiredBackupKind;
import io.backstay.e2e.ContinuousVolume.Point;
import io.backstay.fake.CaseSampler;
import io.backstay.host.LocalGroup;
import io.backstay.platform.Env;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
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
 * Continuous backup with real processes: two proxies, two archives, and a client that writes
 * continuously and records its writes. No matter which process is killed, the image of each gid
 * contains exactly the writes up to its moment (invariants 3, 4, 5 and 9). CI kills each process
 * once, {@code -Psoak} eight times in random order.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Execution(ExecutionMode.CONCURRENT) // with other classes; its own tests run sequentially
@Timeout(value = 20, unit = TimeUnit.MINUTES)
@Tag("kill")
class ContinuousBackupIT {
  private static final boolean LONG = CaseSampler.isSoak();
  private static final int ROUNDS = LONG ? 8 : 1;
  private static final int IMAGES = 20;
  private static final int IMAGES_MAX = LONG ? 100 : IMAGES;
  private static final List<String> ARCHIVES = List.of("a0", "a1");
  private static final List<String> PARTIES =
      List.of("s0", "p0", "a0", "c0", "w0", "temporal", "p1", "a1");

  private static final int SOME_WRITES = 100;
  private static final int SOME_POINTS = 5;
  private static final int OLD_DIFFS = 3;
  private static final int NEWER_DIFFS = 4;

  @AutoClose private LiveGroup group;
  private final long seed = CaseSampler.seed();
  private final Random random = new Random(seed);

  @BeforeAll
  void start(@TempDir Path directory) throws IOException, InterruptedException {
    System.out.println("seed=" + seed);
    group = LiveGroup.create(directory.resolve("group"), "--proxies", "2", "--archives", "2");
  }

  /** The log goes through p0, or else p1, to both archives. */
  private ContinuousVolume add(String name, String... more) throws Exception {
    List<String> options = new ArrayList<>(List.of("--proxy", "p0,p1"));
    options.addAll(List.of(more));
    return ContinuousVolume.add(group, name, ARCHIVES, seed, options.toArray(String[]::new));
  }

  @Test
  @Execution(ExecutionMode.SAME_THREAD)
  void anyMomentIsRestoredDespiteKillsDuringWrites() throws Exception {
    try (ContinuousVolume volume = add("killed")) {
      volume.backUp();
      int kills = 0;
      for (int round = 0; round < ROUNDS; round++) {
        List<String> parties = new ArrayList<>(PARTIES);
        Collections.shuffle(parties, random);
        for (String party : parties) {
          group.killAndAwaitNext(party);
          kills++;
          volume.writes().awaitMoreWrites(SOME_WRITES);
        }
      }
      volume.awaitPoints(IMAGES_MAX / 2);
      volume.stopAndAwaitArchives();

      volume.assertImagesAreWhatWasWritten(IMAGES_MAX, random);
      System.out.printf(
          "%d kills, %d writes, %d points, %d images compared%n",
          kills, volume.writes().count(), volume.points("a0").size(), IMAGES_MAX);
    }
  }

  /**
   * Rules X1 and X2: log that the storage has released exists only at p0. The archives are still
   * waiting for it hours later. Old diffs that p0 resends after an apply change nothing.
   */
  @Test
  @Execution(ExecutionMode.SAME_THREAD)
  void aProxyThatReturnsWithOldDiffsClosesTheGapSafely() throws Exception {
    try (ContinuousVolume volume = add("gap")) {
      volume.backUp();
      Path spool = spoolAtP0(volume);
      for (long archive : leaveDiffsAtP0Alone(volume)) LiveGroup.signal("CONT", archive);
      awaitGap(volume);
      assertThat(requiredBackupKind("gap")).isEqualTo(RequiredBackupKind.HASH);
      long before = volume.newestGid("a0");
      List<Path> old = copies(spool);
      volume.await(
          "much newer gids have come by p1",
          () -> latest(volume) > before + old.size() / 2 + NEWER_DIFFS);
      long oldest = volume.points("a1").getFirst().gid();
      group.runChecked("apply", "gap", "--gid", "" + before, "--archive", "a0", "--yes");
      merge("gap", oldest, before);

      resumeSupervisor();
      volume.stopAndAwaitArchives();
      assertThat(volume.points("a0"))
          .as("what only p0 had")
          .anyMatch(point -> point.gid() == before + 1);
      assertThat(requiredBackupKind("gap")).isEqualTo(RequiredBackupKind.NONE);
      volume.assertImagesAreWhatWasWritten(IMAGES / 2, random);

      List<Point> points = volume.points("a0");
      long applied = points.get(points.size() / 2).gid();
      group.runChecked("apply", "gap", "--gid", "" + applied, "--archive", "a0", "--yes");
      List<String> files = storedFiles(volume);
      killWithoutSuccessor("p0");
      for (Path copy : old) Files.copy(copy, spool.resolve(copy.getFileName()));
      resumeSupervisor();
      volume.await("both archives said that they have them", () -> diffsIn(spool) == 0);
      assertThat(storedFiles(volume)).as("diffs at the archives").isEqualTo(files);
      assertThat(spool).as("put aside").isDirectoryNotContaining("glob:**/aside-*");
      volume.assertImagesAreWhatWasWritten(IMAGES / 2, random);
    }
  }

  private RequiredBackupKind requiredBackupKind(String volume) throws Exception {
    try (LocalGroup local = LocalGroup.of(group.directory())) {
      var connection = local.client().connection();
      return RequiredBackupKind.determine(
          connection, VolumeLookup.require(connection.serverRpc(), volume), null);
    }
  }

  /** Merges at a1. */
  private void merge(String volume, long from, long to) throws IOException, InterruptedException {
    group.runChecked("merge", volume, "--between", "" + from, "" + to, "--archive", "a1", "--yes");
  }

  /** Leaves p0 killed and both archives stopped. */
  private List<Long> leaveDiffsAtP0Alone(ContinuousVolume volume)
      throws IOException, InterruptedException {
    volume.awaitPoints(SOME_POINTS);
    Path spool = spoolAtP0(volume);
    List<Long> archives = List.of(group.pid("a0"), group.pid("a1"));
    for (long archive : archives) LiveGroup.signal("STOP", archive);
    volume.await("only p0 has the newest diffs", () -> diffsIn(spool) >= OLD_DIFFS);
    killWithoutSuccessor("p0");
    return archives;
  }

  private static Path spoolAtP0(ContinuousVolume volume) {
    return volume.directoryAt("p0", "proxy").resolve("spool");
  }

  private static void awaitGap(ContinuousVolume volume) throws IOException, InterruptedException {
    volume.await(
        "p1 takes the log, and both archives see a gap",
        () ->
            volume.fetchStatus().path("hops").path("storage").path("proxy").asText().equals("p1")
                && volume.archiveStatus("a0").path("chain").hasNonNull("missing")
                && volume.archiveStatus("a1").path("chain").hasNonNull("missing"));
  }

  /** Stops the supervisor until {@link #resumeSupervisor}. */
  private void killWithoutSuccessor(String server) throws IOException, InterruptedException {
    LiveGroup.signal("STOP", group.pid("supervisor"));
    group.kill(server);
  }

  private void resumeSupervisor() throws IOException, InterruptedException {
    LiveGroup.signal("CONT", group.pid("supervisor"));
  }

  private static long latest(ContinuousVolume volume) throws IOException, InterruptedException {
    return volume.fetchStatus().path("log").path("newestCut").path("gid").asLong();
  }

  private static long diffsIn(Path directory) throws IOException {
    try (Stream<Path> files = Files.list(directory)) {
      return files.filter(file -> file.toString().endsWith(".wdiff")).count();
    }
  }

  private static List<Path> filesIn(Path directory) throws IOException {
    try (Stream<Path> files = Files.list(directory)) {
      return files.filter(Files::isRegularFile).toList();
    }
  }

  private List<Path> copies(Path spool) throws IOException {
    Path copies = Files.createDirectory(group.directory().resolveSibling("old-diffs"));
    for (Path file : filesIn(spool)) Files.copy(file, copies.resolve(file.getFileName()));
    return filesIn(copies);
  }

  private static List<String> storedFiles(ContinuousVolume volume) throws IOException {
    List<String> names = new ArrayList<>();
    for (String archive : ARCHIVES) {
      try (Stream<Path> files =
          Files.list(volume.directoryAt(archive, "archive").resolve("diffs"))) {
        files.map(file -> archive + " " + file.getFileName()).sorted().forEach(names::add);
      }
    }
    return names;
  }

  /** Rule X1: with this setting, the storage releases only log that all archives have. */
  @Test
  @Execution(ExecutionMode.SAME_THREAD)
  void aLostProxyLosesNoDataIfTheLogWaitsForTheArchives() throws Exception {
    try (ContinuousVolume volume = add("lost", "--release-on", "archive")) {
      volume.backUp();
      List<Long> archives = leaveDiffsAtP0Alone(volume);
      for (Path file : filesIn(spoolAtP0(volume))) Files.delete(file);
      for (long archive : archives) LiveGroup.signal("CONT", archive);
      resumeSupervisor();
      volume.stopAndAwaitArchives();

      for (String archive : ARCHIVES)
        assertThat(volume.archiveStatus(archive).path("chain").hasNonNull("missing")).isFalse();
      volume.assertImagesAreWhatWasWritten(IMAGES / 2, random);
    }
  }

  /** Rule M4: the age depends on evidence, which also arrives if there are no new writes. */
  @Test
  @Execution(ExecutionMode.SAME_THREAD)
  void anIdleVolumeDoesNotAge() throws Exception {
    try (ContinuousVolume volume = add("idle")) {
      volume.backUp();
      volume.writes().pause();
      long gid = volume.snapshot("rest");
      Instant first = Env.system().now();

      volume.await(
          "what is restorable is the volume later, too", () -> upToDateAt(volume).isAfter(first));

      assertThat(volume.newestGid("a0")).isEqualTo(gid);
      assertThat(volume.points("a0").getLast().gid()).isEqualTo(gid);
    }
  }

  /** Returns a time far in the past if the archive did not answer. */
  private static Instant upToDateAt(ContinuousVolume volume)
      throws IOException, InterruptedException {
    var notified = volume.fetchStatus().path("upToDateAt");
    return notified.isTextual() ? Instant.parse(notified.asText()) : Instant.EPOCH;
  }
}
