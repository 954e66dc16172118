package io.backstay.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.backstay.cli.LiveGroup;
import io.backstay.fake.Prerequisites;
import io.backstay.host.group.GroupLayout;
import io.backstay.host.group.GroupSetup;
import io.backstay.host.group.GroupStartOptions;
import io.backstay.platform.Env;
import io.backstay.wire.Cbor;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/**
 * Another program answers at the archive's address, or uses its name. The servers refuse it and
 * report the reason, nothing hangs, and everything resumes when the real archive returns (rules K1,
 * K5).
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Execution(ExecutionMode.CONCURRENT)
@Tag("kill")
class ImpostorServerIT {
  private static final int MEBIBYTES = 16;

  private Path directory;
  @AutoClose private LiveGroup group;
  private int impostors;

  @BeforeAll
  void start(@TempDir Path made) throws IOException, InterruptedException {
    directory = made;
    group = LiveGroup.create(directory.resolve("group"));
  }

  /** A configuration for a server at the archive's address, with a directory of its own. */
  private ObjectNode atTheArchivesAddress(Path configuration) throws IOException {
    ObjectNode config = (ObjectNode) Cbor.jsonMapper().readTree(configuration.toFile());
    JsonNode archive = Cbor.jsonMapper().readTree(configuration("a0").toFile());
    config.put("listen", archive.path("listen").asText());
    config.put("directory", directory.resolve("stranger" + impostors++).toString());
    config.putNull("metricsListen");
    return config;
  }

  private Path configuration(String server) {
    return group.directory().resolve("configs").resolve(server + ".json");
  }

  private GroupLayout otherGroup() throws Exception {
    GroupLayout other = new GroupLayout(directory.resolve("other"));
    new GroupSetup(other, Env.system()).createOrUpdateFiles(GroupStartOptions.DEFAULT);
    return other;
  }

  @Test
  @Execution(ExecutionMode.SAME_THREAD)
  void theArchiveOfAnotherGroupGetsNothingRuleK1() throws Exception {
    ObjectNode config = atTheArchivesAddress(otherGroup().serverConfigFile("a0"));
    assertRefused("vol0", config, "certificate");
  }

  @Test
  @Execution(ExecutionMode.SAME_THREAD)
  void aServerWithAnotherServersCertificateIsNotAcceptedAsTheArchiveRuleK5() throws Exception {
    ObjectNode config = atTheArchivesAddress(configuration("a0"));
    JsonNode storage = Cbor.jsonMapper().readTree(configuration("s0").toFile());
    config.set("certificateFile", storage.path("certificateFile"));
    config.set("keyFile", storage.path("keyFile"));
    assertRefused("vol1", config, "it is s0, a storage");
  }

  private void assertRefused(String volume, ObjectNode impostorConfig, String reason)
      throws Exception {
    Path source = SeededVolumes.create(directory.resolve(volume + ".img"), MEBIBYTES, impostors);
    group.runChecked("volume", "add", volume, "--kind", "plain", "--device", source.toString());
    long supervisor = group.runChecked("status").path("supervisor").path("pid").asLong();
    // A server also keeps the identity of its directory next to its configuration.
    Path own = Files.createDirectory(directory.resolve("stranger-of-" + volume));
    Path file = Files.writeString(own.resolve("a0.json"), impostorConfig.toString());
    LiveGroup.signal("STOP", supervisor); // The supervisor would restart the real server.
    LiveGroup.RunningCommand impostor = null;
    LiveGroup.RunningCommand backup;
    try {
      group.kill("a0");
      impostor = group.start("server", "run", "--config", file.toString());
      backup = group.start("backup", "full", volume);

      JsonNode waiting = group.awaitWaitReason("full-backup/" + volume, reason);
      assertThat(waiting.path("waiting").toString()).contains("a0");
      JsonNode seen = archive();
      assertThat(seen.path("state").asText()).isNotEqualTo("UP");
      assertThat(seen.path("error").asText()).contains(reason);
      assertThat(Path.of(impostorConfig.path("directory").asText(), "archive", "volumes", volume))
          .doesNotExist();
    } finally {
      if (impostor != null) {
        impostor.process().destroyForcibly();
        assertThat(impostor.process().waitFor(1, TimeUnit.MINUTES)).isTrue();
      }
      LiveGroup.signal("CONT", supervisor);
    }
    assertThat(backup.await().exitCode()).isZero();
    SeededVolumes.assertRestores(group, volume, source);
  }

  /**
   * Knowing the program and all addresses must not be enough to connect without a key, because
   * Temporal's tasks would run as root.
   */
  @Test
  @Execution(ExecutionMode.SAME_THREAD)
  void anotherUserOnThisHostCannotAccessTemporalRuleU1() throws Exception {
    Prerequisites.requireRoot();
    Path program = directory.resolve("temporal");
    Files.copy(Path.of(System.getenv("BACKSTAY_TEMPORAL")), program);
    for (Path open : List.of(directory, program))
      Files.setPosixFilePermissions(open, PosixFilePermissions.fromString("rwxr-xr-x"));
    JsonNode temporal = group.runChecked("status").path("temporal");
    String address = temporal.path("address").asText();
    String operator = group.directory().resolve("operator/operator").toString();

    assertThat(asNobody(program.toString(), "workflow", "list", "--address", address))
        .doesNotContain("exit 0");
    assertThat(
            asNobody(
                program.toString(),
                "workflow",
                "list",
                "--address",
                address,
                "--tls-cert-path",
                operator + ".crt",
                "--tls-key-path",
                operator + ".key"))
        .contains("permission denied")
        .doesNotContain("exit 0");
    String ui = temporal.path("uiUrl").asText();
    assertThat(asNobody("cat", "/proc/%d/cmdline".formatted(temporal.path("pid").asLong())))
        .contains("exit 0")
        .doesNotContain(ui.substring(ui.lastIndexOf('/') + 1));
  }

  private static String asNobody(String... command) throws IOException, InterruptedException {
    List<String> line = new ArrayList<>(List.of("setpriv", "--reuid=65534", "--regid=65534"));
    line.add("--clear-groups");
    line.addAll(List.of(command));
    ProcessBuilder builder = new ProcessBuilder(line).redirectErrorStream(true);
    builder.environment().put("HOME", "/nonexistent");
    Process process = builder.start();
    process.getOutputStream().close();
    String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    return "%s%nexit %d".formatted(output, process.waitFor());
  }

  private JsonNode archive() throws IOException, InterruptedException {
    for (JsonNode server : group.backstay("status").json().path("servers")) {
      if (server.path("name").asText().equals("a0")) return server;
    }
    throw new AssertionError("status shows no archive");
  }

  @Test
  @Execution(ExecutionMode.SAME_THREAD)
  void aCallerWithAnotherGroupsCertificateGetsNoAnswerRuleK5() throws Exception {
    Path asking = Files.createDirectories(directory.resolve("asking"));
    Files.copy(group.directory().resolve("group.json"), asking.resolve("group.json"));
    GroupLayout other = new GroupLayout(directory.resolve("asking-other"));
    new GroupSetup(other, Env.system()).createOrUpdateFiles(GroupStartOptions.DEFAULT);
    Files.move(other.operatorDirectory(), asking.resolve("operator"));
    Files.move(other.caDirectory(), asking.resolve("ca"));

    LiveGroup.CommandResult status = group.backstay("status", "--dir", asking.toString());

    assertThat(status.exitCode()).as(status.toString()).isEqualTo(3);
    for (JsonNode server : status.json().path("servers")) {
      assertThat(server.path("state").asText()).isNotEqualTo("UP");
      assertThat(server.path("error").asText()).contains("certificate");
    }
    assertThat(Files.readString(group.directory().resolve("logs/c0.log")))
        .as("the catalog is asked first")
        .contains("closed: it refused the connection");
  }
}
