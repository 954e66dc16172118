package io.backstay.worker;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.fake.CaseSampler;
import io.backstay.wire.Cbor;
import io.temporal.common.WorkflowExecutionHistory;
import io.temporal.testing.TestWorkflowEnvironment;
import io.temporal.worker.Worker;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * The histories of all releases replay with the current code (rule F2). After the first release, a
 * change in the order of commands needs {@code Workflow.getVersion}; otherwise it breaks open runs.
 * A release stores its histories with {@code -Dbackstay.record=RELEASE}; nobody edits them. Before
 * the first release, this class replays the runs that it has just recorded.
 */
class WorkflowReplayTest {
  private static final Path STORED =
      Path.of(System.getProperty("backstay.root", ".."))
          .resolve("workflows/src/test/resources/histories");

  private static final String RELEASE = System.getProperty("backstay.record", "");
  private static final int SAMPLE_SIZE = 10;

  private static final TestWorkflowEnvironment TEMPORAL = TestGroup.newTemporal();
  private static final Worker WORKER = worker();

  private static Worker worker() {
    Worker worker =
        TEMPORAL.newWorker(
            "replay", BackstayWorker.workerOptions(WorkerSettings.TemporalKind.TEST_SERVER));
    WorkflowRegistrar.registerWorkflows(worker);
    return worker;
  }

  @AfterAll
  static void close() {
    TEMPORAL.close();
  }

  static List<Path> histories() throws IOException {
    if (!Files.exists(STORED)) return List.of();
    try (Stream<Path> files = Files.walk(STORED)) {
      return files.filter(file -> file.toString().endsWith(".json")).sorted().toList();
    }
  }

  @ParameterizedTest
  @MethodSource("histories")
  void aStoredHistoryReplays(Path file) throws Exception {
    WORKER.replayWorkflowExecution(WorkflowExecutionHistory.fromJson(Files.readString(file)));
  }

  static List<Arguments> runs() {
    // The test server may lose a cancellation while a child starts. Then the run is recorded again.
    List<Arguments> all =
        ReplayCase.ALL.stream()
            .flatMap(recordedCase ->
                recordedCase.scenarios().stream()
                    .filter(scenario ->
                        !RELEASE.isEmpty()
                            || !recordedCase.name().equals("cancelled")
                            || !Scenario.WITH_CHILDREN.contains(scenario))
                    .map(scenario -> Arguments.of(recordedCase, scenario)))
            .toList();
    return RELEASE.isEmpty() ? CaseSampler.of(all, SAMPLE_SIZE) : all;
  }

  @ParameterizedTest
  @MethodSource("runs")
  void aRunReplays(ReplayCase recorded, Scenario scenario) throws Exception {
    String name = "%s-%s".formatted(scenario, recorded.name());
    try (TestGroup group = TestGroup.inNamespace(TEMPORAL, name)) {
      group.startWorker();
      recorded.play().run(group, scenario);
      String history = group.history(scenario.input().workflowId());
      WORKER.replayWorkflowExecution(WorkflowExecutionHistory.fromJson(history));
      if (!RELEASE.isEmpty()) store(history, scenario.input().workflowType(), recorded.name());
    }
  }

  /** One event per line, without process id and host name. */
  private static void store(String history, String type, String name) throws IOException {
    String events =
        Cbor.jsonMapper()
            .readTree(history)
            .path("events")
            .valueStream()
            .map(JsonNode::toString)
            .collect(Collectors.joining(",\n"))
            .replaceAll("\"\\d+@[^\"]+\"", "\"recorder\"");
    Path file = STORED.resolve("%s/%s/%s.json".formatted(type, RELEASE, name));
    Files.createDirectories(file.getParent());
    Files.writeString(file, "{\"events\":[\n%s\n]}\n".formatted(events));
  }
}
