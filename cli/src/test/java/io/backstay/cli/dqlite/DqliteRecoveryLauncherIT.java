package io.backstay.cli.dqlite;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.cli.LiveGroup;
import io.backstay.fake.Prerequisites;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A real group recovers a real dqlite cluster (rule P22). */
@Tag("kill")
class DqliteRecoveryLauncherIT {
  @TempDir Path directory;

  @Test
  void aClusterThatLostOneDiskIsRecoveredOnTheOtherHosts() throws Exception {
    Prerequisites.requireTemporal();
    try (DqliteCluster cluster =
            new DqliteCluster(Files.createDirectory(directory.resolve("nodes")), 3);
        LiveGroup group = new LiveGroup(directory.resolve("group"))) {
      String pid = Long.toString(ProcessHandle.current().pid());
      group.backstay("up", "--while", pid).successJson("status");
      cluster.write(50);
      String[] line = {
        "dqlite",
        "recover",
        "--in-place",
        "demo",
        cluster.home(1).toString(),
        cluster.home(2).toString(),
        "--yes"
      };
      assertThat(group.backstay(line).exitCode()).as("the nodes still run").isEqualTo(7);
      cluster.write(20);
      cluster.kill(cluster.running());

      JsonNode answer = group.backstay(line).successJson("dqlite-recover-in-place");
      JsonNode again = group.backstay(line).successJson("dqlite-recover-in-place");

      assertThat(answer.path("complete").asBoolean()).isTrue();
      assertThat(old(answer)).isDirectory().isNotEqualTo(old(again));
      assertThat(old(again)).isDirectory();
      cluster.start(List.of(1, 2));
      cluster.write(20);
      assertThat(cluster.missingRows()).isEmpty();
    }
  }

  private static Path old(JsonNode answer) {
    return Path.of(answer.path("nodes").path(0).path("old").asText());
  }
}
