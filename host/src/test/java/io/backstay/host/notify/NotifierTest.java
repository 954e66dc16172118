package io.backstay.host.notify;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.sun.net.httpserver.HttpServer;
import io.backstay.client.status.DoctorReport;
import io.backstay.client.status.Finding;
import io.backstay.client.status.StatusReport;
import io.backstay.client.status.StatusReportBuilder;
import io.backstay.fake.SchemaValidator;
import io.backstay.host.group.GroupLayout;
import io.backstay.platform.Env;
import io.backstay.platform.ForwardingEnv;
import io.backstay.wire.Cbor;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDateTime;
import java.time.ZoneId;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Rules P16, C14 and CF6. */
class NotifierTest {
  private static final Finding CRITICAL = finding("archive-unreachable", "a0", Optional.empty());
  private static final Finding WARNING = finding("gateway-unreachable", "g0", Optional.empty());

  @TempDir private Path directory;
  private NotifyStore store;
  private List<String> unknown = List.of();
  private Notifier.FindingScope scope = Notifier.FindingScope.ALL;
  private Instant now =
      LocalDateTime.parse("2026-11-21T12:00").atZone(ZoneId.systemDefault()).toInstant();
  private final Env env =
      new ForwardingEnv(Env.system()) {
        @Override
        public Instant now() {
          return now;
        }

        @Override
        public void sleep(Duration duration) {}
      };

  @BeforeEach
  void addTarget() throws IOException {
    store = new NotifyStore(new GroupLayout(directory));
    add("ops", NotifySettingsBuilder.builder());
  }

  /** The target appends to a file with its name, and fails while NAME.down exists. */
  private void add(String name, NotifySettingsBuilder options) throws IOException {
    options
        .format(NotifySettings.Format.JSON)
        .command("test ! -e '%1$s.down' && cat >>'%1$s'".formatted(directory.resolve(name)));
    store.put(name, NotifyTarget.of(Optional.empty(), options.build(), Optional.empty()));
    Files.writeString(directory.resolve(name), "");
  }

  private static Finding finding(String kind, String server, Optional<String> loses) {
    return new Finding(
        kind + "/" + server,
        kind,
        Optional.empty(),
        Optional.of(server),
        Optional.of(Instant.parse("2026-11-20T12:00:00Z")),
        List.of(server + " does not answer"),
        "restart",
        false,
        Optional.empty(),
        Optional.of("backstay up"),
        loses,
        List.of(),
        List.of());
  }

  private void round(Finding... findings) throws Exception {
    round(List.of(findings), List.of(findings));
  }

  private void round(List<Finding> first, List<Finding> second) throws Exception {
    Iterator<List<Finding>> polls = List.of(first, second).iterator();
    StatusReport status = new StatusReportBuilder(now).build();
    new Notifier(
            store,
            new NotificationComposer("g", "h1", env),
            env,
            () -> new DoctorReport(now, polls.next(), unknown),
            () -> new DailyReport(status, Map.of()))
        .runRound(scope);
  }

  private List<String> received(String target, String field) throws IOException {
    List<String> values = new ArrayList<>();
    for (String line : Files.readAllLines(directory.resolve(target))) {
      JsonNode json = Cbor.jsonMapper().readTree(line);
      assertThat(SchemaValidator.of("notification").violations(json)).isEmpty();
      values.add(json.path(field).asText());
    }
    return values;
  }

  @Test
  void aFindingIsSentOnceWhenItAppearsAndOnceWhenItIsResolved() throws Exception {
    round(CRITICAL);
    round(CRITICAL);
    round();
    round();

    assertThat(received("ops", "subject"))
        .containsExactly(
            "[Backstay h1] CRITICAL: archive unreachable (a0)",
            "[Backstay h1] resolved: archive unreachable (a0)");
    assertThat(received("ops", "text").getFirst())
        .contains("Cause: a0 does not answer", "Next:  backstay up");
  }

  @Test
  void theLastResponseOfAServerIsNotReportedAsTheStartOfItsOutage() throws Exception {
    round(CRITICAL, finding("disk-full", "a1", Optional.empty()));

    assertThat(received("ops", "text"))
        .satisfiesExactly(
            unreachable -> assertThat(unreachable).contains("Last seen: ").doesNotContain("Since"),
            full -> assertThat(full).contains("Since: "));
  }

  @Test
  void findingsOnOneServerShareOneNotification() throws Exception {
    round(CRITICAL, finding("disk-full", "a0", Optional.empty()));

    assertThat(received("ops", "subject")).singleElement().asString().endsWith("and 1 more");
  }

  @Test
  void aCommandThatLosesDataIsNotSuggested() throws Exception {
    round(finding("archive-lost", "a0", Optional.of("all points")));

    assertThat(received("ops", "text").getFirst())
        .contains("backstay doctor")
        .doesNotContain("backstay up");
  }

  @Test
  void aFindingIsNotResolvedByItsServerBecomingUnreachable() throws Exception {
    round(finding("disk-full", "a0", Optional.empty()), WARNING);
    unknown = List.of("which points a0 has");

    round(CRITICAL);

    assertThat(received("ops", "subject"))
        .filteredOn(subject -> subject.contains("resolved"))
        .containsExactly("[Backstay h1] resolved: gateway unreachable (g0)");
  }

