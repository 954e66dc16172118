package io.backstay.diagnosis;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.model.OperationKind;
import io.backstay.model.Reservation;
import io.backstay.wire.Reply;
import java.time.Instant;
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
    return worker(isCutOff, Map.of());
  }

  private static Reply.WorkerInfo worker(boolean isCutOff, Map<String, String> failingRetention) {
    return new Reply.WorkerInfo(
        Optional.empty(),
        List.of(),
        failingRetention,
        isCutOff,
        Optional.empty(),
        Optional.empty(),
        false);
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
  void failingRetentionIsReportedOnceAndOnlyByWorkersThatReachTemporal() {
    Reply.WorkerInfo current = worker(false, Map.of("retain-a0", "the disk is full"));
    Reply.WorkerInfo stale = worker(true, Map.of("retain-a1", "an old error"));

    assertThat(
            RunDiagnoser.diagnose(new TreeMap<>(Map.of("w0", current, "w1", current, "w2", stale))))
        .filteredOn(problem -> problem.kind() == Problem.Kind.RETENTION_FAILING)
        .singleElement()
        .asString()
        .contains("the disk is full", "backstay schedule trigger retain-a0");
  }

  @Test
  void theWorkersAreNotBlamedIfTemporalIsDown() {
    assertThat(problems(true, true)).isEmpty();
  }

  @Test
  void aVolumeThatIsBeingMovedIsNotReportedAsDamaged() {
    var damaged =
        new Problem(
            Problem.Kind.STORAGE_DAMAGED,
            Problem.Subject.volumeOnServer("vol0", "s1"),
            "s1 has no such volume",
            Remedy.manual("add it again"));

    Problem explained = RunDiagnoser.explainPendingMove(damaged, List.of(moveOf("vol0")));

    assertThat(explained.kind()).isEqualTo(Problem.Kind.RUN_BLOCKED);
    assertThat(explained.remedy().toString()).contains("backstay run show set-volume/vol0");
    assertThat(RunDiagnoser.explainPendingMove(damaged, List.of(moveOf("vol1"))))
        .isEqualTo(damaged);
  }

  private static Reservation moveOf(String volume) {
    return new Reservation(
        volume, OperationKind.SET_VOLUME, "set-volume/" + volume, "", "", 1, Instant.EPOCH);
  }
}
