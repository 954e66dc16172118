package io.backstay.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.cli.LiveGroup;
import io.backstay.fake.SchemaValidator;
import io.backstay.platform.Env;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;

/**
 * A volume with a file system is restored in place, while storage and archive get SIGKILL (rule
 * P12). Every file is restored, and the backup continues.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Tag("kill")
class InPlaceRestoreEndToEndIT {
  private static final int MEBIBYTES = 128;
  private static final int FILES = 60;
  private static final long SOME_BYTES = 8L << 20;

  private final Random random = new Random(11);
  private Path directory;
  @AutoClose private LiveGroup group;
  private int images;

  @BeforeAll
  void start(@TempDir Path made) throws IOException, InterruptedException {
    directory = made;
    group = LiveGroup.create(directory.resolve("group"));
    String size = MEBIBYTES + "M";
    group.runChecked("volume", "add", "vol0", "--kind", "logged", "--size", size);
    write(files("first"));
    group.runChecked("backup", "full", "vol0");
  }

  private Path files(String name) throws IOException {
    Path files = Files.createDirectory(directory.resolve(name));
    for (int i = 0; i < FILES; i++) {
      byte[] bytes = new byte[random.nextInt(2 << 20)];
      random.nextBytes(bytes);
      Files.write(files.resolve("file" + i), bytes);
    }
    return files;
  }

  /** A killed storage needs a moment before it serves the volume again. */
  private String uri() throws IOException, InterruptedException {
    while (true) {
      JsonNode uri = group.runChecked("volume", "show", "vol0").path("volume").path("nbdUri");
      if (uri.isTextual()) return uri.asText();
      Env.system().sleep(LiveGroup.QUERY_INTERVAL);
    }
  }

  /** Gives the volume a new file system with these files. */
  private void write(Path files) throws IOException, InterruptedException {
    Path image = directory.resolve("image" + images++);
    NbdDisk.shellOutput(
        "mke2fs -q -t ext4 -F -d %s %s %dM && nbdcopy %s '%s'"
            .formatted(files, image, MEBIBYTES, image, uri()));
  }

  private void assertHas(Path files) throws IOException, InterruptedException {
    Path image = directory.resolve("image" + images++);
    Path found = Files.createDirectory(directory.resolve("found" + images));
    NbdDisk.shellOutput("nbdcopy '%s' %s && e2fsck -fn %s".formatted(uri(), image, image));
    NbdDisk.shellOutput("debugfs -R 'rdump / %s' %s".formatted(found, image));
    NbdDisk.shellOutput("diff -r -x lost+found %s %s".formatted(files, found));
  }

  /**
   * Kills the storage, then the archive, in the middle of the restore. On a fast host, the restore
   * may already have finished; the kills must be harmless then too.
   */
  private JsonNode restore(String... which) throws IOException, InterruptedException {
    List<String> line = new ArrayList<>(List.of("restore", "vol0", "--in-place", "--yes"));
    line.addAll(Arrays.asList(which));
    LiveGroup.RunningCommand command = group.start(line.toArray(String[]::new));
    TransferProbe.awaitSent(group, "s0/storage", "vol0", SOME_BYTES, command);
    group.killAndAwaitNext("s0");
    group.killAndAwaitNext("a0");
    LiveGroup.CommandResult answer = command.await();
    assertThat(answer.exitCode()).as("%s%n%s", answer, group.logs()).isZero();
    return fitting("restore-in-place", answer.json());
  }

  private static JsonNode fitting(String schema, JsonNode answer) {
    assertThat(SchemaValidator.of(schema).violations(answer)).as("%s", answer).isEmpty();
    return answer;
  }

  private void assertProtected() throws IOException, InterruptedException {
    group.runChecked("run", "wait", "hash-backup/vol0");
    assertThat(group.runChecked("snapshot", "take", "vol0").path("restorable").asBoolean())
        .isTrue();
    assertThat(group.backstay("doctor").json().path("findings")).isEmpty();
  }

  /** Includes the writes after the last backup. */
  @Test
  void aDeletedVolumeIsRecovered() throws Exception {
    Path files = files("last");
    write(files);
    Files.delete(group.directory().resolve("servers/s0/storage/volumes/vol0/data"));
    group.kill("s0");
    JsonNode finding = awaitFinding();
    assertThat(finding.path("kind").asText()).isEqualTo("storage-lost");
    assertThat(finding.path("next").asText()).isEqualTo("backstay restore vol0 --in-place");
    restore();
    assertHas(files);
    assertProtected();
  }

  private JsonNode awaitFinding() throws InterruptedException {
    while (true) {
      LiveGroup.CommandResult answer = group.backstay("doctor", "vol0");
      JsonNode finding = answer.json().path("findings").path(0);
      if (finding.path("kind").asText().startsWith("storage-l")) return finding;
      Env.system().sleep(LiveGroup.QUERY_INTERVAL);
    }
  }

  @Test
  void aMistakeIsRolledBackAndSoIsTheRollback() throws Exception {
    Path right = files("right");
    write(right);
    group.runChecked("snapshot", "take", "vol0", "--label", "right");
    Path wrong = files("wrong");
    write(wrong);
    fitting(
        "restore-in-place-dry-run",
        group.runChecked("restore", "vol0", "--in-place", "--dry-run", "--label", "right"));
    JsonNode restored = restore("--label", "right");
    assertHas(right);
    assertProtected();
    restore("--gid", restored.path("formerGid").asText());
    assertHas(wrong);
    assertProtected();
  }
}
