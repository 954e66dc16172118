package io.backstay.cli;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.client.connection.CommandError;
import io.backstay.fake.Await;
import io.backstay.fake.SchemaValidator;
import io.backstay.host.notify.NotifySettings;
import java.io.IOException;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * A group that is created from the example of the minimal layout (rules CF1, CF2, CF3, CF5 and
 * CF6).
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
@Execution(ExecutionMode.SAME_THREAD)
class ConfigIT {
  private static final String MINIMAL =
      SchemaValidator.root().resolve("deployment/layouts/minimal.yaml").toString();

  private Path directory;
  private LiveGroup group;

  @BeforeAll
  void start(@TempDir Path temporary) throws Exception {
    directory = temporary;
    group =
        LiveGroup.create(
            directory.resolve("group"),
            Map.of("SSL_CERT_FILE", directory.resolve("trusted.pem").toString()),
            "--config",
            MINIMAL,
            "--yes");
  }

  @AfterAll
  void stop() throws Exception {
    if (group != null) group.close();
  }

  private String write(String name, String content) throws IOException {
    return Files.writeString(directory.resolve(name), content).toString();
  }

  private void setMail(String recipients, int port, String... more) {
    group.runChecked(
        Stream.concat(
                Stream.of("notify", "set", "--mail", recipients, "--smtp", "localhost:" + port),
                Stream.of(more))
            .toArray(String[]::new));
  }

  private JsonNode export() {
    return group.backstay("config", "export").successJson("config");
  }

  @Test
  @Order(1)
  void theExampleProtectsAVolumeAndCanBeAppliedAgain() {
    assertThat(
            group
                .backstay("config", "apply", MINIMAL, "--prune")
                .successJson("config-apply")
                .path("applied"))
        .isEmpty();
    group.runChecked("backup", "db");
    assertThat(group.status().at("/volumes/0/protection").asText()).isEqualTo("CONTINUOUS");
  }

  @Test
  @Order(2)
  void applyMakesTheChangesThatDiffShowsAndItsExportChangesNothing() throws IOException {
    String file =
        write(
            "changed.yaml",
            """
            passphraseFile: %s
            buckets:
              usb: {url: %s}
            volumes:
              db:
                size: 2G
                compression: snappy
                beforeCut: sync
                retention: {a0: {keepDaily: 7}, usb: {keepLast: 3}}
              broken: {kind: plain, device: %s}
            policies:
              daily: {keep: 30d, copies: [usb]}
            """
                .formatted(
                    write("pass", "walnut orbit candle fjord"),
                    Files.createDirectory(directory.resolve("usb")),
                    directory.resolve("disk.img")));
    JsonNode before = export();
    LiveGroup.CommandResult diff = group.backstay("config", "diff", file, "--prune");
    assertThat(diff.exitCode()).isEqualTo(CommandError.EXIT_FINDINGS);
    assertThat(group.backstay("config", "apply", file).error().path("next").asText())
        .contains("--yes");
    assertThat(export()).isEqualTo(before);

    LiveGroup.CommandResult partial = group.backstay("config", "apply", file, "--prune", "--yes");
    assertThat(partial.exitCode()).isEqualTo(CommandError.EXIT_PARTIAL);
    assertThat(partial.validatedJson("config-apply").path("failed").findValuesAsText("subject"))
        .containsExactly("volumes.broken");
    assertThat(export().path("schedules")).as("nothing is pruned after a failure").hasSize(1);
    Files.write(directory.resolve("disk.img"), new byte[4096]);
    JsonNode rest = group.runChecked("config", "apply", file, "--prune");

    assertThat(
            Stream.of(partial.json(), rest).flatMap(result -> result.path("applied").valueStream()))
        .containsExactlyInAnyOrderElementsOf(diff.validatedJson("config-diff").path("changes"));
    group.runChecked("config", "diff", file, "--prune");
    group.runChecked(
        "config", "diff", write("export.yaml", group.run("config", "export").out()), "--prune");
  }

  @Test
  @Order(3)
  void aPolicyRemovesNothingWhileAVolumesOwnRetentionIsNotSet() throws IOException {
    String file =
        write(
            "held.yaml",
            "{volumes: {broken: {size: 1G, retention: {a0: {keepYearly: 10}}}}, policies: {short: {volumes: [broken], every: 1d, keep: 7d}}}");

    assertThat(
            group
                .backstay("config", "apply", file, "--yes")
                .json()
                .path("failed")
                .findValuesAsText("subject"))
        .containsExactly("policies.short", "volumes.broken");
    assertThat(export().path("policies").has("short")).isFalse();
  }

