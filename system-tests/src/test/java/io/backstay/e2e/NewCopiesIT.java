package io.backstay.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.cli.LiveGroup;
import io.backstay.fake.Await;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * The primary archive of two volumes is lost while a client writes. Both volumes get a new copy
 * without a command, but not while a second of the three archives is unreachable too (rule Q12).
 */
@Timeout(value = 10, unit = TimeUnit.MINUTES)
@Tag("kill")
class NewCopiesIT {
  @Test
  void theVolumesOfALostArchiveGetANewCopy(@TempDir Path directory) throws Exception {
    Path source = SeededVolumes.create(directory.resolve("plain.img"), 8, 1);
    try (LiveGroup group =
            LiveGroup.create(directory.resolve("group"), "--archives", "3", "--test");
        ContinuousVolume volume = ContinuousVolume.add(group, "vol0", List.of("a0", "a1"), 3)) {
      volume.backUp();
      group.runChecked(
          "volume",
          "add",
          "plain",
          "--kind",
          "plain",
          "--device",
          source.toString(),
          "--archive",
          "a0,a1");
      group.runChecked("backup", "full", "plain");
      group.runChecked("run", "wait", "replicate/plain/a1");
      group.runChecked(
          "policy", "add", "all", "--volumes", "*", "--every", "1d", "--repair-after", "30s");

      long hanging = group.pid("a1");
      LiveGroup.signal("STOP", hanging);
      group.runChecked("drill", "fail-server", "a0", "--duration", "1h");
      // These backups hold their volumes while they wait for a0.
      group.runChecked("backup", "hash", "vol0", "--detach");
      group.runChecked("backup", "hash", "plain", "--detach");
      Await.slowlyUntil(
          "the repair waits for a person",
          () ->
              repairs(group)
                  .path("waiting")
                  .path(0)
                  .path("reason")
                  .asText()
                  .equals("majority-unreachable"));
      assertThat(group.backstay("doctor").json().toString())
          .contains("replicas-rebuilding", "2 of 3 archives do not answer");

      LiveGroup.signal("CONT", hanging);
      Await.slowlyUntil(
          "a copy has begun", () -> Files.exists(volume.directoryAt("a2", "archive")));
      group.kill("w0");
      group.kill("temporal");
      Await.slowlyUntil(
          "both volumes have a new copy", () -> repairs(group).path("completed").asInt() == 2);

      assertThat(volume.fetchStatus().path("primary").asText()).isEqualTo("a0");
      Path restored = directory.resolve("restored.img");
      group.runChecked("restore", "plain", "--archive", "a2", "--to", restored.toString());
      SeededVolumes.assertSameBytes(source, restored);
      volume.writes().pause();
      long end = volume.snapshot("after-the-repair");
      volume.await("a2 follows the log", () -> volume.newestGid("a2") >= end);
      volume.assertWritten(
          Instant.MAX, volume.restore("--gid", "" + end, "--archive", "a2").image());
      assertThat(group.runChecked("repair", "start").path("copied")).isEmpty();

      // The archive returns after all, and catches up. The new copy stays.
      volume.writes().start();
      group.runChecked("drill", "end");
      volume.restoreAndCompareArchives(System.out::println);
      assertThat(volume.fetchStatus().path("archives")).hasSize(3);
    }
  }

  private static JsonNode repairs(LiveGroup group) {
    return group.backstay("repair", "status").json().path("newCopies");
  }
}
