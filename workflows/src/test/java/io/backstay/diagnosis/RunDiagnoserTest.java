package io.backstay.diagnosis;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.wire.Reply;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

class RunDiagnoserTest {
  private static List<Problem> problems(boolean isFirstCutOff, boolean isSecondCutOff) {
    return RunDiagnoser.diagnose(
        new TreeMap<>(Map.of("w0", worker(isFirstCutOff), "w1", worker(isSecondCutOff))));
  }

  private static Reply.WorkerInfo worker(boolean isCutOff) {
    return new Reply.WorkerInfo(
        Optional.empty(), List.of(), isCutOff, Optional.empty(), Optional.empty(), false);
  }

  @Test
  void aWorkerThatAloneCannotReachTemporalIsReported() {
    assertThat(problems(false, true))
        .singleElement()
        .satisfies(problem -> {
          assertThat(problem.kind()).isEqualTo(Problem.Kind.WORKER_UNREACHABLE);
          assertThat(problem.subject().server()).contains("w1");
        });
  }

  @Test
  void theWorkersAreNotBlamedIfTemporalIsDown() {
    assertThat(problems(true, true)).isEmpty();
  }
}
