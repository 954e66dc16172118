package io.backstay.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.cli.LiveGroup;
import io.backstay.fake.CaseSampler;
import io.backstay.fake.SchemaValidator;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Simulated failures in a running group, which end automatically (rule P18). */
@Timeout(value = 8, unit = TimeUnit.MINUTES)
@Tag("kill")
class SimulatedFailuresIT {
  private static final int IMAGES = 2;
  private static final Duration REST = Duration.ofMillis(20);

  @Test
  void simulatedFailuresEndAndNothingIsLost(@TempDir Path directory) throws Exception {
    long seed = CaseSampler.seed();
    System.out.println("seed=" + seed);
    try (LiveGroup group = LiveGroup.create(directory.resolve("group"), "--test");
        ContinuousVolume volume = ContinuousVolume.add(group, "db", List.of("a0"), seed)) {
      volume.writes().setWriteInterval(REST);
      volume.backUp();

      // The process that replaces the killed one ends the failure by itself, without a supervisor.
      long killed = group.findProcess("a0").orElseThrow().pid();
      simulate(group, "fail-server", "a0", "--duration", "10s");
      volume.await(
          "another process of a0",
          () -> group.findProcess("a0").filter(process -> process.pid() != killed).isPresent());
      group.kill("supervisor");
      awaitEnd(group, volume);
      group.runChecked("up");

      simulate(group, "fail-disk", "a0", "--duration", "3s");
      awaitEnd(group, volume);
      simulate(group, "fail-disk", "s0", "--duration", "1h");
      volume.await(
          "an error", () -> volume.fetchStatus().path("errors").toString().contains("error"));
      group.runChecked("drill", "end");
      awaitEnd(group, volume);
      simulate(group, "partition", "s0", "p0", "--duration", "1h");
      volume.await(
          "a log that is not sent",
          () -> volume.fetchStatus().path("errors").toString().contains("no proxy"));
      group.runChecked("drill", "end");
      awaitEnd(group, volume);

      volume.stopAndAwaitArchives();
      volume.assertImagesAreWhatWasWritten(IMAGES, new Random(seed));
    }
  }

  private static void simulate(LiveGroup group, String... failure) throws Exception {
    List<String> line = new ArrayList<>(List.of("drill"));
    line.addAll(List.of(failure));
    JsonNode answer = group.runChecked(line.toArray(String[]::new));
    assertThat(SchemaValidator.of("drill-list").violations(answer)).isEmpty();
    assertThat(answer.path("simulated")).as("%s", answer).hasSize(1);
    assertThat(kinds(group)).contains("simulated-failure");
  }

  private static void awaitEnd(LiveGroup group, ContinuousVolume volume) throws Exception {
    volume.await("the end of the failure", () -> !kinds(group).contains("simulated-failure"));
    volume.writes().awaitMoreWrites(10);
    volume.snapshot("after");
  }

  private static List<String> kinds(LiveGroup group) {
    return group.backstay("doctor").json().path("findings").findValuesAsText("kind");
  }
}
