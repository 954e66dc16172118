package io.backstay.cli.dqlite;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.cli.CommandLines;
import io.backstay.cli.harness.CliResult;
import io.backstay.twin.Sample;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.Set;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Real dqlite clusters are broken and recovered. After each recovery, the program of the cluster
 * starts, and has every row that was acknowledged (rule P21).
 */
class RecoveredClusterIT {
  @TempDir Path directory;

  @Test
  void aClusterThatLostItsMajorityIsRecovered() throws Exception {
    try (DqliteCluster cluster = new DqliteCluster(directory, 3)) {
      breakAndRecover(cluster, Breakage.DISKS_LOST);
    }
  }

  @Test
  @Tag("kill")
  void aClusterSurvivesSuccessiveFailures() throws Exception {
    List<Breakage> breakages =
        List.of(
            Breakage.ALL_KILLED,
            Breakage.LEADER_HANGS,
            Breakage.DISKS_LOST,
            Breakage.ONE_OLDER,
            Breakage.TORN_SEGMENTS);
    try (DqliteCluster cluster = new DqliteCluster(directory, 3)) {
      for (Breakage breakage : breakages) breakAndRecover(cluster, breakage);
    }
  }

  /** Some cases need a snapshot, which is taken after a thousand writes. */
  @Test
  @Tag("soak")
  void largerClustersSurviveEverything() throws Exception {
    long seed = Sample.seed();
    Random random = new Random(seed);
    for (int nodes : List.of(3, 5)) {
      try (DqliteCluster cluster =
          new DqliteCluster(Files.createDirectory(directory.resolve("of" + nodes)), nodes)) {
        for (int i = 0; i < 2; i++) {
          List<Breakage> all = new ArrayList<>(List.of(Breakage.values()));
          Collections.shuffle(all, random);
          for (Breakage breakage : all) {
            System.out.printf("%d nodes, seed=%d: %s%n", nodes, seed, breakage);
            cluster.writeUntil("a snapshot", () -> hasSnapshots(cluster));
            breakAndRecover(cluster, breakage);
          }
        }
      }
    }
  }

  private static boolean hasSnapshots(DqliteCluster cluster) {
    return cluster.running().stream()
        .allMatch(node -> Breakage.has(cluster.home(node), "snapshot-"));
  }

  /** An old member starts first and asks the new ones for their votes. */
  @Test
  @Tag("kill")
  void anOldMemberThatReturnsChangesNothing() throws Exception {
    try (DqliteCluster cluster = new DqliteCluster(directory, 3)) {
      cluster.write(50);
      cluster.kill(cluster.running());
      cluster.recover(List.of(1, 2), List.of(1, 2, 4));
      Process old =
          new ProcessBuilder(
                  "dqlite-demo",
                  "--dir",
                  directory.toString(),
                  "--db",
                  cluster.address(3),
                  "--api",
                  cluster.address(3).replace("9001", "8001"))
              .redirectErrorStream(true)
              .redirectOutput(ProcessBuilder.Redirect.DISCARD)
              .start();
      try {
        cluster.start(List.of(1, 2, 4));
        cluster.write(20);
        assertThat(cluster.missing()).isEmpty();
      } finally {
        old.destroyForcibly().waitFor();
      }
    }
  }

  /** Together, the two old members form a majority of the old cluster and keep it going. */
  @Test
  @Tag("kill")
  void laterWritesSurviveTheReturnOfTwoOldMembers() throws Exception {
    try (DqliteCluster cluster = new DqliteCluster(directory, 3)) {
      cluster.write(50);
      cluster.kill(cluster.running());
      cluster.recover(List.of(3), List.of(3));
      cluster.start(List.of(3));
      cluster.forget(cluster.missing());
      cluster.write(20);
      cluster.kill(List.of(3)); // This stops the writes.
      cluster.start(List.of(3));
      cluster.start(List.of(1, 2));
      cluster.kill(List.of(3));
      Set<Integer> recovered = cluster.acknowledged();
      cluster.write(20);
      cluster.kill(cluster.running());
      CliResult ran =
          CommandLines.run(
              directory,
              "dqlite",
              "inspect",
              cluster.home(1).toString(),
              cluster.home(2).toString(),
              cluster.home(3).toString());
      assertThat(ran.out()).contains("TWO CLUSTERS");
      cluster.recover(List.of(3), List.of(3));
      cluster.start(List.of(3));
      assertThat(cluster.missing()).doesNotContainAnyElementsOf(recovered);
    }
  }

  /**
   * The usual advice for a damaged segment is to delete it. The open segment then appears to start
   * earlier than it does.
   */
  @Test
  @Tag("kill")
  void aSingleNodeWithoutItsLastSegmentReportsTheLossAndStarts() throws Exception {
    try (DqliteCluster cluster = new DqliteCluster(directory, 1)) {
      Set<Integer> kept = Set.of();
      for (int start = 0; start < 3; start++) {
        if (start > 0) cluster.start(List.of(1));
        cluster.write(200);
        cluster.kill(List.of(1));
        if (start == 0) kept = cluster.acknowledged();
      }
      Files.delete(Breakage.files(cluster.home(1), "0000").getLast());

      JsonNode report = cluster.recover(List.of(1), List.of(1));
      cluster.start(List.of(1));

      assertThat(report.at("/newest/acknowledged").asText()).isEqualTo("INCOMPLETE");
      assertThat(cluster.missing()).isNotEmpty().doesNotContainAnyElementsOf(kept);
    }
  }

  @Test
  void theDirectoryOfARunningNodeIsRefused() throws Exception {
    try (DqliteCluster cluster = new DqliteCluster(directory, 1)) {
      CliResult ran = CommandLines.run(directory, "dqlite", "inspect", cluster.home(1).toString());
      assertThat(ran.exitCode()).isEqualTo(7);
      assertThat(ran.err()).contains("in-use", "dqlite-demo");
    }
  }

  private static void breakAndRecover(DqliteCluster cluster, Breakage breakage) throws Exception {
    List<Integer> nodes = cluster.running().stream().sorted().toList();
    cluster.write(30);
    List<Integer> left = breakage.strike(cluster, nodes);
    assertThat(cluster.running()).isEmpty();
    JsonNode report = cluster.recover(left, nodes);
    boolean isComplete = report.path("newest").path("acknowledged").asText().equals("ALL");
    cluster.start(nodes);
    // Of five nodes, dqlite makes only three voters, so the lost ones may be the majority.
    if (nodes.size() == 3) assertThat(isComplete).as("%s: %s", breakage, report).isTrue();
    if (!isComplete) cluster.forget(cluster.missing());
    assertThat(cluster.missing()).as("%s: %s", breakage, report).isEmpty();
  }
}
