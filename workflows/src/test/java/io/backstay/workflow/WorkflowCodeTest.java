package io.backstay.workflow;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/**
 * Workflow code contains only sequencing, timers and compensation (rule F2), and behaves
 * identically in every replay.
 */
class WorkflowCodeTest {
  private static final Path SOURCES =
      Path.of(System.getProperty("backstay.root", ".."))
          .resolve("workflows/src/main/java/io/backstay/workflow");

  /** Workflows and their parts. */
  private static final Pattern CODE =
      Pattern.compile(
          "(class|record) (\\w+(WorkflowImpl|Steps)|SingleOperationRunner|RunProgressLog|ChildRunner|ChildRunBatch)\\b");

  /**
   * The allowed imports of workflow code: values, pure functions, the activities' interfaces and
   * Temporal's own types.
   */
  private static final Pattern ALLOWED =
      Pattern.compile(
          "io\\.backstay\\.(model|policy|workflow)\\..*|io\\.backstay\\.wire\\.(Reply|GrantCodec)"
              + "|io\\.backstay\\.platform\\.ExponentialBackoff"
              + "|io\\.backstay\\.activity\\.(\\w+Activities(\\.\\w+)?|ApplicationFailures|ProgressUpdate)"
              + "|io\\.temporal\\.((workflow|failure)\\..*|client\\.WorkflowExecutionAlreadyStarted)"
              + "|io\\.temporal\\.activity\\.(ActivityOptions|ActivityCancellationType)"
              + "|io\\.temporal\\.api\\.enums\\.v1\\.TimeoutType"
              + "|io\\.temporal\\.common\\.(RetryOptions|converter\\.EncodedValues)"
              + "|java\\.time\\.(Duration|Instant)|java\\.util\\.(\\w+|(function|stream)\\.\\w+)"
              + "|(com\\.fasterxml\\.jackson\\.annotation|org\\.jspecify\\.annotations)\\.\\w+");

  private static List<Path> workflowCode() throws IOException {
    List<Path> code = new ArrayList<>();
    try (Stream<Path> files = Files.walk(SOURCES)) {
      for (Path file : files.filter(Files::isRegularFile).toList())
        if (CODE.matcher(Files.readString(file)).find()) code.add(file);
    }
    assertThat(code).hasSizeGreaterThan(RunType.ALL.size());
    return code;
  }

  @Test
  void workflowCodeImportsNothingNondeterministic() throws IOException {
    for (Path file : workflowCode()) {
      List<String> imports =
          Files.readAllLines(file).stream()
              .filter(line -> line.startsWith("import "))
              .map(line -> line.replaceAll("import (static )?|;", ""))
              .toList();
      assertThat(imports).as(file.toString()).allMatch(name -> ALLOWED.matcher(name).matches());
    }
  }
}
