package io.backstay.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.cli.LiveGroup;
import io.backstay.platform.Env;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A group that uses a Temporal cluster on PostgreSQL (rule N10). */
@Tag("kill")
class TemporalClusterIT {
  private static final int MEBIBYTES = 64;

  @TempDir private Path directory;

  private static String[] line(List<String> options, String... words) {
    return Stream.concat(Stream.of(words), options.stream()).toArray(String[]::new);
  }

  @Test
  void aGroupMovesToAClusterAndItsRunsSurviveServerAndDatabaseCrashes() throws Exception {
    try (LiveGroup group = LiveGroup.create(directory.resolve("group"));
        TemporalCluster cluster =
            TemporalCluster.start(
                directory.resolve("cluster"), group.directory().resolve("ca/ca.crt"))) {
      Path disk = SeededVolumes.create(directory.resolve("vol0.img"), MEBIBYTES, 10);
      group.runChecked("volume", "add", "vol0", "--kind", "plain", "--device", disk.toString());
      String[] check = line(cluster.options(), "temporal", "check", cluster.address());
      JsonNode first = group.backstay(check).json();
      while (first.at("/findings/0/next").isTextual()) { // not serving yet
        Env.system().sleep(LiveGroup.QUERY_INTERVAL);
        first = group.backstay(check).json();
      }
      assertThat(first.at("/findings/2/next").asText())
          .as("%s", first)
          .contains("temporal operator namespace create --namespace backstay-g");

      // Running work finishes on the Temporal server where it started.
      LiveGroup.RunningCommand last =
          group.start("backup", "full", "vol0", "--rate-limit", "16MiB/s");
      TransferProbe.awaitBackedUp(group, "vol0", 1);
      LiveGroup.CommandResult moved =
          group.backstay(line(cluster.options(), "temporal", "move", cluster.address()));
      assertThat(moved.exitCode()).as("%s%n%s", moved, cluster.output()).isZero();
      assertThat(last.await().exitCode()).isZero();
      assertThat(group.runChecked("temporal", "check").path("findings"))
          .hasSize(6)
          .noneMatch(finding -> finding.has("next"));
      String[] foreign =
          line(
              cluster.options(),
              "temporal",
              "check",
              cluster.address(),
              "--namespace",
              "backstay-gffffffff");
      assertThat(group.backstay(foreign).json().at("/findings/2/next").asText())
          .as("a namespace of another group")
          .contains("choose another namespace");

      LiveGroup.RunningCommand backup =
          group.start("backup", "full", "vol0", "--rate-limit", "16MiB/s");
      TransferProbe.awaitBackedUp(group, "vol0", 8 * SeededVolumes.MIB);
      cluster.kill();
      assertThat(group.backstay("doctor").out())
          .contains("temporal-unreachable", cluster.address(), "backstay temporal check");
      cluster.restart();
      LiveGroup.CommandResult answer = backup.await();
      assertThat(answer.exitCode()).as("%s%n%s", answer, cluster.output()).isZero();

      SeededVolumes.assertRestores(group, "vol0", disk);
    }
  }
}
