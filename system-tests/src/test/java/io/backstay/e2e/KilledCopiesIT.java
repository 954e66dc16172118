package io.backstay.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.cli.LiveGroup;
import io.backstay.cli.harness.WorkloadVolume;
import io.backstay.fake.CaseSampler;
import io.backstay.model.ErrorCode;
import io.backstay.platform.Env;
import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.NavigableMap;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Invariant 9 for hash backups, replications and retention (rules H1, R1 and T2): each process gets
 * SIGKILL in the middle, and every byte is correct in the end.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Execution(ExecutionMode.CONCURRENT) // with other classes; the kills themselves run sequentially
@Tag("kill")
class KilledCopiesIT {
  private static final int MEBIBYTES = 24;
  private static final int CHANGED_MEBIBYTES = 12;
  private static final String RATE = "6MiB/s";
  private static final int POLLS_MAX = 100;
  private static final List<String> PARTIES = List.of("s0", "a0", "a1", "p0", "w0", "temporal");

  private final NavigableMap<Long, Instant> points = new TreeMap<>();
  private Path directory;
  @AutoClose private LiveGroup group;
  @AutoClose private WorkloadVolume volume;
  private int restores;

  @BeforeAll
  void start(@TempDir Path made) throws Exception {
    directory = made;
    group = LiveGroup.create(directory.resolve("group"), "--archives", "2");
    long size = (long) MEBIBYTES * SeededVolumes.MIB;
    volume = new WorkloadVolume(group, "vol0", size, new SplittableRandom(5));
    volume.addToGroup("--size", MEBIBYTES + "M", "--tail-size", "8M", "--archive", "a0");
    write(MEBIBYTES);
    group.runChecked("backup", "full", "vol0");
    group.runChecked("replicate", "vol0", "--to", "a1");
    group.runChecked("retention", "set", "vol0", "--keep-last", "2");
  }

  static Stream<Arguments> kills() {
    List<Arguments> kills = new ArrayList<>();
    for (String party : PARTIES) {
      kills.add(Arguments.of("retain", party, 0));
      for (int percent : List.of(0, 30, 80))
        for (String operation : List.of("hash", "replicate"))
          kills.add(Arguments.of(operation, party, percent));
    }
    return CaseSampler.of(kills, 1).stream();
  }

  /** Overwrites this many MiB with new data. */
  private void write(int mebibytes) throws IOException, InterruptedException {
    for (int i = 0; i < mebibytes; i++)
      volume.writer().write((long) i * SeededVolumes.MIB, SeededVolumes.MIB);
  }

  private void snapshot() {
    remember(group.runChecked("snapshot", "take", "vol0").path("gid").asLong());
  }

  private void remember(long gid) {
    points.put(gid, Env.system().now());
  }

  @Execution(ExecutionMode.SAME_THREAD)
  @ParameterizedTest(name = "{0}: {1} is killed at {2} percent")
  @MethodSource("kills")
  void everyByteIsCorrect(String operation, String party, int percent)
      throws IOException, InterruptedException {
    awaitQuiet();
    write(CHANGED_MEBIBYTES);
    snapshot();
    long bytes = (long) CHANGED_MEBIBYTES * SeededVolumes.MIB * percent / 100;
    LiveGroup.RunningCommand command =
        switch (operation) {
          case "hash" -> {
            group.runChecked("volume", "reset", "vol0", "--yes");
            write(CHANGED_MEBIBYTES);
            yield group.start("backup", "hash", "vol0", "--rate-limit", RATE);
          }
          case "replicate" -> group.start("replicate", "vol0", "--to", "a1", "--rate-limit", RATE);
          default -> {
            for (int i = 0; i < 3; i++) {
              write(1);
              snapshot();
            }
            yield group.start("retention", "apply", "vol0");
          }
        };
    TransferProbe.awaitSent(
        group, operation.equals("hash") ? "s0/storage" : "a0/archive", "vol0", bytes, command);
    group.kill(party);
    LiveGroup.CommandResult answer = command.await();
    assertThat(answer.exitCode()).as("%s%n%s", answer, group.logs()).isZero();
    if (operation.equals("hash")) remember(answer.json().path("gid").asLong());
    awaitQuiet();
    assertRight(operation.equals("replicate") ? "a1" : "a0");
  }

  /**
   * Returns when the killed server is running again and the replications after a backup have
   * finished.
   */
  private void awaitQuiet() throws InterruptedException {
    for (int i = 0; i < POLLS_MAX && !isQuiet(); i++) Env.system().sleep(LiveGroup.QUERY_INTERVAL);
  }

  private boolean isQuiet() throws InterruptedException {
    if (group.backstay("status").exitCode() != 0) return false;
    LiveGroup.CommandResult runs = group.backstay("run", "list", "--open");
    if (runs.exitCode() != 0 || !runs.json().isEmpty()) return false;
    JsonNode shown = group.backstay("volume", "show", "vol0").json();
    return shown.at("/volume/nbdUri").asText().contains("?");
  }

  /** Retries, because the killed server may still be starting. */
  private JsonNode pointsOnceItServes(String archive) throws InterruptedException {
    String[] list = {"point", "list", "vol0", "--archive", archive};
    LiveGroup.CommandResult answer = group.backstay(list);
    while (answer.exitCode() == ErrorCode.UNREACHABLE.exitCode()) {
      Env.system().sleep(LiveGroup.QUERY_INTERVAL);
      answer = group.backstay(list);
    }
    assertThat(answer.exitCode()).as("%s", answer).isZero();
    return answer.json();
  }

  /** Checks the newest points of an archive. Older ones were compared when they were new. */
  private void assertRight(String archive) throws IOException, InterruptedException {
    List<Long> gids = new ArrayList<>();
    for (JsonNode point : pointsOnceItServes(archive))
      if (points.containsKey(point.path("gid").asLong())) gids.add(point.path("gid").asLong());
    assertThat(gids).contains(points.lastKey());
    for (long gid : gids.subList(Math.max(0, gids.size() - 2), gids.size())) {
      Path target = directory.resolve("restored-" + restores++);
      group.runChecked(
          "restore", "vol0", "--gid", "" + gid, "--archive", archive, "--to", target.toString());
      try (InputStream image = new BufferedInputStream(Files.newInputStream(target))) {
        assertThat(volume.writer().findDifference(points.get(gid), image))
            .as("gid %d at %s", gid, archive)
            .isEmpty();
      }
      Files.delete(target);
    }
  }
}
