package io.backstay.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.cli.LiveGroup;
import io.backstay.fake.Await;
import io.backstay.host.supervisor.ProcessIdentity;
import io.backstay.host.supervisor.ProcessTable;
import io.backstay.wire.Cbor;
import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;

/** Rule G6 with real processes: an archive that is killed repeatedly, or runs out of heap. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Tag("kill")
class CrashLoopEndToEndIT {
  /** At this rate, a restore needs hours for each MiB. */
  private static final String CRAWLING = "100B/s";

  private static final int CRITICAL = 2;

  private Path directory;
  private Path source;
  private LiveGroup group;

  /** Each Java process of the group reads its options from this file when it starts. */
  private Path javaOptions;

  @BeforeAll
  void start(@TempDir Path made) throws Exception {
    directory = made;
    javaOptions = Files.writeString(directory.resolve("java-options"), "");
    String options = System.getenv().getOrDefault("BACKSTAY_JAVA_OPTS", "") + " @" + javaOptions;
    group = LiveGroup.create(directory.resolve("group"), Map.of("BACKSTAY_JAVA_OPTS", options));
    source = SeededVolumes.create(directory.resolve("vol0.img"), 16, 42);
    group.runChecked("volume", "add", "vol0", "--kind", "plain", "--device", source.toString());
    group.runChecked("backup", "full", "vol0");
  }

  @BeforeEach
  void aRestartEndsTheFinding() throws Exception {
    group.runChecked("server", "restart", "a0");
    assertThat(group.backstay("doctor").out()).doesNotContain("server-crashing");
  }

  @AfterAll
  void stop() throws Exception {
    if (group != null) group.close();
  }

  @Test
  void anArchiveThatIsKilledWheneverARestoreResumesDelaysItAndServesOtherWork() throws Exception {
    String run = startCrawlingRestore("killed");
    for (int deaths = 1; deaths <= 3; deaths++) {
      awaitWriting(run);
      crash();
    }

    group.awaitWaitReason(run, "a0 crashed 3 times in a row");
    JsonNode finding = finding();
    assertThat(finding.path("evidence").toString())
        .contains("a0 has crashed 3 times", "killed by SIGKILL");
    assertThat(group.backstay("check").exitCode()).isEqualTo(CRITICAL);
    assertThat(group.backstay("check", "vol0").exitCode()).isEqualTo(CRITICAL);
    assertThat(group.backstay("status").successJson("status").findValues("crashes")).hasSize(1);
    assertThat(metrics()).containsPattern("backstay_server_crashes\\{.*} 3");
    Path other = directory.resolve("other");
    group.runChecked("restore", "vol0", "--to", other.toString());
    SeededVolumes.assertSameBytes(source, other);

    awaitWriting(run); // Crashes alone never fail an operation.
    assertThat(group.runChecked("run", "cancel", run).path("state").asText())
        .isEqualTo("CANCELLED");
  }

  @Test
  void anArchiveOutOfHeapIsAFindingAndItsWorkCanBeCancelledWhileItIsDown() throws Exception {
    String run = startCrawlingRestore("no-heap");
    awaitWriting(run);
    group.runChecked("export", "open", "vol0", "--name", "old");
    Files.writeString(javaOptions, "-Xms7m -Xmx7m -Xmn1m");
    crash();

    JsonNode cancelled = group.backstay("run", "cancel", run).successJson("run-cancel");
    assertThat(cancelled.path("state").asText()).isEqualTo("CANCELLING");
    Await.until("the finding", () -> group.backstay("doctor").out().contains("a0 has crashed"));
    assertThat(finding().path("evidence").toString()).contains("out of memory");
    assertThat(finding().path("first").asText()).contains("BACKSTAY_HEAP");
    assertThat(group.backstay("check").exitCode()).isEqualTo(CRITICAL);

    // Without the worker, only the catalog can notify the archive of the cancellation.
    long worker = group.pid("w0");
    LiveGroup.signal("STOP", worker);
    try {
      Files.writeString(javaOptions, "");
      group.runChecked("export", "close", "vol0", "old");
      Await.until("the end of the restore", () -> states().contains("a0 ARCHIVED"));
    } finally {
      LiveGroup.signal("CONT", worker);
    }
    Await.until(
        "the end of the run", () -> group.runChecked("run", "show", run).hasNonNull("ended"));
    assertThat(group.runChecked("run", "show", run).path("state").asText()).isEqualTo("CANCELLED");
  }

  private String startCrawlingRestore(String name) {
    String target = directory.resolve(name).toString();
    return group
        .runChecked("restore", "vol0", "--to", target, "--rate-limit", CRAWLING, "--detach")
        .path("workflowId")
        .asText();
  }

  /** Waits until the restore has started and the archive's current process is working on it. */
  private void awaitWriting(String run) {
    Await.until(
        "an attempt at " + run,
        () ->
            group.backstay("run", "show", run).json().at("/progress/bytesTotal").asLong() > 0
                && group.backstay("status").json().findValuesAsText("step").contains("writing"));
  }

  /** Unlike {@link LiveGroup#kill}, this counts as a crash. */
  private void crash() {
    ProcessIdentity process = group.findProcess("a0").orElseThrow();
    ProcessHandle.of(process.pid()).orElseThrow().destroyForcibly();
    Await.until("the end of a0", () -> !ProcessTable.ofThisHost().isAlive(process));
  }

  /** The only finding about the archive. */
  private JsonNode finding() {
    List<JsonNode> findings =
        group
            .backstay("doctor")
            .json()
            .path("findings")
            .valueStream()
            .filter(finding -> finding.path("server").asText().equals("a0"))
            .filter(finding -> !finding.path("kind").asText().startsWith("disk-"))
            .toList();
    assertThat(findings)
        .extracting(finding -> finding.path("id").asText())
        .containsExactly("server-crashing/a0");
    return findings.getFirst();
  }

  private List<String> states() {
    try {
      return TransferProbe.states(group, "vol0");
    } catch (IOException e) {
      throw new AssertionError(e);
    }
  }

  private String metrics() throws IOException {
    JsonNode config = Cbor.jsonMapper().readTree(group.layout().serverConfigFile("a0").toFile());
    URI page = URI.create("http://%s/metrics".formatted(config.path("metricsListen").asText()));
    try (InputStream text = page.toURL().openStream()) {
      return new String(text.readAllBytes(), StandardCharsets.UTF_8);
    }
  }
}