  @Test
  void aServerRestartIsNotReported() throws Exception {
    round(List.of(CRITICAL), List.of());

    assertThat(received("ops", "event")).isEmpty();
  }

  @Test
  void eachTargetHasItsOwnMinimumSeverity() throws Exception {
    add("pager", NotifySettingsBuilder.builder().severity(NotifySettings.Severity.CRITICAL));

    round(WARNING, CRITICAL);

    assertThat(received("ops", "severity")).containsExactly("warning", "critical");
    assertThat(received("pager", "severity")).containsExactly("critical");
  }

  @Test
  void aFailingTargetIsRetriedWithoutAffectingTheOthers() throws Exception {
    add("chat", NotifySettingsBuilder.builder());
    Path down = Files.createFile(directory.resolve("chat.down"));
    round(CRITICAL);
    assertThat(store.failures(now)).containsOnlyKeys("chat");
    assertThat(received("ops", "event")).containsExactly("found");

    Files.delete(down);
    round(CRITICAL, finding("notify-failing", "chat", Optional.empty()));

    assertThat(store.failures(now)).isEmpty();
    assertThat(received("chat", "subject"))
        .containsExactly(
            "[Backstay h1] CRITICAL: archive unreachable (a0)",
            "[Backstay h1] resolved: notifications work again");
    assertThat(received("ops", "subject"))
        .hasSize(2)
        .endsWith("[Backstay h1] WARNING: notify failing (chat)");
  }

  @Test
  void aFormerlyActiveHostReportsOnlyTheEndOfItsOwnFindings() throws Exception {
    round(CRITICAL);
    scope = Notifier.FindingScope.ONLY_NOTIFIED;
    round(CRITICAL, WARNING);
    round(WARNING);
    assertThat(received("ops", "event")).containsExactly("found", "resolved");

    scope = Notifier.FindingScope.ALL;
    round(WARNING);
    assertThat(received("ops", "event")).containsExactly("found", "resolved", "found");
  }

  @Test
  void theReportIsSentAtOnceAndThenDaily() throws Exception {
    add("ops", NotifySettingsBuilder.builder().report("07:00"));
    for (int hour = 0; hour < 19; hour++) {
      round();
      now = now.plus(Duration.ofHours(1));
    }
    assertThat(received("ops", "event")).containsExactly("report");

    round();
    round();
    assertThat(received("ops", "event")).containsExactly("report", "report");
  }

  @Test
  void theHeartbeatStopsDuringAFindingAndAWebhookErrorHidesTheUrl() throws Exception {
    List<String> requests = new CopyOnWriteArrayList<>();
    HttpServer server =
        HttpServer.create(
            new InetSocketAddress("127.0.0.1", 0),
            0,
            "/",
            exchange -> {
              requests.add(exchange.getRequestMethod());
              exchange.getResponseHeaders().set("Location", "/login");
              exchange.sendResponseHeaders(
                  exchange.getRequestMethod().equals("GET") ? 200 : 302, -1);
              exchange.close();
            });
    server.start();
    try {
      for (var type : List.of(NotifySettings.Type.HEARTBEAT, NotifySettings.Type.WEBHOOK))
        store.put(
            type.toString(),
            NotifyTarget.of(
                Optional.empty(),
                NotifySettingsBuilder.builder().type(type).build(),
                Optional.of(
                    "http://127.0.0.1:%d/secret".formatted(server.getAddress().getPort()))));
      round();
      round();
      round(WARNING);
    } finally {
      server.stop(0);
    }

    assertThat(requests).containsExactly("GET", "GET", "POST");
    assertThat(store.failures(now).get("webhook").reason()).isEqualTo("127.0.0.1: HTTP status 302");
  }

  @Test
  void unreadableSettingsAreAFailure() throws IOException {
    Files.writeString(new GroupLayout(directory).notifySettingsFile(), "{\"webhook\": secret");

    assertThat(store.failures(now).get("all").reason())
        .contains("is damaged")
        .doesNotContain("secret");
  }

  @Test
  void allFindingsAreSentEvenIfTheyCannotBeRecorded() throws Exception {
    Files.createDirectories(new GroupLayout(directory).notifyStateDirectory().resolve("ops.sent"));

    round(WARNING, CRITICAL);

    assertThat(received("ops", "severity")).containsExactly("warning", "critical");
  }

  @Test
  void aCommandMayIgnoreAMessageThatExceedsItsPipe() throws Exception {
    NotifyTarget target =
        NotifyTarget.of(
            Optional.empty(),
            NotifySettingsBuilder.builder().command("true").build(),
            Optional.empty());
    var large =
        new Notification(
            "report",
            "g",
            "h1",
            now,
            "report",
            "x".repeat(1 << 20),
            Optional.empty(),
            Optional.empty(),
            List.of());

    store.deliver("ops", target, large, env);

    assertThat(store.failures(now)).isEmpty();
  }
}