  @Test
  @Order(3)
  void policiesAndSchedulesChangeInPlaceAndStayPaused() {
    group.runChecked(
        "schedule",
        "add",
        "full",
        "--run",
        "backup",
        "--volumes",
        "db",
        "--at",
        "02:00",
        "--rate-limit",
        "1MiB/s");
    for (String schedule : List.of("full", "daily"))
      group.runChecked("schedule", "pause", schedule);

    group.runChecked("schedule", "set", "full", "--every", "7d", "--rate-limit", "none");
    group.runChecked("policy", "set", "daily", "--every", "1h", "--copies", "none");

    JsonNode schedules = group.runChecked("schedule", "list");
    assertThat(schedules.findValuesAsText("schedule"))
        .containsExactly("daily", "daily-keep", "full", "retain-usb");
    assertThat(schedules.findValuesAsText("paused"))
        .containsExactly("true", "false", "true", "false");
    assertThat(export().at("/schedules/full"))
        .hasToString("{\"run\":\"backup\",\"volumes\":[\"db\"],\"every\":\"7d\"}");
    assertThat(export().at("/policies/daily").toString())
        .contains("\"every\":\"1h\",\"keep\":\"30d\"");
    assertThat(group.run("policy", "set", "daily", "--volumes", "db").err())
        .contains("keeps 30 days", "--yes");
    assertThat(group.run("policy", "set", "daily", "--keep", "30d").err())
        .as("unchanged retention is approved again")
        .contains("keeps 30 days", "--yes");
    assertThat(group.run("policy", "set", "daily", "--copies", "typo", "--yes").err())
        .contains("no archive named typo");
  }

  @ParameterizedTest
  @EnumSource(names = {"STARTTLS", "IMPLICIT"})
  @Order(4)
  void mailNeedsATrustedCertificateWithTheServersName(NotifySettings.Tls tls) throws Exception {
    try (SmtpServer server = new SmtpServer(directory.resolve(tls.toString()), tls)) {
      setMail(
          "ops@example.com",
          server.port(),
          "--tls",
          tls.toString(),
          "--user",
          "ann",
          "--password-file",
          write("password", "s3cret\n"));
      assertThat(group.run("notify", "test").out()).contains("failed", "certification path");
      assertThat(group.run("doctor").out()).contains("mail: notify-failing");

      Files.copy(
          server.certificate(),
          directory.resolve("trusted.pem"),
          StandardCopyOption.REPLACE_EXISTING);
      group.start("notify", "test").await().successJson("notify");
      assertThat(server.received()).contains("To: ops@example.com", "] test notification");
      assertThat(export() + group.run("notify", "show").out())
          .contains("ann")
          .doesNotContain("s3cret");

      group.runChecked("notify", "set", "mail", "--smtp", "127.0.0.1:" + server.port());
      assertThat(group.start("notify", "test").await().exitCode()).isEqualTo(1);
    }
  }

  @Test
  @Order(5)
  void mailIsNeverSentWithoutTheRequiredTls() throws Exception {
    try (SmtpServer server = new SmtpServer(directory.resolve("plain"), NotifySettings.Tls.NONE)) {
      setMail("ops@example.com", server.port(), "--tls", "starttls");

      assertThat(group.run("notify", "test").out()).contains("STARTTLS is required");
      assertThat(server.received()).isEmpty();
    }
  }

  @Test
  @Order(5)
  void oneRejectedRecipientDoesNotSilenceTheOthers() throws Exception {
    try (SmtpServer server =
        new SmtpServer(directory.resolve("partial"), NotifySettings.Tls.NONE)) {
      setMail("gone@example.com,ops@example.com", server.port(), "--tls", "none", "--user", "none");

      assertThat(group.run("notify", "test").out()).contains("550 no such user");
      assertThat(server.received()).contains("X-RcptTo: ops@example.com");
      assertThat(group.run("doctor").out()).contains("some recipients were rejected");
    }
  }

  @Test
  @Order(6)
  void aMailServerThatHangsDelaysNoBackup() throws Exception {
    try (ServerSocket silent = new ServerSocket(0)) {
      setMail("ops@example.com", silent.getLocalPort());
      LiveGroup.RunningCommand sending = group.start("notify", "test");
      try (Socket _ = silent.accept()) {
        group.runChecked("backup", "full", "broken");
      } finally {
        sending.process().destroyForcibly().waitFor();
      }
    }
    group.runChecked("notify", "remove", "mail");
    assertThat(group.run("doctor").out()).doesNotContain("notify-failing");
  }

  @Test
  @Order(7)
  void aMissingAnswerIsAnError() throws Throwable {
    group.withoutRestarts(() -> {
      group.kill("a0");
      assertThat(group.backstay("config", "diff", MINIMAL).error().path("found").asText())
          .isEqualTo("no answer from a0");
    });
  }

  /** A helper that outlived the group went on writing to its directory. */
  @Test
  @Order(8)
  void stoppingTheGroupStopsItsNotifier() throws Exception {
    try (ServerSocket silent = new ServerSocket(0)) {
      setMail("ops@example.com", silent.getLocalPort(), "--report", "07:00");
      Process notifier =
          group.start("notify", "send", "--dir", group.directory().toString()).process();
      Await.until("the notifier runs", () -> group.findProcess("notify").isPresent());

      group.runChecked("down");

      assertThat(notifier.waitFor()).as("ended by SIGTERM").isEqualTo(128 + 15);
    }
  }

  @Test
  void aFileWithAnErrorCreatesNoGroup() throws IOException {
    Path other = directory.resolve("other");

    assertThat(
            InProcessCli.run(
                    other,
                    "up",
                    "--config",
                    write("bad.yaml", "volumes: {x: {size: 1G, archives: [a1]}}"))
                .err())
        .contains("line 1", "no archive named a1");
    assertThat(other).doesNotExist();
  }
}
