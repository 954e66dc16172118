package io.backstay.cli;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.MethodOrderer.OrderAnnotation;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.fake.Await;
import io.backstay.fake.Prerequisites;
import io.backstay.host.group.GroupConfigFile;
import io.backstay.host.group.GroupLayout;
import io.backstay.host.group.ProcessLauncher;
import io.backstay.model.Role;
import io.backstay.pki.CertificateAuthority;
import io.backstay.pki.FixedClockEnv;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;
import java.util.stream.Collectors;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.io.TempDir;

/** Tests rule K8 with real processes. One group is used for all tests, in this order. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@TestMethodOrder(OrderAnnotation.class)
class UpAndDownIT {
  @TempDir static Path directory;
  @AutoClose private LiveGroup group;

  @BeforeAll
  void begin() {
    Prerequisites.requireTemporal();
    group = new LiveGroup(directory.resolve("group"));
  }

  private TreeMap<String, Long> pids() {
    JsonNode status = group.status();
    return LiveGroup.processNames().stream()
        .collect(
            Collectors.toMap(
                name -> name, name -> LiveGroup.pid(status, name), (a, b) -> b, TreeMap::new));
  }

  private void assertAllUp() {
    JsonNode status = group.status();
    assertThat(LiveGroup.processNames())
        .allSatisfy(name -> assertThat(LiveGroup.state(status, name)).as(name).isEqualTo("UP"));
  }

  @Test
  @Order(1)
  @Tag("kill")
  void aLauncherKilledDuringUpDoesNotBlockTheNextUp() throws Exception {
    List<String> command = new ArrayList<>(ProcessLauncher.fromCurrentProcess().baseCommand());
    command.addAll(List.of("up", "--gateways", "0", "--dir", group.directory().toString()));
    command.addAll(List.of("--while", Long.toString(ProcessHandle.current().pid())));
    Process up =
        new ProcessBuilder(command)
            .redirectErrorStream(true)
            .redirectOutput(directory.resolve("first-up.out").toFile())
            .start();
    Path supervisor = group.layout().processIdentityFile("supervisor");
    Await.until("the supervisor is there", () -> Files.exists(supervisor) || !up.isAlive());
    up.destroyForcibly();
    up.waitFor();
    assertThat(supervisor).exists();

    JsonNode status = group.up();
    assertThat(LiveGroup.processNames())
        .allSatisfy(name -> assertThat(LiveGroup.state(status, name)).as(name).isEqualTo("UP"));
  }

  @Test
  @Order(1)
  @Tag("kill")
  void upRefusesWithoutATemporalServerAndSaysWhatToDo() throws Exception {
    List<String> command = new ArrayList<>(ProcessLauncher.fromCurrentProcess().baseCommand());
    command.addAll(List.of("up", "-o", "json", "--dir", directory.resolve("none").toString()));
    ProcessBuilder builder = new ProcessBuilder(command).redirectErrorStream(true);
    builder.environment().put("BACKSTAY_TEMPORAL", directory.resolve("no-such").toString());
    Process up = builder.start();
    String output = new String(up.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    assertThat(up.waitFor()).as("rule K8: %s", output).isEqualTo(8);
    assertThat(output).contains("\"code\":\"unreachable\"", "--temporal HOST:PORT");
  }

  @Test
  @Order(2)
  void aSecondUpChangesNothing() throws Exception {
    group.up();
    TreeMap<String, Long> before = pids();
    String file = Files.readString(group.layout().groupFile());
    group.up();
    assertThat(pids()).isEqualTo(before);
    assertThat(group.layout().groupFile()).hasContent(file);
  }

  @Test
  @Order(3)
  void aServerThatDiesIsRestarted() throws Exception {
    TreeMap<String, Long> before = pids();
    group.kill("a0");
    Await.until("a0 is back", () -> LiveGroup.state(group.status(), "a0").equals("UP"));
    TreeMap<String, Long> after = pids();
    assertThat(after.remove("a0")).isNotEqualTo(before.remove("a0"));
    assertThat(after).isEqualTo(before);
  }

  @Test
  @Order(4)
  @Tag("kill")
  void serversOutliveTheSupervisorAndAreAdoptedByTheNextOne() throws Exception {
    group.up();
    TreeMap<String, Long> before = pids();
    group.kill("supervisor");
    JsonNode status = group.status();
    assertThat(LiveGroup.state(status, "supervisor")).isEqualTo("DOWN");
    assertThat(LiveGroup.state(status, "s0")).isEqualTo("UP");

    group.up();
    TreeMap<String, Long> after = pids();
    assertThat(after.remove("supervisor")).isNotEqualTo(before.remove("supervisor"));
    assertThat(after).as("rule K8: the living ones are adopted").isEqualTo(before);

    group.kill("w0");
    Await.until("w0 is back", () -> LiveGroup.state(group.status(), "w0").equals("UP"));
  }

  @Test
  @Order(5)
  void anUnreachableServerIsShownAsUnknownSinceItsLastAnswer() throws Exception {
    long pid = pids().get("a0");
    LiveGroup.signal("STOP", pid);
    JsonNode status;
    try {
      status = group.status();
    } finally {
      LiveGroup.signal("CONT", pid);
    }
    assertThat(LiveGroup.state(status, "a0")).isEqualTo("UNKNOWN");
    for (JsonNode server : status.path("servers")) {
      boolean stopped = server.path("name").asText().equals("a0");
      assertThat(server.path("since").isTextual()).as("%s", server).isEqualTo(stopped);
    }
    Await.until("a0 answers again", () -> LiveGroup.state(group.status(), "a0").equals("UP"));
  }

  @Test
  @Order(6)
  @Tag("kill")
  void anExpiredCertificateIsRenewedByTheSupervisorAndUsedWithoutARestart() throws Exception {
    group.up();
    TreeMap<String, Long> before = pids();
    expire("s0", Role.STORAGE);
    Await.until("nobody believes s0", () -> state("s0").equals("UNKNOWN"));

    group.kill("supervisor");
    List<String> command = new ArrayList<>(ProcessLauncher.fromCurrentProcess().baseCommand());
    command.addAll(List.of("server", "supervise", "--dir", group.directory().toString()));
    command.addAll(List.of("--while", Long.toString(ProcessHandle.current().pid())));
    new ProcessBuilder(command)
        .redirectErrorStream(true)
        .redirectOutput(directory.resolve("supervisor.out").toFile())
        .start();

    Await.until("s0 serves again", () -> state("s0").equals("UP"));
    for (JsonNode server : group.status().path("servers")) {
      assertThat(server.path("certificateDaysLeft").asLong()).as("rule K5").isBetween(363L, 366L);
    }
    TreeMap<String, Long> after = pids();
    assertThat(after.remove("supervisor")).isNotEqualTo(before.remove("supervisor"));
    assertThat(after).isEqualTo(before);
  }

  @Test
  @Order(10)
  @Tag("kill")
  void aCatalogWhoseDirectoryIsLostIsNotReinitialized() throws Exception {
    group.up();
    assertThat(group.backstay("down").successJson("down").path("stillRunning")).isEmpty();
    Path kept = group.layout().serverDirectory("c0").resolve("catalog");
    Path movedTo = directory.resolve("aside");
    Files.move(kept, movedTo);

    LiveGroup.CommandResult up = group.backstay("up");
    assertThat(up.exitCode()).as("rule K1: %s", up.err()).isNotZero();
    assertThat(up.error().path("message").asText()).contains("catalog", "is missing");
    assertThat(up.error().path("next").asText()).contains("backstay up --replace c0");
    assertThat(kept).doesNotExist();
    assertThat(group.group().isRunning(GroupConfigFile.read(group.layout()))).isFalse();

    Files.move(movedTo, kept);
    group.up();
    assertAllUp();
  }

  /** Backdates the files, as if nothing had been renewed for a year. */
  private void expire(String name, Role role) throws Exception {
    GroupLayout layout = group.layout();
    Instant longAgo = Instant.now().minus(Duration.ofDays(366));
    CertificateAuthority.open(
            layout.caDirectory(), group.status().path("group").asText(), new FixedClockEnv(longAgo))
        .issue(name, role, layout.certificatesDirectory());
  }

  private String state(String server) {
    return LiveGroup.state(group.status(), server);
  }

  @Test
  @Order(7)
  @Tag("kill")
  void aGroupThatWasStartedForAnotherProcessStopsWithIt() throws Exception {
    Process other = new ProcessBuilder("sleep", "600").start();
    LiveGroup group = new LiveGroup(directory.resolve("its"));
    group
        .backstay("up", "--gateways", "0", "--while", Long.toString(other.pid()))
        .successJson("status");
    other.destroyForcibly();
    Await.until(
        "all are gone",
        () -> {
          JsonNode status = group.status();
          return LiveGroup.processNames().stream()
              .allMatch(name -> LiveGroup.state(status, name).equals("DOWN"));
        });
  }

  @Test
  @Order(8)
  @Tag("kill")
  void anotherGroupOnTheSameHostIsNotTouched() throws Exception {
    group.up();
    TreeMap<String, Long> before = pids();
    try (LiveGroup other = new LiveGroup(directory.resolve("other"))) {
      other.up();
      JsonNode down = other.backstay("down").successJson("down");
      assertThat(down.path("stillRunning")).isEmpty();
    }
    assertAllUp();
    assertThat(pids()).isEqualTo(before);
  }

  /** Rule K8: the old supervisor did not know the new server. */
  @Test
  @Order(8)
  @Tag("kill")
  void aRunningGroupGetsAnotherProxyAndKeepsItAlive() throws Exception {
    group.up();
    TreeMap<String, Long> before = pids();
    JsonNode status = group.up("--proxies", "2");
    assertThat(LiveGroup.state(status, "p1")).isEqualTo("UP");
    TreeMap<String, Long> after = pids();
    assertThat(after.remove("supervisor")).isNotEqualTo(before.remove("supervisor"));
    assertThat(after).isEqualTo(before);

    group.kill("p1");
    Await.until("p1 is back", () -> state("p1").equals("UP"));
    assertThat(group.backstay("up", "--proxies", "1").exitCode())
        .as("it takes none away")
        .isEqualTo(4);
  }

  @Test
  @Order(9)
  @Tag("kill")
  void downStopsEverythingAndUpBringsTheSameGroupBack() {
    group.up();
    String id = group.status().path("group").asText();
    String address = group.status().path("servers").path(0).path("address").asText();
    assertThat(group.backstay("down").successJson("down").path("stillRunning")).isEmpty();
    JsonNode down = group.status();
    assertThat(LiveGroup.processNames())
        .allSatisfy(name -> assertThat(LiveGroup.state(down, name)).as(name).isEqualTo("DOWN"));
    assertThat(group.backstay("status").exitCode()).isEqualTo(8);
    assertThat(group.backstay("run", "list").exitCode()).as("not 'no runs'").isEqualTo(8);
    assertThat(group.backstay("down").successJson("down").path("stillRunning"))
        .as("down again is no error")
        .isEmpty();

    JsonNode up = group.up();
    assertThat(up.path("group").asText()).isEqualTo(id);
    assertThat(up.path("servers").path(0).path("address").asText()).isEqualTo(address);
    assertAllUp();
  }
}
