package io.backstay.host.notify;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.client.status.DoctorReport;
import io.backstay.client.status.Finding;
import io.backstay.fake.SchemaValidator;
import io.backstay.host.group.GroupLayout;
import io.backstay.platform.Env;
import io.backstay.platform.ForwardingEnv;
import io.backstay.wire.Cbor;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Each finding is sent once, and once when it is resolved (rule P16). */
class NotifierTest {
  private static final Instant NOON = Instant.parse("2026-11-21T12:00:00Z");

  @TempDir private Path directory;
  private final Deque<List<String>> polls = new ArrayDeque<>();

  @BeforeEach
  void prepare() throws IOException {
    Files.createDirectories(directory.resolve("run"));
  }

  private static Finding finding(String id) {
    return new Finding(
        id,
        "archive-unreachable",
        Optional.empty(),
        Optional.of("a0"),
        Optional.empty(),
        List.of("a0 does not answer"),
        "restart",
        false,
        Optional.empty(),
        Optional.of("backstay up"),
        Optional.empty(),
        List.of(),
        List.of());
  }

  private int poll(String command, List<String> first, List<String> second) throws Exception {
    polls.clear();
    polls.addAll(List.of(first, second));
    return new Notifier(
            new GroupLayout(directory),
            "g",
            new NotifySettings(Optional.of(command), Optional.empty()),
            withoutWaiting(),
            () ->
                new DoctorReport(
                    NOON, polls.poll().stream().map(NotifierTest::finding).toList(), List.of()))
        .notifyOfChangedFindings(Notifier.FindingScope.ALL);
  }

  /** A clock on which every sleep returns immediately. */
  private static Env withoutWaiting() {
    return new ForwardingEnv(Env.system()) {
      @Override
      public Instant now() {
        return NOON;
      }

      @Override
      public void sleep(Duration duration) {}
    };
  }

  private List<JsonNode> sent() throws IOException {
    try (Stream<String> lines = Files.lines(directory.resolve("sent"))) {
      return lines.map(NotifierTest::json).toList();
    }
  }

  private static JsonNode json(String line) {
    try {
      return Cbor.jsonMapper().readTree(line);
    } catch (IOException e) {
      throw new AssertionError(e);
    }
  }

  @Test
  void eachFindingIsReportedOnceWhenItStartsAndOnceWhenItEnds() throws Exception {
    String command = "cat >> %1$s/sent; echo >> %1$s/sent".formatted(directory);
    assertThat(poll(command, List.of("x"), List.of("x"))).isEqualTo(1);
    assertThat(poll(command, List.of("x"), List.of("x"))).isZero();
    assertThat(poll(command, List.of(), List.of())).isEqualTo(1);
    assertThat(poll(command, List.of(), List.of())).isZero();
    assertThat(sent())
        .extracting(notification -> notification.path("event").asText())
        .containsExactly("found", "over");
    assertThat(sent().getFirst().path("text").asText()).contains("a0").contains("backstay up");
  }

  @Test
  void findingsOnOneServerShareOneNotification() throws Exception {
    String command = "cat >> %1$s/sent; echo >> %1$s/sent".formatted(directory);

    assertThat(poll(command, List.of("x", "y", "z"), List.of("x", "y", "z"))).isEqualTo(1);
    assertThat(poll(command, List.of(), List.of())).isEqualTo(1);

    assertThat(sent())
        .extracting(notification -> notification.path("related").toString())
        .containsOnly("[\"y\",\"z\"]");
    assertThat(SchemaValidator.of("notification").violations(sent().getFirst())).isEmpty();
  }

  @Test
  void aServerRestartIsNotReported() throws Exception {
    assertThat(poll("false", List.of("x"), List.of())).isZero();
  }

  @Test
  void aFailedNotificationIsRetriedNextTime() throws Exception {
    assertThatThrownBy(() -> poll("exit 3", List.of("x"), List.of("x")))
        .hasMessageContaining("exited with code 3");
    assertThat(poll("true", List.of("x"), List.of("x"))).isEqualTo(1);
  }
}
