package io.backstay.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.cli.LiveGroup;
import io.backstay.platform.Env;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Small files of a group are lost or damaged, as in the table of docs/recovery.md, and the process
 * that needs them dies. {@code recover run} then repairs everything.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(value = 10, unit = TimeUnit.MINUTES)
@Tag("kill")
class SmallFilesIT {
  @AutoClose private LiveGroup group;

  @BeforeAll
  void start(@TempDir Path directory) throws IOException, InterruptedException {
    group = LiveGroup.create(directory.resolve("group"));
    group.runChecked("volume", "add", "vol0", "--kind", "logged", "--size", "16M");
    group.runChecked("backup", "full", "vol0");
    while (!Files.exists(at("servers/a0/recovery.kit"))
        || !Files.exists(at("servers/a0/catalog-copy")))
      Env.system().sleep(LiveGroup.QUERY_INTERVAL);
  }

  private Path at(String name) {
    return group.directory().resolve(name);
  }

  private void recovered(String what) throws IOException, InterruptedException {
    JsonNode done = group.runChecked("recover", "run", "--yes");
    System.out.println(what + ": " + done.path("steps"));
    LiveGroup.CommandResult doctor = group.backstay("doctor");
    assertThat(doctor.exitCode()).as("%s: %s", what, doctor).isZero();
    assertThat(group.runChecked("volume", "list").toString()).as(what).contains("vol0");
  }

  @Test
  void groupAndServerFilesAreRestored() throws Exception {
    for (String name :
        List.of(
            "servers/a0/identity", "configs/a0.json", "certs/a0.key", "servers/a0/catalog-copy")) {
      Files.write(at(name), new byte[0]);
      group.kill("a0");
      recovered(name);
    }
    for (String name : List.of("group.json", "operator/operator.key", "ca/ca.crt")) {
      Files.write(at(name), new byte[0]);
      recovered(name);
    }
  }

  @Test
  void aCatalogWithoutSnapshotsStartsFromAnotherServersCopy() throws Exception {
    group.kill("c0"); // The next log has no entries.
    group.runChecked("up");
    try (Stream<Path> files = Files.list(at("servers/c0/catalog"))) {
      for (Path file : files.filter(path -> path.toString().contains("snapshot")).toList())
        Files.delete(file);
    }
    group.kill("c0");
    recovered("snapshots of the catalog");
  }

  @Test
  void aDamagedTemporalDatabaseIsReplaced() throws Throwable {
    Path database = at("temporal/state.db");
    byte[] content = Files.readAllBytes(database);
    Arrays.fill(content, 0, 65536, (byte) 7);
    group.withoutRestarts(() -> {
      group.kill("temporal");
      // A kill during a transaction leaves a journal, from which SQLite would restore some pages.
      Files.deleteIfExists(at("temporal/state.db-journal"));
      Files.write(database, content);
    });
    recovered("database of Temporal");
    assertThat(at("temporal/damaged-0.db")).hasBinaryContent(content);
    group.runChecked("verify", "vol0");
  }
}
