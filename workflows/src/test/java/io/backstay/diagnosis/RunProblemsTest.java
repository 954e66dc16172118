package io.backstay.diagnosis;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.wire.Reply;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

class RunProblemsTest {
  private static List<Problem> problems(boolean isFirstCutOff, boolean isSecondCutOff) {
    return RunProblems.of(
        new TreeMap<>(Map.of("w0", worker(isFirstCutOff), "w1", worker(isSecondCutOff))));
  }

  private static Reply.WorkerFacts worker(boolean isCutOff) {
    return new Reply.WorkerFacts(
        Optional.empty(), List.of(), isCutOff, Optional.empty(), Optional.empty(), false);
  }

  @Test
  void aWorkerThatAloneCannotReachTemporalIsReported() {
    assertThat(problems(false, true))
        .singleElement()
        .satisfies(problem -> {
          assertThat(problem.kind()).isEqualTo(Problem.Kind.WORKER_UNREACHABLE);
          assertThat(problem.on().server()).contains("w1");
        });
  }

  @Test
  void theWorkersAreNotBlamedIfTemporalIsDown() {
    assertThat(problems(true, true)).isEmpty();
  }
}
