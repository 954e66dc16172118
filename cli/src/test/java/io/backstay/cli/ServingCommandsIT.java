package io.backstay.cli;

import static java.time.temporal.ChronoUnit.DAYS;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.backstay.fake.Await;
import io.backstay.fake.FreePorts;
import io.backstay.fake.Prerequisites;
import io.backstay.fake.SchemaValidator;
import io.backstay.gateway.api.ApiRoutes;
import io.backstay.gateway.http.Route;
import io.backstay.host.group.GroupConfigFile;
import io.backstay.nbd.NbdClient;
import io.backstay.nbd.RawClient;
import io.backstay.wire.Cbor;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.function.Function;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;

/**
 * Runs the commands of a logged volume against real processes. Answers must match their schemas.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class ServingCommandsIT {
  private static final long MIB = 1 << 20;

  @TempDir static Path directory;
  @AutoClose private LiveGroup group;

  @BeforeAll
  void begin() {
    Prerequisites.requireTemporal();
    group = new LiveGroup(directory.resolve("group"));
    group.up();
  }

  private void add(String volume, String... more) {
    List<String> line = new ArrayList<>(List.of("volume", "add", volume, "--kind", "logged"));
    line.addAll(List.of("--log-size", "64M", "--tail-size", "8M", "--on-log-full", "block"));
    line.addAll(List.of(more));
    group.backstay(line.toArray(String[]::new)).successJson("volume-add");
  }

  private JsonNode volume(String name) {
    return group.backstay("volume", "show", name).successJson("volume-show").path("volume");
  }

  /** Rules M2 and K5. */
  @Test
  void aLoggedVolumeIsServedStoppedStartedAndReset() {
    add("vol1", "--size", "32M");
    assertThat(volume("vol1").path("log").path("protectedNow").asBoolean()).isFalse();
    group.backstay("volume", "list").successJson("volume-list");

    LiveGroup.CommandResult refused =
        group.backstay("snapshot", "take", "vol1", "--label", "early");
    assertThat(refused.exitCode()).isEqualTo(4);
    assertThat(refused.error().path("code").asText()).isEqualTo("not-protected");

    JsonNode stopped = group.backstay("volume", "stop", "vol1").successJson("volume-serving");
    assertThat(stopped.path("state").asText()).isEqualTo("STOPPED");
    assertThat(group.backstay("volume", "stop", "nothing").exitCode()).isEqualTo(6);
    assertThat(group.backstay("volume", "resize", "vol1", "--size", "64M").exitCode()).isEqualTo(4);
    JsonNode started = group.backstay("volume", "start", "vol1").successJson("volume-serving");
    assertThat(started.path("nbdUri").asText()).startsWith("nbd+unix:");

    JsonNode set = set("vol1", "--compression", "zstd:3", "--cut-interval", "30s");
    assertThat(set.path("changes")).hasSize(2);
    assertThat(set.path("changes").path(0).path("from").asText()).isEqualTo("zstd:1");
    assertThat(set("vol1", "--compression", "zstd:3").path("changes")).isEmpty();
    assertThat(group.backstay("volume", "set", "vol1", "--proxy", "p7").exitCode()).isEqualTo(6);
    assertThat(group.backstay("volume", "set", "vol1", "--compression", "zip").exitCode())
        .isEqualTo(2);
    assertThat(group.backstay("volume", "set", "vol1").exitCode()).isEqualTo(2);
    JsonNode shown = group.backstay("volume", "show", "vol1").successJson("volume-show");
    assertThat(shown.path("settings").path("compression").asText()).isEqualTo("zstd:3");
    assertThat(shown.path("settings").path("cutSeconds").asInt()).isEqualTo(30);

    assertThat(group.backstay("volume", "reset", "vol1").exitCode()).isEqualTo(12);
    JsonNode reset =
        group.backstay("volume", "reset", "vol1", "--yes").successJson("volume-serving");
    assertThat(reset.path("session").asInt()).isEqualTo(1);
    group.backstay("volume", "accept-loss", "vol1", "--yes").successJson("volume-serving");
  }

  /** Rule K5. */
  @Test
  @Tag("system")
  void aClientGetsACertificateForItsVolumesOnly() throws Exception {
    add("vol4", "--size", "16M");
    String to = directory.resolve("db 1").toString();
    String[] command = {
      "volume", "certificate", "vol4", "--name", "db1", "--to", to, "--days", "30"
    };
    JsonNode made = group.backstay(command).successJson("volume-certificate");
    assertThat(made.path("volumes").path(0).path("volume").asText()).isEqualTo("vol4");
    assertThat(made.path("volumes").path(0).path("nbdUri").isNull()).isTrue();
    assertThat(Instant.parse(made.path("validUntil").asText()))
        .isBetween(Instant.now().plus(29, DAYS), Instant.now().plus(30, DAYS));
    byte[] first = Files.readAllBytes(Path.of(made.path("certificateFile").asText()));

    serveOverTls();
    JsonNode renewed = group.backstay(command).successJson("volume-certificate");
    assertThat(Files.readAllBytes(Path.of(made.path("certificateFile").asText())))
        .isNotEqualTo(first);
    String uri = renewed.path("volumes").path(0).path("nbdUri").asText();
    Await.until("it is served over TLS", () -> nbdinfo(uri) == 0);
    add("vol6", "--size", "16M");
    assertThat(nbdinfo(uri.replace("vol4", "vol6"))).isNotZero();

    command[4] = "db2";
    LiveGroup.CommandResult taken = group.backstay(command);
    assertThat(taken.exitCode()).isEqualTo(4);
    assertThat(taken.error().path("code").asText()).isEqualTo("not-empty");
    command[2] = "nothing";
    assertThat(group.backstay(command).exitCode()).isEqualTo(6);
    command[8] = "366";
    assertThat(group.backstay(command).exitCode()).isEqualTo(2);
  }

  /** Listens on all addresses, which requires TLS. */
  private void serveOverTls() throws IOException, InterruptedException {
    Path file = group.layout().serverConfigFile("s0");
    ObjectNode config = (ObjectNode) Cbor.jsonMapper().readTree(file.toFile());
    int port = FreePorts.next();
    Files.writeString(file, config.put("nbdListen", "0.0.0.0:" + port).toString());
    group.up(); // This adds the host name to the storage's certificate.
    group.killAndAwaitNext("s0");
    group.up();
  }

  private static int nbdinfo(String uri) {
    try {
      return new ProcessBuilder("timeout", "20", "nbdinfo", uri)
          .redirectOutput(ProcessBuilder.Redirect.DISCARD)
          .redirectError(ProcessBuilder.Redirect.DISCARD)
          .start()
          .waitFor();
    } catch (IOException | InterruptedException e) {
      throw new AssertionError(e);
    }
  }

  private RawClient connect(String volume) throws IOException {
    String uri = volume(volume).path("nbdUri").asText();
    return RawClient.openSimple(NbdClient.parseExportName(uri), NbdClient.parseSocketAddress(uri));
  }

  /** A line of the metrics, as Prometheus reads them. */
  private static String metric(String name, String tag, String value) {
    return "backstay_nbd_%s\\{.*%s.*volume=\"vol2\".*\\} %s".formatted(name, tag, value);
  }

  private static String get(HttpRequest.Builder request) {
    try (HttpClient http = HttpClient.newHttpClient()) {
      return http.send(request.build(), HttpResponse.BodyHandlers.ofString()).body();
    } catch (IOException | InterruptedException e) {
      throw new AssertionError(e);
    }
  }

  /** Rules W7 and W8. One test, because the backup takes most of the time. */
  @Test
  void theMetricsAndTheApiMatchTheirDescriptions() throws Exception {
    group.up("--gateways", "1");
    add("seen", "--size", "16M");
    group.runChecked("backup", "full", "seen");
    try (RawClient client = connect("seen")) {
      client.writeAndWait(0, new byte[512]);
    }
    // Otherwise the scrub's metrics would appear only after ten minutes.
    group.runChecked("verify", "seen", "--full");
    group.runChecked("verify", "seen", "--source");
    group.addDirectoryBucket("usb", directory);
    group.runChecked("replicate", "seen", "--to", "usb");
    MonitoringFiles.assertExposedBy(group::metrics);

    String token =
        group
            .backstay("group", "token", "add")
            .successJson("group-token-add")
            .path("token")
            .asText();
    String origin = GroupConfigFile.read(group.layout()).consoles().get("g0").origin();
    Function<String, String> api =
        path ->
            get(
                HttpRequest.newBuilder(URI.create(origin + Route.PREFIX + path))
                    .header("Authorization", "Bearer " + token));
    Await.until("the next survey", () -> api.apply("/volumes").contains("\"seen\""));
    for (Route route : ApiRoutes.ROUTES) {
      if (route.access() != Route.RequiredAccess.SEE
          || route.result().contains("/")
          || route.parameters().stream().anyMatch(Route.Parameter::required)) continue;
      JsonNode answer =
          Cbor.jsonMapper().readTree(api.apply(route.path().replace("{volume}", "seen")));
      assertThat(SchemaValidator.of(route.result()).violations(answer))
          .as("%s: %s", route.path(), answer)
          .isEmpty();
    }

    JsonNode first =
        Cbor.jsonMapper().readTree(api.apply("/volumes/seen/points?after=-1&limit=1")).get(0);
    String at = first.path("time").asText();
    JsonNode chosen = Cbor.jsonMapper().readTree(api.apply("/volumes/seen/point?at=" + at));
    JsonNode restored =
        group.runChecked(
            "restore",
            "seen",
            "--at",
            at,
            "--to",
            directory.resolve("seen").toString(),
            "--dry-run");
    assertThat(chosen.at("/point/gid"))
        .isEqualTo(first.get("gid"))
        .isEqualTo(restored.findValue("gid"));
  }

  private JsonNode set(String volume, String... settings) {
    List<String> line = new ArrayList<>(List.of("volume", "set", volume));
    line.addAll(List.of(settings));
    return group.backstay(line.toArray(String[]::new)).successJson("volume-set");
  }

  private JsonNode resize(String volume, String size) {
    return group.backstay("volume", "resize", volume, "--size", size).successJson("volume-resize");
  }

  private String resizeError(String volume, String size) {
    LiveGroup.CommandResult refused = group.backstay("volume", "resize", volume, "--size", size);
    assertThat(refused.exitCode()).isEqualTo(4);
    return refused.error().path("code").asText();
  }

  /** Rules L1 and L9. */
  @Test
  @Tag("system")
  void aVolumeGrowsWhileInUseAndKeepsWritesPastItsOldEnd() throws Exception {
    add("vol2", "--size", "16M");
    byte[] bytes = new byte[8192];
    new Random(5).nextBytes(bytes);
    try (RawClient before = connect("vol2")) {
      assertThat(resize("vol2", "48M").path("formerBytes").asLong()).isEqualTo(16 * MIB);
      assertThat(volume("vol2").path("sizeBytes").asLong()).isEqualTo(48 * MIB);
      before.writeAndWait(16 * MIB - 4096, bytes);
      before.writeAndWait(48 * MIB - 8192, bytes);
      assertThat(group.metrics().lines())
          .anyMatch(line -> line.matches(metric("requests_seconds_count", "kind=\"write\"", "2")))
          .anyMatch(line -> line.matches(metric("requests_seconds_bucket", "le=", "2")))
          .anyMatch(line -> line.matches(metric("transferred_bytes_total", "write", "16384.0")))
          .anyMatch(line -> line.matches(metric("connections", "", "1.0")));
      assertThat(before.read(48 * MIB - 8192, 8192)).isEqualTo(bytes);
    }
    group.kill("s0");
    Await.until("it is served again", () -> volume("vol2").hasNonNull("nbdUri"));
    assertThat(volume("vol2").path("sizeBytes").asLong()).isEqualTo(48 * MIB);
    try (RawClient after = connect("vol2")) {
      assertThat(after.read(16 * MIB - 4096, 8192)).isEqualTo(bytes);
      assertThat(after.read(48 * MIB - 8192, 8192)).isEqualTo(bytes);
    }
    assertThat(resize("vol2", "48M").path("formerBytes").asLong()).isEqualTo(48 * MIB);
    assertThat(resizeError("vol2", "32M")).isEqualTo("would-shrink");
    assertThat(group.backstay("volume", "resize", "vol2", "--size", "50000000").exitCode())
        .isEqualTo(2);
  }

  /** Rule L9. */
  @Test
  void aUserProvidedDeviceMustBeEnlargedFirst() throws Exception {
    Path data = directory.resolve("data");
    lengthen(data, 16 * MIB);
    add("vol3", "--data", data.toString());
    assertThat(resizeError("vol3", "24M")).isEqualTo("too-small");
    lengthen(data, 24 * MIB);
    try (RawClient client = connect("vol3")) {
      resize("vol3", "24M");
      client.writeAndWait(24 * MIB - 512, new byte[512]);
    }
  }

  /** Rule K8: a database does not lose its disk without confirmation. */
  @Test
  void commandsThatDisconnectClientsNameThemAndNeedYes() throws Exception {
    add("used", "--size", "16M");
    try (RawClient client = connect("used")) {
      client.writeAndWait(0, new byte[512]);
      for (List<String> line :
          List.of(
              List.of("down"),
              List.of("volume", "stop", "used"),
              List.of("server", "restart", "s0"))) {
        LiveGroup.CommandResult commandResult = group.backstay(line.toArray(String[]::new));
        assertThat(commandResult.exitCode()).as("%s", line).isEqualTo(7);
        assertThat(commandResult.error().path("found").asText())
            .contains("used is in use by java (pid " + ProcessHandle.current().pid());
      }
      JsonNode deletion =
          group
              .backstay("volume", "delete", "used", "--dry-run")
              .successJson("volume-delete-dry-run");
      assertThat(deletion.at("/obstacles/0/code").asText()).isEqualTo("in-use");
      client.writeAndWait(0, new byte[512]);
      group.backstay("volume", "stop", "used", "--yes").successJson("volume-serving");
      assertThatThrownBy(() -> client.writeAndWait(0, new byte[512]))
          .isInstanceOf(IOException.class);
    }
  }

  /** After an upgrade: rule K8. */
  @Test
  void aRestartedServerIsServingWhenTheCommandReturns() {
    long before = LiveGroup.pid(group.status(), "a0");
    JsonNode restarted =
        group.backstay("server", "restart", "a0", "--yes").successJson("server-restart");
    assertThat(restarted.path("servers").path(0).asText()).isEqualTo("a0");
    JsonNode after = group.status();
    assertThat(LiveGroup.state(after, "a0")).isEqualTo("UP");
    assertThat(LiveGroup.pid(after, "a0")).isNotEqualTo(before);
  }

  /** Rule U3: approving a recovery also approves the restore that it starts. */
  @Test
  @Tag("system")
  void aDeletedVolumeIsRecoveredAfterOneApproval() throws Exception {
    add("vol5", "--size", "8M");
    group.backstay("backup", "full", "vol5").successJson("backup-full");
    Files.delete(group.directory().resolve("servers/s0/storage/volumes/vol5/data"));
    group.backstay("server", "restart", "s0", "--yes").successJson("server-restart");
    group.backstay("recover", "run", "vol5", "--yes").successJson("recover-run");
    assertThat(volume("vol5").path("nbdUri").asText()).startsWith("nbd+unix:");
  }

  @Test
  @Tag("system")
  void aWaitingRecoveryCanBeRejectedOrApproved() throws Exception {
    add("asking", "--size", "8M");
    group.backstay("backup", "asking").successJson("backup-full");
    group.backstay("backup", "asking").successJson("snapshot-take");
    // A running server would rescue the deleted file.
    LiveGroup.signal("STOP", group.pid("s0"));
    Files.delete(group.directory().resolve("servers/s0/storage/volumes/asking/data"));
    group.killAndAwaitNext("s0");
    Await.until(
        "the loss is found",
        () -> group.backstay("doctor", "asking").out().contains("storage-lost"));

    String id = startWaitingRecovery("asking");
    group.backstay("run", "reject", id).successJson("run-answer");
    assertThat(group.backstay("run", "wait", id).exitCode()).isNotZero();
    assertThat(group.backstay("run", "reject", id).exitCode()).as("nothing waits").isEqualTo(6);

    id = startWaitingRecovery("asking");
    assertThat(group.backstay("run", "approve", id).exitCode()).as("not confirmed").isEqualTo(12);
    group.backstay("run", "approve", id, "--yes").successJson("run-answer");
    group.runChecked("run", "wait", id);
    assertThat(volume("asking").path("nbdUri").asText()).startsWith("nbd+unix:");
  }

  private String startWaitingRecovery(String volume) {
    Await.until(
        "no earlier recovery is open",
        () ->
            !group
                .runChecked("run", "list", "--open")
                .findValuesAsText("type")
                .contains("RecoverGroup"));
    group.backstay("recover", "run", volume, "--detach");
    String[] list = {"run", "list", "--waiting", "--volume", volume};
    Await.until("the recovery asks", () -> !group.runChecked(list).isEmpty());
    return group.backstay(list).successJson("run-list-waiting").at("/0/id").asText();
  }

  /** Rule U13: the points, the data and the log backup are all recovered. */
  @Test
  @Tag("system")
  void aDeletedVolumeIsServedAgainWithItsData() throws Exception {
    add("vol13", "--size", "8M");
    byte[] written = new byte[4096];
    Arrays.fill(written, (byte) 6);
    group.backstay("backup", "full", "vol13").successJson("backup-full");
    try (RawClient client = connect("vol13")) {
      client.writeAndWait(MIB, written);
    }
    group
        .backstay("volume", "delete", "vol13", "--delete-data", "--yes")
        .successJson("volume-delete");
    JsonNode back = group.backstay("volume", "undelete", "vol13").successJson("volume-undelete");
    assertThat(back.has("error")).as("%s", back).isFalse();
    try (RawClient client = connect("vol13")) {
      assertThat(client.read(MIB, written.length)).isEqualTo(written);
    }
    group.backstay("recover", "run", "vol13", "--yes").successJson("recover-run");
    assertThat(volume("vol13").path("protection").asText()).isEqualTo("CONTINUOUS");
  }

  private static void lengthen(Path file, long bytes) throws IOException {
    try (RandomAccessFile open = new RandomAccessFile(file.toFile(), "rw")) {
      open.setLength(bytes);
    }
  }
}
