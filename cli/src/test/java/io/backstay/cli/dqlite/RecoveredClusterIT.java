package io.backstay.cli.dqlite;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.cli.InProcessCli;
import io.backstay.cli.harness.CliResult;
import io.backstay.fake.CaseSampler;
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
      breakAndRecover(cluster, ClusterFault.DISKS_LOST);
    }
  }

  @Test
  @Tag("kill")
  void aClusterSurvivesSuccessiveFailures() throws Exception {
    List<ClusterFault> breakages =
        List.of(
            ClusterFault.ALL_KILLED,
            ClusterFault.LEADER_HANGS,
            ClusterFault.DISKS_LOST,
            ClusterFault.ONE_OLDER,
            ClusterFault.TORN_SEGMENTS);
    try (DqliteCluster cluster = new DqliteCluster(directory, 3)) {
      for (ClusterFault clusterFault : breakages) breakAndRecover(cluster, clusterFault);
    }
  }

  /** Some cases need a snapshot, which is taken after a thousand writes. */
  @Test
  @Tag("soak")
  void largerClustersSurviveEverything() throws Exception {
    long seed = CaseSampler.seed();
    Random random = new Random(seed);
    for (int nodes : List.of(3, 5)) {
      try (DqliteCluster cluster =
          new DqliteCluster(Files.createDirectory(directory.resolve("of" + nodes)), nodes)) {
        for (int i = 0; i < 2; i++) {
          List<ClusterFault> all = new ArrayList<>(List.of(ClusterFault.values()));
          Collections.shuffle(all, random);
          for (ClusterFault clusterFault : all) {
            System.out.printf("%d nodes, seed=%d: %s%n", nodes, seed, clusterFault);
            cluster.writeUntil("a snapshot", () -> hasSnapshots(cluster));
            breakAndRecover(cluster, clusterFault);
          }
        }
      }
    }
  }

  private static boolean hasSnapshots(DqliteCluster cluster) {
    return cluster.running().stream()
        .allMatch(node -> ClusterFault.hasFile(cluster.home(node), "snapshot-"));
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
        assertThat(cluster.missingRows()).isEmpty();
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
      cluster.forgetRows(cluster.missingRows());
      cluster.write(20);
      cluster.kill(List.of(3)); // This stops the writes.
      cluster.start(List.of(3));
      cluster.start(List.of(1, 2));
      cluster.kill(List.of(3));
      Set<Integer> recovered = cluster.acknowledged();
      cluster.write(20);
      cluster.kill(cluster.running());
      CliResult ran =
          InProcessCli.run(
              directory,
              "dqlite",
              "inspect",
              cluster.home(1).toString(),
              cluster.home(2).toString(),
              cluster.home(3).toString());
      assertThat(ran.out()).contains("TWO CLUSTERS");
      cluster.recover(List.of(3), List.of(3));
      cluster.start(List.of(3));
      assertThat(cluster.missingRows()).doesNotContainAnyElementsOf(recovered);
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
      Files.delete(ClusterFault.files(cluster.home(1), "0000").getLast());

      JsonNode report = cluster.recover(List.of(1), List.of(1));
      cluster.start(List.of(1));

      assertThat(report.at("/newest/acknowledged").asText()).isEqualTo("INCOMPLETE");
      assertThat(cluster.missingRows()).isNotEmpty().doesNotContainAnyElementsOf(kept);
    }
  }

  @Test
  void theDirectoryOfARunningNodeIsRefused() throws Exception {
    try (DqliteCluster cluster = new DqliteCluster(directory, 1)) {
      CliResult ran = InProcessCli.run(directory, "dqlite", "inspect", cluster.home(1).toString());
      assertThat(ran.exitCode()).isEqualTo(7);
      assertThat(ran.err()).contains("in-use", "dqlite-demo");
    }
  }

  private static void breakAndRecover(DqliteCluster cluster, ClusterFault clusterFault)
      throws Exception {
    List<Integer> nodes = cluster.running().stream().sorted().toList();
    cluster.write(30);
    List<Integer> left = clusterFault.inject(cluster, nodes);
    assertThat(cluster.running()).isEmpty();
    JsonNode report = cluster.recover(left, nodes);
    boolean isComplete = report.path("newest").path("acknowledged").asText().equals("ALL");
    cluster.start(nodes);
    // Of five nodes, dqlite makes only three voters, so the lost ones may be the majority.
    if (nodes.size() == 3) assertThat(isComplete).as("%s: %s", clusterFault, report).isTrue();
    if (!isComplete) cluster.forgetRows(cluster.missingRows());
    assertThat(cluster.missingRows()).as("%s: %s", clusterFault, report).isEmpty();
  }
}
