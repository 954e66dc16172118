package io.backstay.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.cli.LiveGroup;
import io.backstay.fake.Await;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The recovery of a group is a workflow: it depends on no process, and Temporal can start it. */
@Tag("kill")
class RecoverGroupIT {
  private static final List<String> VOLUMES =
      List.of("vol0", "vol1", "vol2", "vol3", "vol4", "vol5");

  @TempDir private Path directory;

  private LiveGroup start(List<String> volumes) throws Exception {
    LiveGroup group = LiveGroup.create(directory.resolve("group"), "--archives", "2");
    for (String volume : volumes) {
      Path disk = SeededVolumes.create(directory.resolve(volume), 4, volume.hashCode());
      group.runChecked(
          "volume",
          "add",
          volume,
          "--kind",
          "plain",
          "--device",
          disk.toString(),
          "--archive",
          "a0");
    }
    group.runChecked("backup", "full", "vol*");
    for (String volume : volumes) group.runChecked("replicate", volume, "--to", "a1");
    return group;
  }

  private void assertRestorable(LiveGroup group, String volume) {
    Path restored = directory.resolve(volume + ".restored");
    group.runChecked("restore", volume, "--archive", "a0", "--to", restored.toString());
    assertThat(restored).hasSameBinaryContentAs(directory.resolve(volume));
  }

  private static String state(LiveGroup group, String workflowId) {
    return group.runJson("run", "show", workflowId).json().path("state").asText();
  }

  @Test
  void aRecoveryOfSeveralVolumesOutlivesItsCommandTheWorkerAndTemporal() throws Exception {
    try (LiveGroup group = start(VOLUMES)) {
      group.simulateServerLoss("a0");
      LiveGroup.RunningCommand command = group.start("recover", "run", "--yes");
      Await.until(
          "the volumes are being recovered",
          () -> group.runJson("run", "show", "recover/vol0").exitCode() == 0);
      // The recovery cannot finish without the source of its copies.
      long source = group.pid("a1");
      LiveGroup.signal("STOP", source);

      command.process().destroyForcibly().waitFor();
      group.killAndAwaitNext("w0");
      group.killAndAwaitNext("temporal");
      Await.until(
          "Temporal is back", () -> group.runJson("run", "show", "recover-group").exitCode() == 0);
      assertThat(state(group, "recover-group")).isEqualTo("RUNNING");
      LiveGroup.signal("CONT", source);

      JsonNode result = group.backstay("run", "wait", "recover-group").successJson("recover-run");
      assertThat(result.path("recovered")).hasSize(VOLUMES.size());
      for (String volume : VOLUMES) assertRestorable(group, volume);
    }
  }

  @Test
  void aRecoveryStartedInTemporalWaitsForTheOperatorOnlyToReplaceAServer() throws Exception {
    try (LiveGroup group = start(List.of("vol0"))) {
      group.simulateServerLoss("a0");

      assertThat(
              group
                  .temporal(
                      "workflow",
                      "start",
                      "--type",
                      "RecoverGroup",
                      "--task-queue",
                      "backstay",
                      "--workflow-id",
                      "recover-group",
                      "--input",
                      "{}")
                  .exitCode())
          .isZero();
      Await.until(
          "the run names the server",
          () -> group.runJson("run", "show", "recover-group").out().contains("waiting for a0"));
      group.runChecked("up", "--replace", "a0");

      assertThat(group.runChecked("run", "wait", "recover-group").path("recovered")).hasSize(1);
      assertRestorable(group, "vol0");
    }
  }
}
