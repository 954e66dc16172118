package io.backstay.host.notify;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.client.status.DoctorReport;
import io.backstay.client.status.Finding;
import io.backstay.host.group.GroupLayout;
import io.backstay.host.notify.Notifier.FindingScope;
import io.backstay.platform.Env;
import io.backstay.platform.ForwardingEnv;
import io.backstay.wire.Cbor;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A host that is not the active one only reports the end of what it has sent (rule C14). */
class NotifierScopeTest {
  @TempDir private Path directory;

  /** One round while these servers are unreachable. Returns the text of each notification. */
  private List<String> round(FindingScope scope, String... unreachable) throws Exception {
    GroupLayout layout = new GroupLayout(directory);
    Files.createDirectories(layout.notifiedFindingsFile().getParent());
    Path sent = Files.writeString(directory.resolve("sent"), "");
    var settings =
        new NotifySettings(Optional.of("(cat; echo) >> '%s'".formatted(sent)), Optional.empty());
    List<Finding> findings = Stream.of(unreachable).map(NotifierScopeTest::unreachable).toList();
    Env withoutDelay =
        new ForwardingEnv(Env.system()) {
          @Override
          public void sleep(Duration duration) {}
        };
    Notifier.FindingSource findingSource =
        () -> new DoctorReport(Instant.EPOCH, findings, List.of());
    new Notifier(layout, "g", settings, withoutDelay, findingSource).notifyOfChangedFindings(scope);
    List<String> texts = new ArrayList<>();
    for (String line : Files.readAllLines(sent))
      texts.add(Cbor.jsonMapper().readTree(line).path("text").asText());
    return texts;
  }

  private static Finding unreachable(String server) {
    return new Finding(
        "unreachable/" + server,
        "unreachable",
        Optional.empty(),
        Optional.of(server),
        Optional.empty(),
        List.of("no answer"),
        "manual",
        false,
        Optional.empty(),
        Optional.empty(),
        Optional.empty(),
        List.of(),
        List.of());
  }

  @Test
  void aNewFindingIsSentOnlyOnceTheHostIsActive() throws Exception {
    assertThat(round(FindingScope.ONLY_NOTIFIED, "a0")).isEmpty();
    assertThat(round(FindingScope.ALL, "a0"))
        .singleElement()
        .asString()
        .contains("a0 unreachable: no answer");
  }

  @Test
  void aFormerlyActiveHostReportsOnlyTheEndOfItsOwnFindings() throws Exception {
    assertThat(round(FindingScope.ALL, "a0")).hasSize(1);

    assertThat(round(FindingScope.ONLY_NOTIFIED, "a0", "a1")).isEmpty();
    assertThat(round(FindingScope.ONLY_NOTIFIED, "a1"))
        .containsExactly("Backstay a0 unreachable: resolved");
    assertThat(round(FindingScope.ONLY_NOTIFIED)).isEmpty();
  }
}
